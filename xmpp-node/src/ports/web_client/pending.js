// Shows the entries of the outbox below the messages of their chat.

import { entries, remove, retry } from "./outbox.js";
import { barButton, besideMessages, dialog, h } from "./ui.js";

/** @typedef {import("./outbox.js").Entry} Entry */

/** @param {Client} client */
export function install(client) {
  const { api, state } = client;
  const inChat = h("ul", { class: "own outbox", "aria-label": "Unconfirmed messages", "aria-live": "polite", tabindex: 0 });
  const inDialog = h("ul", { class: "outbox" });
  const button = barButton("", () => dialog("Not sent yet", inDialog));
  /** @type {string | undefined} */
  let shown;

  function draw() {
    const all = entries();
    inChat.replaceChildren(...all.filter(({ jid }) => jid === shown).map((it) => row(it)));

    // The user may never open that chat again, or be unable to enter the room.
    const others = all.filter(({ jid }) => jid !== shown);
    button.textContent = `${others.length} unsent`;
    button.hidden = others.length === 0;
    inDialog.replaceChildren(...others.map((it) => row(it, state.chatboxes?.get(it.jid)?.getDisplayName() ?? it.jid)));
    if (others.length === 0) inDialog.closest("dialog")?.close();
  }

  button.hidden = true;
  for (const event of ["cluster:outbox", "chatBoxesFetched"]) api.listen.on(event, draw);
  besideMessages((messages, chat) => {
    shown = chat?.get("jid");
    messages?.after(inChat);
    draw();
  });
}

/**
 * @param {Entry} entry
 * @param {string} [title] of its chat
 */
function row(entry, title) {
  const button = (/** @type {string} */ label, /** @type {() => unknown} */ onclick) => h("button", { type: "button", onclick }, label);
  const status = entry.failure ? h("span", { class: "error" }, `Not sent. ${entry.failure}`) : h("span", { class: "hint" }, "Sending…");

  // In the open chat, a pending entry is on its way. Elsewhere, it may wait for a room that is gone.
  const isResting = entry.failure || title;
  return h(
    "li",
    { class: entry.failure && "failed" },
    h("span", { class: "said" }, title && h("b", {}, `${title}: `), summary(entry).slice(0, 500)),
    status,
    entry.failure && button("Send again", () => retry(entry)),
    isResting && button("Copy", () => navigator.clipboard.writeText(entry.text)),
    isResting && button("Discard", () => remove(entry)),
  );
}

/** @param {Entry} entry */
function summary({ kind, text, details }) {
  return {
    text,
    location: "Your location",
    private: `Private message: ${text}`,
    correction: `Correction: ${text}`,
    reaction: `${details?.emojis?.join("") || "No reaction"} to “${text}”`,
    retraction: `Retraction of “${text}”`,
    moderation: `Retraction of “${text}”`,
  }[kind];
}
