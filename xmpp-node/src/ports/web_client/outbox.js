// Keeps each action of the user until the server confirms it. The actions of a chat are sent one at a time, by one tab.

import { compared, placeOfArrival, serverTime } from "./clock.js";
import { isArchived, transmit } from "./delivery.js";
import { wrap } from "./internals.js";
import { isOnline, Lost, unlessLost } from "./link.js";
import { Notes } from "./notes.js";
import { compose } from "./outgoing.js";
import { stored } from "./storage.js";
import { record } from "./timeline.js";
import { warn } from "./ui.js";
import { accountId, children, condition, isRoom } from "./xmpp.js";

/**
 * @typedef {object} Action
 * @property {"text" | "correction" | "reaction" | "retraction" | "moderation" | "private" | "location"} kind
 * @property {string} text that the user has written, or else that of the target
 * @property {string} [target] the id of the message that it changes
 * @property {Model} [details] depend on the kind
 */
/**
 * @typedef {object} Progress
 * @property {string} id of its stanza, in all attempts
 * @property {string} jid of its chat
 * @property {boolean} isRoom
 * @property {number} order
 * @property {boolean} isEncrypted as the chat was when the user acted
 * @property {string} [xml] its stanza, once that is composed
 * @property {Model} [parsed] what the stanza means, since a device cannot decrypt its own messages
 * @property {{time: string, session: string}} [attempt] that may have reached the server
 * @property {boolean} [wasRefused]
 * @property {string} [failure] why it waits for the user
 * @property {string} [owner] the id of its account, while it waits for a new login
 */
/** @typedef {Action & Progress} Entry */
/** @typedef {{controller: AbortController, timer?: number, attempt?: string}} Turn of an entry that is due to be sent */

const PREFIX = "web-";
const MOST_RECENT = 100;
// How long another tab leaves an entry alone, in milliseconds. Its view of the storage lags behind.
const HANDOVER = 5000;
// How long the preparation of an entry may take, and then its confirmation, in milliseconds.
const PATIENCE = 60_000;
const STALLED = "It was not confirmed in time. If this happens again, reload the page.";
const FULL = "The storage of this browser is full.";
const SUSPENDED = "Your login ended before the server confirmed it.";

/** @type {Client} */
let client;
/** @type {Notes} */
let notes;
/** @type {string | undefined} the id of the account, once the server has told it */
let account;
/** @type {Map<string, Entry>} entries that have left the outbox. An error or an encrypted copy can still arrive for them. */
const recent = new Map();
/** @type {Map<string, Turn>} */
const turns = new Map();

/** @param {Client} given */
export function install(given) {
  client = given;
  notes = new Notes(client, "outbox");
  const { api } = client;

  for (const event of ["cluster:online", "chatBoxesFetched", "enteredNewRoom", "chatRoomInitialized"]) api.listen.on(event, sendAll);
  for (const event of ["cluster:online", "cluster:offline", "cluster:outbox"]) api.listen.on(event, updateTurns);
  api.listen.on("cluster:online", () => account || reclaim().catch(console.warn));

  const takeOver = converse.env.u.debounce(sendAll, HANDOVER);
  addEventListener("storage", ({ key, oldValue, newValue }) => {
    if (!key?.startsWith(notes.prefix)) return;

    if (oldValue && !newValue) remember(JSON.parse(oldValue));
    api.trigger("cluster:outbox");

    // That tab may be closed before it has sent all entries.
    takeOver();
  });

  api.listen.on("cluster:parsed", (_, parsed) => {
    const entry = parsed.sender === "me" && !parsed.is_tombstone && find(parsed.msgid);
    return entry ? { ...parsed, ...(parsed.is_encrypted && entry.parsed), failure: entry.wasRefused && entry.failure } : parsed;
  });

  // An entry can have failed for lack of an answer. The archive of a user also has what has bounced.
  api.listen.on("cluster:recorded", ({ chat, message, part, parsed }) => {
    const entry = parsed.sender === "me" && part.archiveId && notes.get(parsed.msgid);
    if (entry?.failure && !entry.wasRefused) stored(message ?? chat).then(() => remove(entry));
  });
  followErrors();
  followRooms();

  // A resumed session repeats what the server lacks. Another tab may have sent it meanwhile, so the outbox decides.
  wrap("api.send", (send, stanza) => {
    const { id } = stanza.tree?.() ?? stanza;
    const isRepeated = !stanza.isFromOutbox && (id.startsWith(PREFIX) || find(id));
    if (!isRepeated) return send(stanza);

    if (notes.get(id)?.attempt?.session === session()) update(id, { attempt: undefined });
  });
}

