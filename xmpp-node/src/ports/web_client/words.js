// Makes the English texts of Converse.js use the words of our dialogs and of the manual.

import { wrap } from "./internals.js";

const LABELS = new Map([
  [
    "%1$s doesn't appear to have a client that supports OMEMO. Encrypted chat will no longer be possible in this grouchat.",
    "A member has no keys yet, and cannot read encrypted messages.",
  ],
  ["Add groupchat", "Create a room"],
  // This number includes the members who are absent.
  ["Online users", "Participants"],
  ["Query server", "Join a room"],
  ["This is a trusted device", "Stay logged in"],
  ["XMPP Address", "Chat address"],
]);

/** Must run before Converse.js starts, which translates some texts only once. */
export function reword() {
  const { i18n } = converse.env;

  wrap("env.i18n.translate", (translate, text, ...values) => {
    // A changed text would not find its translation.
    if (i18n.getLocale() !== "en" || typeof text !== "string") return translate(text, ...values);
    return translate(LABELS.get(text) ?? text.replaceAll("groupchat", "room").replaceAll("Groupchat", "Room"), ...values);
  });
}
