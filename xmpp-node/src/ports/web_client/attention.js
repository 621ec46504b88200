// Tells the user of direct messages and mentions: by a notification, a sound, and a number in the title of the tab.

import { identifyAuthor, nameOf } from "./names.js";
import { isChat, isRoom } from "./xmpp.js";

/** @param {Client} client */
export function install(client) {
  const { api, state } = client;
  const { title } = document;
  shareFocus(client);

  api.listen.on("chatBoxesInitialized", () => {
    state.chatboxes.on("add remove change:num_unread change:closed", () => {
      let count = 0;
      for (const chat of state.chatboxes.models) count += chat.get("closed") ? 0 : (chat.get("num_unread") ?? 0);
      document.title = count > 0 ? `(${count}) ${title}` : title;
    });
  });

  api.listen.on("cluster:message", ({ chat, message }) => {
    const isForUser = !isRoom(chat) || isMentioned(client, message) || isForAll(message);
    if (isForUser && message.get("sender") !== "me" && !hasFocus(chat)) notify(client, chat, message);
  });
}

/**
 * A tab holds a lock for the chat that has the focus. Unlike a note, a lock ends with its tab.
 * @param {Client} client
 */
function shareFocus(client) {
  const { api, state } = client;
  /** @type {(value?: unknown) => void} */
  let release = () => {};

  function update() {
    release();
    const chat = state.chatboxes?.find((/** @type {Model} */ it) => isChat(it) && hasFocus(it));
    if (!chat) return;

    const held = new Promise((done) => {
      release = done;
    });
    navigator.locks.request(focusLock(client, chat), { mode: "shared" }, () => held);
  }

  for (const event of ["focus", "blur", "visibilitychange"]) addEventListener(event, update);
  api.listen.on("chatBoxesInitialized", () => state.chatboxes.on("add remove change:hidden change:closed", update));
}

/**
 * @param {Client} client
 * @param {Model} chat
 */
function focusLock({ state }, chat) {
  return `focus ${state.session.get("bare_jid")} ${chat.get("jid")}`;
}

/** @param {Model} chat */
export function hasFocus(chat) {
  return document.hasFocus() && !document.hidden && !chat.get("hidden") && !chat.get("closed");
}

/**
 * As the server counts mentions, and also by the nickname. Apps and hooks send no references (XEP-0372).
 * @param {Client} client
 * @param {Model} message
 */
export function isMentioned({ state }, message) {
  const own = state.session.get("bare_jid");
  const { jid, nick } = message.chatbox.attributes;
  const uris = [own, `${jid}/${nick}`].map((it) => encodeURI(`xmpp:${it}`));
  const isReferenced = message.get("references").some((/** @type {Model} */ it) => uris.includes(it.uri));
  return isReferenced || [nick, own.split("@")[0]].some((name) => hasWord(message.get("body") ?? "", name));
}

/** @param {Model} message */
export function isForAll(message) {
  return ["@all", "@channel", "@here", "@everyone"].some((word) => hasWord(message.getMessageText() ?? "", word));
}

/**
 * @param {string} text
 * @param {string} word
 */
export function hasWord(text, word) {
  const literal = word.replace(/[\\^$.*+?()[\]{}|]/g, "\\$&");
  return new RegExp(`(?<![\\p{L}\\p{N}])${literal}(?![\\p{L}\\p{N}])`, "iu").test(text);
}

/**
 * @param {Client} client
 * @param {Model} chat
 * @param {Model} message
 */
async function notify(client, chat, message) {
  const { settings } = client.api;
  const { held } = await navigator.locks.query();
  if (held?.some(({ name }) => name === focusLock(client, chat))) return;

  // Browsers refuse sound until the user has clicked in the page.
  new Audio(`${settings.get("sounds_path")}msg_received.mp3`).play().catch(() => {});
  if (window.Notification?.permission !== "granted") return;

  await identifyAuthor(client, message);
  const title = isRoom(chat) ? `${message.getDisplayName()} in ${chat.getDisplayName()}` : nameOf(client, chat.get("jid"));
  const body = message.getMessageText()?.slice(0, 300);
  try {
    // With the tag, several tabs show one notification.
    const notification = new Notification(title, { body, tag: message.id, icon: settings.get("notification_icon") });
    message.once("change:retracted", () => notification.close());
    notification.onclick = () => {
      window.focus();
      chat.maybeShow(true);
      notification.close();
    };
  } catch (error) {
    // Android allows notifications only from a service worker.
    console.warn(error);
  }
}
