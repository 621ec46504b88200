// Keeps the contact list equal to that of the server when the user edits it.

import { wrap } from "./internals.js";
import { condition } from "./xmpp.js";

/** @param {Client} client */
export function install({ api, state }) {
  /** @param {unknown} error */
  function explain(error) {
    const reason = condition(error);
    const body = reason === "not-allowed" ? "Colleagues stay in your contact list." : `The contact could not be changed (${reason}).`;
    api.toast.show("contact", { type: "warning", body });
  }

  // Converse.js would forget a colleague for good, although the server refuses the removal.
  wrap("RosterContact.remove", function (original, ...values) {
    return this.isUnsaved() || this.get("requesting") ? original(...values) : this.sendRosterRemoveStanza().catch(explain);
  });

  // Blocking also removes the contact, and would throw if there is none.
  wrap("api.contacts.remove", (original, jid, ...rest) => state.roster.get(jid) && original(jid, ...rest));

  // For a contact without groups, Converse.js sends an empty one, which RFC 6121 forbids.
  wrap("RosterContact.update", function (original, changes) {
    const { nickname, groups } = this.attributes;
    return original({ ...changes, groups: [...new Set(changes.groups)].filter(Boolean) }).catch((/** @type {unknown} */ error) => {
      this.save({ nickname, groups });
      explain(error);
    });
  });
}
