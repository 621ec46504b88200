// Keeps what the user is writing, and the focus, across a reload and a new session.

import { chatOfField } from "./composer.js";
import { Notes } from "./notes.js";
import { pick, REPLY } from "./versions.js";
import { isChat } from "./xmpp.js";

const DRAFT = ["draft", "correcting", ...REPLY];

/** @param {Client} client */
export function install(client) {
  const notes = new Notes(client, "draft");

  /** @param {Model} chat */
  function save(chat) {
    notes.set(chat.get("jid"), chat.get("draft") ? pick(chat.attributes, DRAFT) : null);
  }

  document.addEventListener("input", (/** @type {Model} */ event) => {
    const chat = chatOfField(event);
    if (!isChat(chat)) return;

    // An event would draw the chat and the list of rooms at each key.
    chat.set({ draft: event.target.value }, { silent: true });
    save(chat);
  });

  // What Converse.js has stored can be outdated, and would then turn the next message into a correction or a reply.
  client.api.listen.on("afterMessagesFetched", (chat) => {
    if (!isChat(chat)) return;

    const draft = notes.get(chat.get("jid")) ?? (chat.get("has_notes") ? {} : pick(chat.attributes, ["draft"]));
    for (const message of chat.messages.where({ correcting: true })) message.save({ correcting: false });
    chat.messages.get(draft.correcting)?.set({ correcting: true });
    chat.set({ draft: "", correcting: null, reply_to_id: null, reply_to: null, ...draft, has_notes: true });

    save(chat);
    chat.on(DRAFT.map((name) => `change:${name}`).join(" "), () => save(chat));
  });
}