/**
 * @param {string} [jid] of a chat
 * @returns {Entry[]} oldest first
 */
export function entries(jid) {
  const own = (notes?.all() ?? []).filter((it) => !it.owner || it.owner === account);
  return own.filter((it) => !jid || it.jid === jid).sort((one, other) => one.order - other.order);
}

/**
 * @param {Model} chat
 * @param {Action} action
 * @param {string} id
 * @returns {boolean} whether the outbox has taken it
 */
export function add(chat, action, id = PREFIX + converse.env.u.getUniqueId()) {
  const order = (entries().at(-1)?.order ?? 0) + 1;
  const isEncrypted = !!(chat.get("omemo_active") || action.details?.is_encrypted);
  if (!notes.set(id, { ...action, id, order, jid: chat.get("jid"), isRoom: isRoom(chat), isEncrypted })) {
    warn(client, `Not sent. ${FULL}`);
    return false;
  }

  client.api.trigger("cluster:outbox");
  sendAll();
  return true;
}

/** @param {Entry} entry */
export function retry({ id }) {
  update(id, { failure: undefined });
  sendAll();
}

/** @param {Entry} entry */
export function remove(entry) {
  remember(entry);
  notes.set(entry.id, null);
  client.api.trigger("cluster:outbox");
}

/**
 * After a refused login, the next person with this address may be somebody else, and this person may have another address.
 * @param {boolean} isRevoked
 */
export function suspend(isRevoked) {
  const owner = new Notes(client, "account").get("id") ?? undefined;
  for (const { id, failure } of entries()) update(id, { owner, failure: isRevoked ? SUSPENDED : failure });
}

/** Erases what refused logins have left, of any user. One who was removed cannot log out. */
export function eraseSuspended() {
  for (const { storage, key, entry } of entriesOfAllUsers()) if (entry.failure === SUSPENDED) storage.removeItem(key);
}

/** Takes back what a refused login of this account has left, under any address. */
async function reclaim() {
  account = await accountId(client);
  new Notes(client, "account").set("id", account);

  for (const { storage, key, entry } of entriesOfAllUsers().filter((it) => it.entry.owner === account)) {
    // An encrypted stanza contains the address of its author.
    const isRenamed = !key.startsWith(notes.prefix);
    const isStored = notes.set(entry.id, { ...entry, owner: undefined, ...(isRenamed && { xml: undefined, failure: SUSPENDED }) });
    if (isStored && (isRenamed || storage !== notes.storage)) storage.removeItem(key);
  }

  client.api.trigger("cluster:outbox");
  sendAll();
}

/** @returns {{storage: Storage, key: string, entry: Entry}[]} */
function entriesOfAllUsers() {
  return [localStorage, sessionStorage].flatMap((storage) => {
    const found = Object.entries(storage).filter(([key]) => key.startsWith("outbox "));
    return found.map(([key, value]) => ({ storage, key, entry: JSON.parse(value) }));
  });
}

/** @param {Entry} entry */
function remember(entry) {
  recent.set(entry.id, entry);
  if (recent.size > MOST_RECENT) recent.delete([...recent.keys()][0]);
}

