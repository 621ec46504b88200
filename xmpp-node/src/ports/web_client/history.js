// Searches the archives on the server (XEP-0431), and reads the messages around a hit.

import { archiveOf } from "./markers.js";
import { nameOf } from "./names.js";
import { pause } from "./page.js";
import { condition, ownServices, queryArchive } from "./xmpp.js";

/** @typedef {{jid: string, title: string, isRoom: boolean}} Chat */
/**
 * `origin` is the same for a message and its corrections.
 * @typedef {{id: string, origin: string, time: Date, chat: Chat, author: string, text: string, isEdit: boolean, isEncrypted: boolean}} Message
 */
/**
 * A search in one chat, or else in all direct chats. `hits` are fetched but not shown, oldest first.
 * @typedef {{chat?: Chat, hits: Message[], before: string, isComplete: boolean}} Cursor
 */

const PAGE = 20;
const AT_ONCE = 4;
const NEIGHBOURS = 4;
const PAGES_BACK = 12;
const MUC_USER = "http://jabber.org/protocol/muc#user";

/** Merges the hits of several archives, newest first. */
export class Search {
  /**
   * @param {Client} client
   * @param {string} text
   * @param {Chat} [only] by default all chats
   */
  constructor(client, text, only) {
    this.client = client;
    this.text = text;
    this.services = only ? undefined : ownServices(client).catch(() => /** @type {string[]} */ ([]));
    this.isCancelled = false;
    /** @type {string[]} the chats that were not searched to their end */
    this.failed = [];
    /** @type {Set<string>} */
    this.corrected = new Set();
    /** @type {Cursor[]} */
    this.cursors = (only ? [only] : [undefined, ...rooms(client)]).map((chat) => ({ chat, hits: [], before: "", isComplete: false }));
  }

  get hasMore() {
    return this.cursors.some(({ hits, isComplete }) => hits.length > 0 || !isComplete);
  }

  async nextPage() {
    const page = [];
    while (page.length < PAGE && this.hasMore && !this.isCancelled) {
      // The newest hit is known only when each archive has offered one.
      const empty = this.cursors.filter(({ hits, isComplete }) => hits.length === 0 && !isComplete);
      if (empty.length > 0) {
        await Promise.all(empty.slice(0, AT_ONCE).map((cursor) => this.fill(cursor)));
        continue;
      }

      const newest = (/** @type {Cursor} */ { hits }) => hits.at(-1)?.time.getTime() ?? -Infinity;
      const hit = this.cursors.reduce((one, other) => (newest(other) > newest(one) ? other : one)).hits.pop();
      if (hit && !this.corrected.has(hit.origin)) page.push(hit);
      if (hit?.isEdit) this.corrected.add(hit.origin);
    }
    return page;
  }

  /** @param {Cursor} cursor */
  async fill(cursor) {
    // Another server learns the words only if the user has chosen its room.
    if (cursor.chat && this.services && !(await this.services).includes(cursor.chat.jid.split("@")[1])) {
      cursor.isComplete = true;
      this.failed.push(cursor.chat.title);
      return;
    }

    try {
      const { rows, messages, complete } = await read(this.client, cursor.chat, { before: cursor.before }, this.text);
      cursor.hits = messages.filter(({ isEncrypted }) => !isEncrypted);
      cursor.isComplete = complete || rows.length === 0 || rows[0].id === cursor.before;
      cursor.before = rows[0]?.id;
    } catch (error) {
      cursor.isComplete = true;
      // A bookmark can outlast its room.
      const isGone = cursor.chat?.isRoom && ["gone", "item-not-found"].includes(condition(error));
      if (!isGone) this.failed.push(cursor.chat?.title ?? "direct chats");
    }
  }
}

/**
 * A few messages on one side of a message.
 * @param {Client} client
 * @param {Message} message
 * @param {"before" | "after"} direction
 */
export async function neighbours(client, message, direction) {
  const found = [];
  /** @type {string | undefined} */
  let id = message.id;
  // Receipts, markers and reactions can fill whole pages.
  for (let pages = 0; id && pages < 10 && found.length < NEIGHBOURS; pages++) {
    const { rows, messages, complete } = await read(client, message.chat, { [direction]: id });
    found.push(...(direction === "before" ? messages.reverse() : messages));
    id = complete ? undefined : rows.at(direction === "before" ? 0 : -1)?.id;
  }
  return { nearestFirst: found.slice(0, NEIGHBOURS), hasMore: found.length > NEIGHBOURS || id !== undefined };
}

/**
 * Scrolls an open chat to a hit.
 * @param {Client} client
 * @param {Model} chat
 * @param {Message} hit
 * @returns {Promise<boolean>} false if the hit is too far back
 */
