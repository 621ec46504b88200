// Takes texts, corrections, reactions and retractions from Converse.js once it has parsed them, and gives them to the timeline.
// Converse.js would apply them in their order of arrival.

import { placeOfArrival } from "./clock.js";
import { hasCostlyLinks } from "./formatting.js";
import { kindOf, record } from "./timeline.js";
import { pick } from "./versions.js";
import { children, isRoom, MAM } from "./xmpp.js";

/** What Converse.js needs to find the chat, and to show who is typing. */
const ENVELOPE = ["type", "from", "to", "from_muc", "contact_jid", "nick", "sender", "chat_state", "codes"];
/** The namespaces in which a server passes on the message of somebody else. */
const WRAPPERS = [MAM, "urn:xmpp:carbons:2"];

/** @param {Client} client */
export function install(client) {
  const { api, state } = client;

  api.listen.on("cluster:received", (/** @type {Element} */ stanza) => {
    if (stanza.localName !== "iq") dropNestedStanzas(stanza);
    if (stanza.localName !== "message") return;

    const chat = state.chatboxes?.get(stanza.getAttribute("from")?.split("/")[0]);
    straighten(stanza, chat);
    if (children(stanza, "result", MAM).length > 0) return;

    const place = placeOfArrival(chat);
    for (const it of [stanza, ...stanza.querySelectorAll("message")]) Object.assign(it, { place });
  });
  api.listen.on("parseMessage", (stanza, attributes) => enclose(client, stanza, attributes));
  api.listen.on("parseMUCMessage", async (outer, attributes, room) => {
    const stanza = (attributes.is_archived && outer.querySelector(":scope > result > forwarded > message")) || outer;

    // Converse.js takes an id from any depth, such as that of the moderator in a tombstone. It also obeys a moderation by anybody.
    const id = children(stanza, "occupant-id", "urn:xmpp:occupant-id:0").at(-1)?.id;
    attributes.occupant_id &&= id;
    if (stanza.getAttribute("type") !== "groupchat") return { ...attributes, moderated: undefined };

    // Only the decryption, which has ended, needs the old address. Somebody else may have it now.
    if (stanza.renamedTo) Object.assign(attributes, { from_real_jid: stanza.renamedTo, is_renamed: true });

    // After a reload, messages arrive before the room has loaded its features.
    await room.initialized;

    const own = room.get("occupant_id");
    const isOwn = id ? id === own : attributes.nick === room.get("nick");
    if (own) Object.assign(attributes, { occupant_id: id, sender: isOwn ? "me" : "them" });
    return enclose(client, stanza, attributes);
  });

  // This is the only hook that gets each stanza together with its chat.
  api.listen.on("getDuplicateMessageQueries", async (chat, queries, { enclosed }) => {
    if (!enclosed) return queries;

    await record(client, chat, enclosed);
    if (!isRoom(chat)) {
      chat.handleReceipt(enclosed);
      chat.handleChatMarker(enclosed);
    }
    return queries;
  });

  // The archive can bring a message before the stream does, so "new" means the first live copy.
  const announced = new WeakSet();
  api.listen.on("cluster:recorded", ({ chat, message, part, parsed }) => {
    if (part.kind !== "text" || part.isArchived || announced.has(message) || message.isRetracted()) return;

    announced.add(message);
    if (isRoom(chat)) chat.removeNotification(parsed.nick, ["composing", "paused"]);
    else if (parsed.sender !== "me") chat.notifications.set({ chat_state: null });
    api.trigger("cluster:message", { chat, message, rank: part.rank, isDelayed: parsed.is_delayed });
  });
}

/**
 * Converse.js believes the innermost stanza or wrapper, at any depth. With one inside a message, its author could write in anybody's name.
 * @param {Element} stanza
 */
function dropNestedStanzas(stanza) {
  const isFromClient = stanza.getAttribute("from")?.includes("/");
  const isWrapper = (/** @type {Element} */ it) => WRAPPERS.includes(it.namespaceURI ?? "");
  const wrapper = isFromClient ? undefined : [...stanza.children].find(isWrapper);
  const kept = [wrapper, wrapper?.querySelector(":scope > forwarded"), wrapper?.querySelector(":scope > forwarded > message")];

  for (const it of stanza.querySelectorAll("*")) {
    if ((isWrapper(it) || it.matches("message, presence, forwarded")) && !kept.includes(it)) it.remove();
  }
}

/**
 * Gives the messages of other apps the form that Converse.js expects.
 * @param {Element} stanza
 * @param {Model} chat of its sender
 */
function straighten(stanza, chat) {
  // It takes the first body at any depth, such as the empty one of a fallback (XEP-0428).
  for (const it of [stanza, ...stanza.querySelectorAll("message")]) it.prepend(...it.querySelectorAll(":scope > body"));

  // It would show a private message of another type as a public one, and obey its subject.
  const isFromOccupant = isRoom(chat) && stanza.getAttribute("from")?.includes("/");
  if (isFromOccupant && !["groupchat", "error"].includes(stanza.getAttribute("type") ?? "")) stanza.setAttribute("type", "chat");
}

/**
 * Hides a stanza for the timeline in attributes with which Converse.js changes no message.
 * @param {Client} client
 * @param {Element & {place?: Promise<import("./clock.js").Place>}} stanza
 * @param {Model} parsed
 */
async function enclose({ api }, stanza, parsed) {
  const type = stanza.getAttribute("type") ?? "normal";
  const isNoticeOfRoom = parsed.activities && !parsed.nick;
  if (type === "error" || parsed.is_headline || parsed.is_server_message || isNoticeOfRoom) return parsed;

  // Converse.js turns all that it cannot decrypt into errors, even markers. A text has a body in the clear, an origin-id, or a
  // payload of the older OMEMO, which encrypts nothing else.
  const hasOldPayload = stanza.getElementsByTagNameNS("eu.siacs.conversations.axolotl", "payload").length > 0;
  const isText = hasOldPayload || (parsed.is_encrypted && parsed.origin_id && stanza.querySelector("payload") && !parsed.is_marker);
  const enclosed = await api.hook("cluster:parsed", null, { ...parsed, type, ...(await stanza.place), has_secret_text: !!isText });

  // An earlier subject would replace the present one.
  if (!kindOf(enclosed) && !enclosed.is_encrypted) return parsed.is_archived ? { ...parsed, subject: undefined } : parsed;

  // Converse.js takes ids from any depth. With a forged one, a sender could pass off a tombstone as a copy of somebody else's message.
  if (!parsed.is_archived) {
    for (const name of Object.keys(enclosed)) if (name.startsWith("stanza_id ")) delete enclosed[name];
    for (const it of children(stanza, "stanza-id", "urn:xmpp:sid:0")) enclosed[`stanza_id ${it.getAttribute("by")}`] = it.id;
  }

  // A live stanza with a timestamp has waited somewhere.
  if (parsed.is_delayed && !parsed.is_archived) enclosed.time = [parsed.time, enclosed.time].sort()[0];

  const text = enclosed.plaintext ?? enclosed.body ?? "";
  if (!hasCostlyLinks(text)) Object.assign(enclosed, await converse.env.u.getMediaURLsMetadata(text));

  // With `plaintext`, Converse.js opens a chat for a new sender.
  return { ...pick(enclosed, ENVELOPE), plaintext: kindOf(enclosed) === "text" ? " " : "", enclosed };
}