/**
 * @param {string} id
 * @returns {Entry | undefined}
 */
function find(id) {
  return notes.get(id) ?? recent.get(id);
}

/**
 * @param {string} id
 * @param {Partial<Entry>} changes
 * @returns {boolean} false if the entry is gone, or cannot be stored
 */
function update(id, changes) {
  const entry = notes.get(id);
  const isStored = !!entry && notes.set(id, { ...entry, ...changes });
  client.api.trigger("cluster:outbox");
  return isStored;
}

function session() {
  return client.state.session.get("smacks_stream_id");
}

function followErrors() {
  const { api } = client;

  api.listen.on("cluster:received", (/** @type {Element} */ stanza) => {
    const entry = stanza.getAttribute("type") === "error" && find(stanza.id);
    if (!entry) return;

    // All occupants of a room know the id, and could answer it.
    const from = stanza.getAttribute("from") ?? entry.jid;
    const sender = entry.isRoom && entry.kind !== "private" ? from : from.split("/")[0];
    const { bare_jid, domain } = client.state.session.attributes;
    if (![entry.jid, entry.jid.split("@")[1], bare_jid, domain].includes(sender)) return;

    const failure = stanza.querySelector("error > text")?.textContent || `The server has refused it (${condition(stanza)}).`;
    notes.set(entry.id, { ...entry, failure, wasRefused: true, attempt: undefined });
    api.trigger("cluster:outbox");
  });

  // A node may have lower limits than the page knows. Each new session would end at the same stanza.
  api.listen.on("connectionInitialized", () => {
    wrap("connection._changeConnectStatus", (change, status, reason, ...rest) => {
      const suspects = reason === "policy-violation" ? entries().filter((it) => it.attempt && it.attempt.session === session()) : [];
      for (const { id } of suspects) update(id, { failure: "It exceeds a limit of the server." });
      return change(status, reason, ...rest);
    });
  });

  // Converse.js would add a line for the error, unless it answers a chat state.
  for (const hook of ["parseMessage", "parseMUCMessage"]) {
    api.listen.on(hook, (_, parsed) => (parsed.is_error && find(parsed.msgid) ? { ...parsed, chat_state: "active" } : parsed));
  }
}

/** An entry must not be sent by surprise when the user returns to its room weeks later. */
function followRooms() {
  const { api } = client;

  /** @param {string} jid */
  function fail(jid) {
    for (const { id } of entries(jid).filter((it) => it.isRoom)) update(id, { failure: "You are not in this room." });
  }

  api.listen.on("leaveRoom", (room) => fail(room.get("jid")));
  api.listen.on("cluster:received", (/** @type {Element} */ stanza) => {
    const from = stanza.getAttribute("from");
    const type = stanza.getAttribute("type");
    if (stanza.localName !== "presence" || !from || !type) return;

    // The code 333 only says that an earlier session has ended, and the page joins again (XEP-0045).
    const [notice] = children(stanza, "x", converse.env.Strophe.NS.MUC_USER);
    const has = (/** @type {number} */ code) => notice?.querySelector(`status[code="${code}"]`);
    const isRemoved = has(110) && [301, 307, 321, 322].some(has) && !has(333);
    const isRefused = type === "error" && stanza.querySelector("forbidden, registration-required, gone, item-not-found, not-allowed");
    if (isRemoved || isRefused || notice?.querySelector("destroy")) fail(from.split("/")[0]);
  });
}

/**
 * While the page is online, the first entry of each chat has a deadline. It covers whatever can hold up the entry: the server, a room
 * that does not admit the user, another tab, or Converse.js, which never ends some steps that have failed.
 */