export function scrollToHit(client, chat, hit) {
  // The hit may be a correction.
  const isHit = (/** @type {Model} */ it) =>
    it.get(`stanza_id ${archiveOf(client, chat)}`) === hit.id || hit.origin.endsWith(` ${it.get("msgid")}`);
  return scrollToMessage(chat, () => chat.messages.models.findLast(isHit));
}

/**
 * Loads earlier pages of an open chat until `find` returns a message, and scrolls there.
 * @param {Model} chat
 * @param {() => Model} find
 * @returns {Promise<boolean>} false if the message is too far back
 */
export async function scrollToMessage(chat, find) {
  const isGap = (/** @type {Model} */ it) => it.fetchMissingMessages;
  /** @type {(tag: string, model: Model) => Model} */
  const viewOf = (tag, model) => [...document.querySelectorAll(tag)].find((/** @type {Model} */ it) => it.model === model);

  for (let page = 0; page < PAGES_BACK && !chat.get("hidden"); page++) {
    // No event says that a chat is joined, loaded and drawn.
    await pause(200);
    await chat.msg_chain;
    const at = chat.messages.models.indexOf(find());
    const content = viewOf("converse-chat-content, converse-muc-chat-content", chat);
    if (at < 0 || !content) {
      await chat.messages.models.findLast(isGap)?.fetchMissingMessages();
      continue;
    }

    // It draws only 100 messages at a time.
    const message = chat.messages.at(at);
    Object.assign(content, { window_top: Math.max(0, at - 50), window_bottom: Math.max(100, at + 50) });
    await pause(200);
    const view = viewOf("converse-chat-message", message)?.querySelector(".chat-msg");
    if (!view) continue;

    view.scrollIntoView({ block: "center" });
    view.animate({ backgroundColor: ["#fc06", "#fc06", "transparent"] }, 5000);
    chat.ui.set({ scrolled: content.firstElementChild.scrollTop < 0 });
    return true;
  }
  return chat.get("hidden");
}

/**
 * @param {Model} model of a chat in Converse.js
 * @returns {Chat}
 */
export function chatOf(model) {
  return { jid: model.get("jid"), title: model.getDisplayName(), isRoom: model.get("type") === "chatroom" };
}

/**
 * The rooms that are open or bookmarked.
 * @param {Client} client
 */
function rooms({ state }) {
  /** @type {Map<string, Chat>} */
  const all = new Map();
  for (const model of [...(state.bookmarks?.models ?? []), ...state.chatboxes.where({ type: "chatroom" })]) {
    all.set(model.get("jid"), { ...chatOf(model), isRoom: true });
  }
  return all.values();
}

/**
 * @param {Client} client
 * @param {Chat | undefined} chat
 * @param {{before?: string, after?: string}} page
 * @param {string} [text]
 * @returns {Promise<{rows: {id: string}[], messages: Message[], complete: boolean}>}
 */
async function read(client, chat, page, text) {
  const to = chat?.isRoom ? chat.jid : undefined;
  const fields = { with: to ? undefined : chat?.jid, "{urn:xmpp:fulltext:0}fulltext": text };
  const { messages: rows, complete } = await queryArchive(client, { to, fields, max: PAGE, ...page });
  return { rows, messages: rows.flatMap((row) => parse(client, chat, row) ?? []), complete };
}

/**
 * @param {Client} client
 * @param {Chat | undefined} known
 * @param {import("./xmpp.js").Archived} row
 * @returns {Message | undefined} unless it is nothing that a person has written
 */
function parse(client, known, { id, time, stanza, renamedTo }) {
  const child = (/** @type {string} */ selector) => stanza.querySelector(`:scope > ${selector}`);
  const text = child("body")?.textContent;
  if (!text || Number.isNaN(Date.parse(time)) || child(":is(retract, apply-to, reactions)") || child("x > invite")) return;

  const from = stanza.getAttribute("from") ?? "";
  const own = client.state.session.get("bare_jid");
  const isOwn = from.split("/")[0] === own;
  const peer = isOwn ? (stanza.getAttribute("to") ?? own) : from;
  const [bare, ...resource] = peer.split("/");
  const nick = resource.join("/");

  // A private message in a room belongs to the occupant's full address.
  const occupant = [...stanza.children].findLast(({ namespaceURI }) => namespaceURI === MUC_USER);
  const direct = occupant ? { jid: peer, title: peer } : { jid: bare, title: nameOf(client, bare) };
  const chat = known ?? { ...direct, isRoom: false };

  const real = occupant?.querySelector("item")?.getAttribute("jid");
  const inRoom = real?.startsWith(`${nick}@`) ? nameOf(client, renamedTo ?? real) : nick;
  const author = isOwn ? nameOf(client, own) : (chat.isRoom && inRoom) || chat.title;

  const replaced = child("replace")?.id;
  const origin = `${chat.jid} ${author} ${replaced || stanza.id}`;
  return { id, origin, time: new Date(time), chat, author, text, isEdit: !!replaced, isEncrypted: !!child(":is(encrypted, encryption)") };
}
