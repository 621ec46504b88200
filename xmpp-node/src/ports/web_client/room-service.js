// Requests to the room service of the user's domain. Errors have messages for the user.

import { condition, dataForm, ownServices } from "./xmpp.js";

const MUC = "http://jabber.org/protocol/muc";
const PAGES = 20;

/** @type {Record<string, string>} */
const REFUSALS = {
  forbidden: "You are not allowed to do this.",
  "not-allowed": "You are not allowed to do this.",
  "service-unavailable": "This address does not exist, or cannot be reached.",
  timeout: "The server has not answered. Try again.",
};

/** @param {unknown} error */
export function refusal(error) {
  const text = error instanceof Element && error.querySelector("error > text")?.textContent;
  return new Error(text || REFUSALS[condition(error)] || `The server has refused the request (${condition(error)}).`);
}

/** @type {(error: unknown) => never} */
const refuse = (error) => {
  throw refusal(error);
};

/** @param {Client} client */
export async function roomService(client) {
  for (const jid of await ownServices(client).catch(refuse)) {
    const info = await client.api.disco.info(jid).catch(() => null);
    if (info?.querySelector("identity[category=conference][type=text]") && hasFeature(info, MUC)) return jid;
  }
  throw new Error("This server has no rooms. Ask your administrator.");
}

/**
 * The public rooms.
 * @param {Client} client
 */
export async function listRooms(client) {
  const to = await roomService(client);
  /** @type {{jid: string, name: string}[]} */
  const rooms = [];
  let after = "";
  for (let page = 0; page < PAGES; page++) {
    const request = converse.env.$iq({ to, type: "get" }).c("query", { xmlns: "http://jabber.org/protocol/disco#items" });
    if (after) request.c("set", { xmlns: "http://jabber.org/protocol/rsm" }).c("after").t(after);

    const answer = await client.api.sendIQ(request).catch(refuse);
    for (const item of answer.querySelectorAll("item")) {
      rooms.push({ jid: item.getAttribute("jid"), name: item.getAttribute("name") || item.getAttribute("jid") });
    }
    after = answer.querySelector("last")?.textContent;
    if (!after) break;
  }
  return rooms;
}

/**
 * Creates a persistent room, and returns its address.
 * @param {Client} client
 * @param {string} name
 * @param {boolean} isPrivate
 */
export async function createRoom(client, name, isPrivate) {
  const { api, exports } = client;
  const { $iq, $pres } = converse.env;
  const jid = await freeAddress(client, name);
  const to = `${jid}/${exports.getDefaultMUCNickname()}`;

  const [joined] = await exchange(client, $pres({ to }).c("x", { xmlns: MUC }), (it) => it.getAttribute("from") === to);
  if (!joined?.querySelector("status[code='201']")) {
    api.send($pres({ to, type: "unavailable" }));
    throw new Error("Somebody else has just created this room.");
  }

  // A service refuses or ignores the fields that its administrator has fixed.
  const notAllowed = new Error(`Your administrator does not allow ${isPrivate ? "private" : "open"} rooms that last.`);
  try {
    const settings = { roomname: name, membersonly: isPrivate, publicroom: !isPrivate };
    await configure(client, jid, { ...settings, whois: "anyone", allowinvites: true, changesubject: true });

    const info = await api.disco.info(jid);
    if (!hasFeature(info, "muc_persistent") || hasFeature(info, "muc_membersonly") !== isPrivate) throw notAllowed;
  } catch (error) {
    const destruction = $iq({ to: jid, type: "set" }).c("query", { xmlns: `${MUC}#owner` });
    api.sendIQ(destruction.c("destroy")).catch(() => null);
    throw error === notAllowed || condition(error) === "not-acceptable" ? notAllowed : refusal(error);
  }
  return jid;
}

/**
 * Makes a room persistent, with these further settings.
 * @param {Client} client
 * @param {string} to
 * @param {Record<string, string | boolean>} settings
 * @returns {Promise<Element>}
 */
export function configure({ api }, to, settings = {}) {
  const all = Object.entries({ persistentroom: true, enablearchiving: true, ...settings });
  const form = dataForm(`${MUC}#roomconfig`, Object.fromEntries(all.map(([name, value]) => [`muc#roomconfig_${name}`, value])));
  return api.sendIQ(
    converse.env
      .$iq({ to, type: "set" })
      .c("query", { xmlns: `${MUC}#owner` })
      .cnode(form),
  );
}

/**
 * Invites through the room, which also makes the person a member of a private one.
 * @param {Client} client
 * @param {Model} room
 * @param {string} to
 */
export async function invite(client, room, to) {
  const { $msg, u } = converse.env;
  const jid = room.get("jid");
  const id = u.getUniqueId();
  await exchange(
    client,
    $msg({ to: jid, id })
      .c("x", { xmlns: `${MUC}#user` })
      .c("invite", { to }),
    (it) => it.id === id,
  );

  // The page misses an invitation that another device or an earlier session has received, but it marks an unread message.
  const text = `I have invited you to “${room.getDisplayName()}”: xmpp:${encodeURI(jid)}?join`;
  client.api.send($msg({ to, type: "chat", id: u.getUniqueId() }).c("body").t(text));
}

/**
 * Sends a presence or a message, and returns its answers. Success may have none, so a later request marks their end.
 * @param {Client} client
 * @param {Model} stanza
 * @param {(stanza: Element) => boolean} isAnswer
 */
async function exchange({ api }, stanza, isAnswer) {
  /** @type {Element[]} */
  const answers = [];
  const connection = api.connection.get();
  const handler = connection.addHandler((/** @type {Element} */ received) => {
    if (isAnswer(received)) answers.push(received);
    return true;
  });

  try {
    api.send(stanza);
    await api.disco.info(converse.env.Strophe.getDomainFromJid(stanza.tree().getAttribute("to"))).catch(refuse);
  } finally {
    connection.deleteHandler(handler);
  }

  const error = answers.find((answer) => answer.getAttribute("type") === "error");
  return error ? refuse(error) : answers;
}

/**
 * An address in ASCII, which all apps can use. Different names can yield the same one, and a destroyed room blocks its own.
 * @param {Client} client
 * @param {string} name
 */
async function freeAddress(client, name) {
  const service = await roomService(client);
  const plain = name.normalize("NFKD").replace(/\p{M}/gu, "").toLowerCase();
  const local = plain.match(/[a-z0-9]+/g)?.join("-") ?? "room";

  const answer = await client.api.disco.info(`${local}@${service}`).catch((/** @type {unknown} */ error) => error);
  if (condition(answer) === "item-not-found") return `${local}@${service}`;

  const title = answer instanceof Element ? answer.querySelector("identity")?.getAttribute("name") : null;
  if (title?.toLowerCase() === name.toLowerCase()) throw new Error("A room with this name exists. Choose another name.");
  return `${local}-${Math.random().toString(36).slice(2, 8)}@${service}`;
}

/**
 * @param {Element} info
 * @param {string} name
 */
export function hasFeature(info, name) {
  return info.querySelector(`feature[var="${name}"]`) !== null;
}