function updateTurns() {
  const pending = isOnline() ? entries().filter((it) => !it.failure) : [];
  for (const [id, { controller, timer }] of turns) {
    if (pending.some((it) => it.id === id)) continue;

    turns.delete(id);
    clearTimeout(timer);
    controller.abort();
  }

  for (const { id, jid, attempt } of pending) {
    const isFirst = pending.find((it) => it.jid === jid)?.id === id;
    const turn = turns.get(id) ?? { controller: new AbortController() };
    if (!isFirst || (turn.timer && turn.attempt === attempt?.time)) continue;

    clearTimeout(turn.timer);
    const timer = setTimeout(() => update(id, { failure: STALLED }), PATIENCE);
    turns.set(id, { ...turn, timer, attempt: attempt?.time });
  }
}

function sendAll() {
  for (const jid of new Set(entries().map((it) => it.jid))) {
    navigator.locks.request(notes.prefix + jid, () => sendChat(jid));
  }
}

/** @param {string} jid */
async function sendChat(jid) {
  for (;;) {
    updateTurns();
    const entry = entries(jid).find((it) => !it.failure);
    const signal = entry && turns.get(entry.id)?.controller.signal;
    if (!signal) return;

    try {
      const chat = await unlessLost(chatOf(entry), signal);
      if (!chat || (entry.isRoom && !chat.isEntered())) return;

      await send(chat, entry, signal);
    } catch (error) {
      if (error instanceof Lost) continue;
      if (error instanceof TypeError) reportError(error);

      const failure = error instanceof Error ? error.message : `The server has not confirmed it (${condition(error)}).`;
      if (notes.get(entry.id) && !update(entry.id, { failure })) return;
    }
  }
}

/** @param {Entry} entry */
async function chatOf({ jid, isRoom }) {
  const { api, state } = client;
  await api.waitUntil("chatBoxesFetched");

  const chat = isRoom ? state.chatboxes.get(jid) : await api.chats.get(jid, {}, true);
  await Promise.all([chat?.initialized, compared]);
  return chat;
}

/**
 * @param {Model} chat
 * @param {Entry} entry
 * @param {AbortSignal} signal of its turn. Each wait must end with it, so that a late step sends nothing.
 */
async function send(chat, entry, signal) {
  const { id } = entry;
  if (!entry.xml) Object.assign(entry, await unlessLost(compose(client, chat, entry), signal));

  const isOld = await hasArrived(entry, signal);
  let place = isOld ? { time: entry.attempt?.time } : undefined;
  if (!isOld) {
    if (!update(id, { ...entry, attempt: { time: serverTime(), session: session() } })) throw new Error(FULL);
    place = (await transmit(client, entry, signal)) ?? (await unlessLost(placeOfArrival(chat), signal));
  }
  if (find(id)?.failure) return;

  // A room reflects the stanza, but the only readable copy of an encrypted one must be stored before the entry goes.
  if (entry.parsed && (!entry.isRoom || entry.isEncrypted)) {
    const message = await unlessLost(record(client, chat, { ...entry.parsed, ...place, is_delayed: isOld }), signal);
    if (message?.get("error") || message?.get("is_error")) message.save({ error: null, error_text: null, error_type: null });
    if (entry.isEncrypted) await unlessLost(stored(message ?? chat), signal);
  }

  if (!find(id)?.failure) remove(entry);
  client.api.trigger("cluster:confirmed", chat);
}

/**
 * @param {Entry} entry
 * @param {AbortSignal} signal
 */
async function hasArrived(entry, signal) {
  if (!entry.attempt) return false;

  // The resumption has cleared the attempts that the server lacks. Only a room's archive shows that the room has accepted one.
  const isAccepted = entry.attempt.session === session();

  // The archive of a user also has what has bounced.
  const isFound = entry.wasRefused && !entry.isRoom ? undefined : await isArchived(client, entry, entry.attempt.time, signal);
  if (isFound || (isAccepted && (!entry.isRoom || isFound === undefined))) return true;
  if (isFound === false) return false;

  update(entry.id, { attempt: undefined });
  throw new Error("The connection broke, and no archive shows whether it has arrived.");
}
