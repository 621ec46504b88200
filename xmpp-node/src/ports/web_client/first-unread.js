// Marks where the unread messages of a chat begin, and offers a jump there.

import { gapsOf, isLoaded } from "./archive.js";
import { scrollToMessage } from "./history.js";
import { partsOf } from "./timeline.js";
import { besideMessages, h, warn } from "./ui.js";

/** @type {WeakMap<Model, {count: number, last: string}>} what was unread when the user came to a chat */
const unread = new WeakMap();

/** @param {Client} client */
export function install(client) {
  const { api, state } = client;
  const button = h("button", { type: "button", onclick: jump }, "↑ Jump to the first unread message");
  const bar = h("div", { class: "own jump", hidden: true }, button);
  /** @type {Model} */
  let shown;

  const sight = new IntersectionObserver((seen) => {
    if (seen.some((it) => it.isIntersecting)) dismiss(shown);
    else bar.hidden = !unread.has(shown);
  });

  /** @param {Model} chat */
  function dismiss(chat) {
    unread.delete(chat);
    draw();
  }

  function draw() {
    sight.disconnect();
    const first = shown && firstUnread(client, shown);
    if (!first) {
      bar.hidden = !(unread.has(shown) && isLoaded(shown) && gapsOf(shown).length > 0);
      return;
    }

    shown.set({ first_unread_id: first.id });
    requestAnimationFrame(() => {
      const line = document.querySelector("converse-chat-message > .separator");
      if (line) sight.observe(line);
      else bar.hidden = !unread.has(shown);
    });
  }

  async function jump() {
    const chat = shown;
    const find = () => chat.messages.get(chat.get("first_unread_id"));
    if (!(await scrollToMessage(chat, find))) warn(client, "The first unread message is too far back. Scroll up to load more.");
    dismiss(chat);
  }

  api.listen.on("cluster:read", ({ chat, count, last }) => {
    unread.set(chat, { count, last });
    chat.set({ first_unread_id: null });
    draw();
  });
  api.listen.on("cluster:loaded", draw);

  api.listen.on("chatBoxesInitialized", () => {
    state.chatboxes.on("change:hidden", (/** @type {Model} */ chat) => {
      if (!chat.get("hidden")) return;

      chat.set({ first_unread_id: null });
      dismiss(chat);
    });
  });
  besideMessages((messages, chat) => {
    shown = chat;
    messages?.before(bar);
    draw();
  });
}

/**
 * @param {Client} client
 * @param {Model} chat
 * @returns {Model | undefined} nothing until all unread messages are loaded
 */
function firstUnread(client, chat) {
  const { count, last } = unread.get(chat) ?? {};
  if (!count || !isLoaded(chat)) return undefined;

  /** @type {Model[]} */
  const all = chat.messages.models;
  const end = all.findLastIndex((it) => partsOf(client, it).some(({ archiveId }) => archiveId === last));
  const gap = all.findLastIndex((it) => it.fetchMissingMessages);
  const said = all.slice(gap + 1, end + 1).filter((it) => it.get("sender") === "them" && it.get("body"));
  return said.at(-count) ?? (gap < 0 ? said[0] : undefined);
}
