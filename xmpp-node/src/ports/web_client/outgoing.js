// Composes the stanza for an entry of the outbox.

import { wrap } from "./internals.js";
import { storeKeys } from "./keys.js";
import { settings } from "./page.js";
import { pick, REPLY, TEXT } from "./versions.js";

/** @typedef {import("./outbox.js").Entry} Entry */
/** @typedef {{stanza: Element, parsed?: Model}} Composed */

/** @type {Map<string, Model>} the reaction that was just encrypted for a chat */
const encrypted = new Map();

export function install() {
  // Converse.js has no way to encrypt a reaction without sending it. Markers and chat states lack the hint, and heartbeats the payload.
  wrap("api.send", (send, given) => {
    const stanza = given.tree?.() ?? given;
    const isReaction = !stanza.isFromOutbox && stanza.querySelector("encrypted > payload") && stanza.querySelector(":scope > store");
    if (!isReaction) return send(given);

    encrypted.set(stanza.getAttribute("to"), stanza);
  });

  wrap("MUCOccupant.getOutgoingMessageAttributes", async (original, typed) => asTyped(await original(typed), typed.body));
}

/**
 * @param {Client} client
 * @param {Model} chat
 * @param {Entry} entry
 */
export async function compose(client, chat, entry) {
  const { api, state } = client;
  const isSecret = entry.isEncrypted && ["text", "correction", "reaction"].includes(entry.kind);
  if (isSecret && !api.omemo) throw new Error("This page cannot encrypt it.");

  // The stanza is encrypted for the members that the page knows.
  if (isSecret && entry.isRoom) await chat.occupants.fetchMembers({ isNeeded: true });

  const composers = { text, correction: text, reaction, retraction, moderation, private: verbatim, location: verbatim };
  const { stanza, parsed } = await composers[entry.kind](client, chat, entry);
  if (isSecret && !stanza?.querySelector("encrypted > payload")) throw new Error("This page cannot encrypt it.");

  // After a reload, the next message would otherwise use the same key, and be unreadable.
  if (isSecret) await storeKeys(client);

  // A later session has another address.
  stanza.removeAttribute("from");
  stanza.setAttribute("id", entry.id);
  const xml = converse.env.Strophe.serialize(stanza);
  if (new Blob([xml]).size > settings.maxStanzaBytes) throw new Error("It is too long.");

  const from = entry.isRoom ? `${entry.jid}/${chat.get("nick")}` : state.session.get("jid");
  const occupant = entry.isRoom && { ...pick(chat.attributes, ["nick", "occupant_id"]), from_muc: entry.jid };
  return { xml, parsed: parsed && { ...parsed, ...occupant, from, msgid: entry.id, sender: "me", type: chat.get("message_type") } };
}

/** @typedef {(client: Client, chat: Model, entry: Entry) => Promise<Composed>} Composer */

/** @type {Composer} */
async function text({ api }, chat, { id, text, target, details, isEncrypted }) {
  await api.emojis.initialize();

  // Converse.js reads these from the chat, which may have changed since the user wrote the text.
  const { reply_to_id, reply_to, is_spoiler, spoiler_hint, oob_url } = details;
  const attributes = { ...chat.attributes, reply_to_id, reply_to, composing_spoiler: is_spoiler, omemo_active: isEncrypted };
  const earlier = Object.create(chat, {
    get: { value: (/** @type {string} */ name) => attributes[name] },
    save: { value() {} },
    // This is the last step before the encryption. It would add a copy of the original, which outlives a retraction.
    addReplyFallback: { value: (/** @type {Model} */ message) => asTyped(message, text) },
  });
  const message = await earlier.getOutgoingMessageAttributes({ body: text, spoiler_hint, oob_url });

  const stanza = await chat.createMessageStanza(new converse.env.Model({ ...message, origin_id: id, msgid: target ?? id, edited: target }));
  return { stanza: stanza.tree(), parsed: { ...pick(message, [...TEXT, ...REPLY]), origin_id: id, replace_id: target } };
}

/**
 * Converse.js has turned parts of addresses and code into emojis, and has removed the "@" before each mention.
 * @param {Model} message
 * @param {string} text
 */
function asTyped(message, text) {
  /** @type {{begin: number, end: number}[]} */
  const mentions = message.references ?? [];
  const references = mentions.map((it, earlier) => ({ ...it, begin: it.begin + earlier + 1, end: it.end + earlier + 1 }));
  return { ...message, body: text, message: text, references };
}

/** @type {Composer} */
async function reaction({ api }, chat, { jid, text, target, details: { emojis }, isEncrypted }) {
  const { stx } = converse.env;
  const parsed = { reaction_to_id: target, reactions: { own: emojis } };
  const items = emojis.map((/** @type {string} */ it) => stx`<reaction>${it}</reaction>`);
  const reactions = stx`<reactions xmlns="urn:xmpp:reactions:0" id="${target}">${items}</reactions>`;
  if (!isEncrypted) return { stanza: storedMessage(chat, [reactions]), parsed };

  // The older OMEMO carries only a body.
  const body = emojis.length > 0 ? `> ${text.split("\n")[0]}\n${emojis.join("")}` : "";
  const fallback = stx`<fallback xmlns="urn:xmpp:fallback:0" for="urn:xmpp:reactions:0"><body/></fallback>`;
  await api.omemo.send(chat, body, body ? [reactions, fallback] : [reactions], { isFromOutbox: true });

  const stanza = encrypted.get(jid);
  encrypted.delete(jid);
  return { stanza, parsed };
}

/** @type {Composer} */
async function retraction(_, chat, { target }) {
  const { stx } = converse.env;
  const stanza = storedMessage(chat, [
    stx`<retract xmlns="urn:xmpp:message-retract:1" id="${target}"/>`,
    stx`<body>/me retracted a message</body>`,
    stx`<fallback xmlns="urn:xmpp:fallback:0" for="urn:xmpp:message-retract:1"/>`,
  ]);
  return { stanza, parsed: { retracted_id: target } };
}

/** @type {Composer} */
async function moderation(_, chat, { target, details }) {
  const request = converse.env.$iq({ type: "set", to: chat.get("jid") });
  request.c("moderate", { xmlns: "urn:xmpp:message-moderate:1", id: target }).c("retract", { xmlns: "urn:xmpp:message-retract:1" });
  if (details.reason) request.up().c("reason").t(details.reason);
  return { stanza: request.tree() };
}

/** @type {Composer} */
async function verbatim(_client, _chat, { details }) {
  return { stanza: converse.env.u.toStanza(details.xml) };
}

/**
 * @param {Model} chat
 * @param {Model[]} children
 * @returns {Element}
 */
function storedMessage(chat, children) {
  const { jid, message_type } = chat.attributes;
  const { stx } = converse.env;
  return stx`<message xmlns="jabber:client" to="${jid}" type="${message_type}">${children}<store xmlns="urn:xmpp:hints"/></message>`.tree();
}
