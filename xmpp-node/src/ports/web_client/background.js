// Keeps a login with many rooms fast. Converse.js would load the history and the members of each room before anybody looks at it.

import { wrap } from "./page.js";

export const options = { archived_messages_page_size: 25 };

/** @param {Client} client */
export function install({ exports }) {
  const { prototype } = exports.MUC;

  wrap(prototype, "onRoomEntered", function (original) {
    this.disable_mam = this.get("hidden");
    this.session.save({ is_deferred: this.disable_mam });
    return original();
  });

  wrap(exports.MUCOccupants.prototype, "fetchMembers", async function (original) {
    if (!this.chatroom.session.get("is_deferred")) await original();
  });

  wrap(prototype, "onHiddenChange", async function (original) {
    await original();
    if (!this.get("hidden") && this.isEntered() && this.session.get("is_deferred")) await this.onRoomEntered();
  });

  // Converse.js asks only for what follows its newest message, but a room in the background has a gap before that.
  wrap(prototype, "getMostRecentMessage", () => undefined);
}
