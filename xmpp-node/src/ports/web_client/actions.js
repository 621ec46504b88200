// Puts reactions, retractions, files, locations and private messages into the outbox. Converse.js would show them as done, and send them once.

import { wrap } from "./internals.js";
import { add, entries } from "./outbox.js";
import { partsOf } from "./timeline.js";
import { dialog, field, form, h } from "./ui.js";
import { appearance } from "./versions.js";
import { cleaned, isChat, isRoom } from "./xmpp.js";

/** @param {Client} client */
export function install(client) {
  const { api, state } = client;

  api.listen.on("getMessageActionButtons", ({ model }, /** @type {Model[]} */ buttons) => {
    if (!isChat(model.chatbox)) return buttons;

    const offered = buttons.filter(({ name }) => name !== "reaction" || !model.isRetracted());
    return offered.map((it) => (it.name === "retract" ? { ...it, handler: () => confirmRetraction(model) } : it));
  });

  api.listen.on("afterFileUploaded", (progress, file) => {
    const details = { oob_url: file.oob_url, is_encrypted: file.body.startsWith("aesgcm:") };
    if (!isChat(progress.chatbox)) return file;
    add(progress.chatbox, { kind: "text", text: file.body, details });

    // Converse.js still saves the result in the bar of progress.
    setTimeout(() => progress.destroy());
    return {};
  });

  api.listen.on("afterMessagesFetched", ({ messages }) => {
    for (const progress of messages.where({ file: true })) if (!progress.file) showFailedUpload(progress);
    messages.on("change:is_ephemeral", (/** @type {Model} */ it) => it.file && it.get("is_ephemeral") && showFailedUpload(it));
  });

  wrap("api.omemo.send", (send, chat, body, extensions, options) =>
    options?.isFromOutbox ? send(chat, body, extensions) : react(client, chat, extensions[0].tree()),
  );

  wrap("api.send", (send, given) => {
    const stanza = given.tree?.() ?? given;
    const chat = state.chatboxes.get(stanza.getAttribute("to")?.split("/")[0]);
    if (!chat || stanza.isFromOutbox || stanza.localName !== "message") return send(given);

    const reactions = stanza.querySelector(":scope > reactions");
    if (reactions) return react(client, chat, reactions);

    // Converse.js has composed these itself, and has already added them to the chat.
    const text = stanza.querySelector(":scope > body")?.textContent;
    const isPrivate = isRoom(chat) && stanza.getAttribute("type") === "chat";
    if (!text || !stanza.querySelector("origin-id")) return send(given);

    const details = { xml: converse.env.Strophe.serialize(stanza) };
    add(chat, { kind: isPrivate ? "private" : "location", text, details }, stanza.id);
  });
}

/**
 * Converse.js would go on showing the bar of progress, and remove it without a word after ten seconds or a reload.
 * @param {Model} progress
 */
function showFailedUpload(progress) {
  const file = progress.file ? `“${progress.file.name}”` : "a file";
  const message = `Not sent. The upload of ${file} has not finished. Attach it again.`;
  progress.save({ type: "error", message, error_text: progress.get("message"), file: false, is_ephemeral: false });
}

/**
 * The id by which others know a message, and its beginning.
 * @param {Model} message
 */
function named(message) {
  const { chatbox } = message;
  const target = (isRoom(chatbox) && message.get(`stanza_id ${chatbox.get("jid")}`)) || message.get("msgid");
  return { target, text: [...(message.getMessageText() ?? "")].slice(0, 80).join("") };
}

/** @param {Model} message */
function confirmRetraction(message) {
  const isOwn = message.get("sender") === "me";
  const reason = h("input", { type: "text", maxlength: 200 });
  const warning = h("p", {}, "The server removes the message for everybody. Some apps keep what they have already received.");

  function submit() {
    add(message.chatbox, { kind: isOwn ? "retraction" : "moderation", ...named(message), details: { reason: cleaned(reason.value) } });
    shown.close();
  }

  const shown = dialog("Retract this message?", form("Retract", submit, warning, !isOwn && field("Reason (optional)", reason)));
}

/**
 * Takes back the reaction that Converse.js has just drawn, until the server confirms it.
 * @param {Client} client
 * @param {Model} chat
 * @param {Element} reactions
 */
function react(client, chat, { id }) {
  const names = (/** @type {Model} */ it) => [it.get("msgid"), it.get(`stanza_id ${chat.get("jid")}`)];
  const message = chat.messages.models.findLast((/** @type {Model} */ it) => names(it).includes(id) && it.hasChanged("reactions"));
  if (!message || partsOf(client, message).length === 0) return;

  const own = converse.env.u.reactions.getOwnReactionJID(chat);
  const confirmed = structuredClone(appearance(partsOf(client, message)).reactions);
  const clicked = toggle(confirmed[own], message.get("reactions")[own]);
  message.save({ reactions: confirmed });

  // Each stanza lists all reactions of its sender, so it continues from one that is still pending.
  const pending = entries(chat.get("jid")).findLast((it) => it.kind === "reaction" && it.target === id && !it.failure);
  add(chat, { kind: "reaction", ...named(message), details: { emojis: toggle(pending?.details.emojis ?? confirmed[own], clicked) } });
}

/**
 * The emojis that only one of the lists has.
 * @param {string[]} some
 * @param {string[]} others
 */
function toggle(some = [], others = []) {
  return [...some, ...others].filter((it) => some.includes(it) !== others.includes(it));
}
