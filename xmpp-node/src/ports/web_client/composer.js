// The field for messages: checks what the user enters, and hands it to the outbox.

import { wrap } from "./internals.js";
import { add } from "./outbox.js";
import { settings } from "./page.js";
import { dialog, form, h, warn } from "./ui.js";
import { pick, REPLY } from "./versions.js";
import { cleaned, isChat } from "./xmpp.js";

// The bytes of a stanza beside its text. The outbox checks the exact size.
const OVERHEAD = 2000;

/** @param {Client} client */
export function install(client) {
  wrap("converse-message-form.onFormSubmitted", function (original, event) {
    event?.preventDefault();
    const field = this.querySelector(".chat-textarea");
    if (!check(client, this.model, field)) return;

    const text = field.value.trim();
    const commands = this.model.getAllowedCommands?.() ?? ["clear", "help"];
    const isCommand = [...commands, "close"].some((it) => it !== "me" && text.split(/\s/)[0].toLowerCase() === `/${it}`);
    const hasArguments = /\s/.test(text);
    if (!isChat(this.model) || (isCommand && (this.model.occupants || !hasArguments))) return original(event);

    if (text) submit(this.model, field, this.querySelector(".spoiler-hint"));
  });

  // These listeners run before those of Converse.js.
  document.addEventListener("keydown", ignoreComposition, { capture: true });
  document.addEventListener("paste", confirmFiles, { capture: true });
  document.addEventListener("emojiSelected", insertCharacter, { capture: true });
}

/**
 * The picker would put the name of an emoji into the field, and text is sent as the field shows it.
 * @param {Model} event
 */
function insertCharacter({ target, detail }) {
  if (target.closest("converse-chat-toolbar")) detail.value = converse.env.u.emojis.shortnamesToUnicode(detail.value);
}

/**
 * The chat in whose field an event has happened.
 * @param {Model} event
 */
export function chatOfField({ target }) {
  return target.matches?.(".chat-textarea") ? target.closest("converse-message-form, converse-muc-message-form")?.model : undefined;
}

/**
 * Cleans the field, and says whether its text fits into a stanza.
 * @param {Client} client
 * @param {Model} chat
 * @param {HTMLTextAreaElement} field
 */
function check(client, chat, field) {
  // Both versions of OMEMO may carry the text, each in Base64.
  const bytes = new Blob([converse.env.Strophe.xmlescape(field.value)]).size * (chat.get("omemo_active") ? 8 / 3 : 1);
  const excess = 1 - (settings.maxStanzaBytes - OVERHEAD) / bytes;
  if (excess > 0) {
    warn(client, `This message is too long. Shorten it by ${Math.ceil(100 * excess)} %, or send it as a file.`);
    return false;
  }

  if (cleaned(field.value) !== field.value) {
    field.value = cleaned(field.value);
    warn(client, "Control characters cannot be sent, and were removed from your message.");
  }
  return true;
}

/**
 * @param {Model} chat
 * @param {HTMLTextAreaElement} field
 * @param {HTMLInputElement} hint of a spoiler
 */
function submit(chat, field, hint) {
  const corrected = chat.messages.findWhere("correcting");
  const target = corrected?.isRetracted() ? undefined : corrected?.get("msgid");
  const original = chat.get("reply_to_id") ? chat.getReferencedMessage(chat.get("reply_to_id")) : undefined;
  const reply = { ...pick(chat.attributes, REPLY), is_encrypted: !!original?.get("plaintext") };
  const details = target
    ? pick(corrected.attributes, [...REPLY, "is_spoiler", "spoiler_hint", "is_encrypted"])
    : { ...reply, is_spoiler: chat.get("composing_spoiler"), spoiler_hint: cleaned(hint.value) };
  if (!add(chat, { kind: target ? "correction" : "text", text: field.value.trim(), target, details })) return;

  corrected?.save({ correcting: false });
  chat.save({ draft: "", draft_hint: "", reply_to_id: null, reply_to: null });
  chat.setChatState("active", { silent: true });
  chat.ui.set({ scrolled: false });

  hint.value = "";
  field.value = "";
  field.style.height = "auto";
  field.focus();
}

/**
 * The keys that choose a word in Japanese or Chinese input are not meant for the chat. Safari marks the last one only by its code.
 * @param {KeyboardEvent} event
 */
function ignoreComposition(event) {
  const isComposing = event.isComposing || event.keyCode === 229;
  if (isComposing && /^(Enter|Tab|Arrow)/.test(event.key) && chatOfField(event)) event.stopPropagation();
}

/**
 * Converse.js would post the files of the clipboard at once.
 * @param {ClipboardEvent} event
 */
function confirmFiles(event) {
  const chat = chatOfField(event);
  const files = [...(event.clipboardData?.files ?? [])];
  if (!chat || files.length === 0) return;
  event.stopPropagation();

  // A spreadsheet offers its cells as text and as a picture. A file manager offers the name beside the file.
  const text = event.clipboardData?.getData("text/plain");
  if (text && !text.includes(files[0].name)) return;
  event.preventDefault();

  const previews = files.map((it) =>
    it.type.startsWith("image/") ? h("img", { src: URL.createObjectURL(it), alt: it.name }) : h("p", {}, it.name),
  );
  function send() {
    chat.sendFiles(files);
    shown.close();
  }

  const shown = dialog(`Send to ${chat.getDisplayName()}?`, form("Send", send, previews));
  shown.addEventListener("close", () => {
    for (const image of shown.querySelectorAll("img")) URL.revokeObjectURL(image.src);
  });
}
