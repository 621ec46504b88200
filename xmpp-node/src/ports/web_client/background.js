// Keeps a login with many rooms fast. Converse.js would join all at once, and load their history and members before anybody looks.

import { pause, wrap } from "./page.js";

export const options = { archived_messages_page_size: 25 };

// In milliseconds: the pause before a join, and the time after which a silent room or a busy page no longer holds up the next.
const PAUSE = 100;
const PATIENCE = 1000;

/** @param {Client} client */
export function install(client) {
  joinInTurn(client);
  loadWhenShown(client);

  // A reload can come before many bookmarks are stored. Converse.js would trust its store, and show no rooms.
  wrap(client.exports.Bookmarks.prototype, "fetchBookmarks", function (original) {
    client.state.session.unset(this.fetched_flag);
    return original();
  });

  // Each icon would look up its colour, and so make the browser compute the styles of the page again.
  wrap(client.api.elements.registry["converse-icon"].prototype, "getStyles", function () {
    const color = this.color.replace(/^(var\(--[\w-]+)\)/, "$1, var(--secondary-color))");
    return [this.size && `width: ${this.size}; height: ${this.size}`, color && `fill: ${color}`, this.css].join(";");
  });
}

/** @param {Client} client */
function joinInTurn({ api, exports, state }) {
  const { CONNECTING } = converse.ROOMSTATUS;
  /** @type {Map<Model, () => Promise<void>>} */
  const waiting = new Map();
  let queue = Promise.resolve();

  /** @param {Model} room */
  async function start(room) {
    const join = waiting.get(room);
    waiting.delete(room);
    if (room.collection && api.connection.connected() && room.session.get("connection_status") === CONNECTING) await join?.();
  }

  wrap(exports.MUC.prototype, "join", async function (original, ...values) {
    if (this.isEntered() || !this.get("hidden")) return original(...values);

    this.session.save({ connection_status: CONNECTING });
    if (!this.get("name")) this.set({ name: state.bookmarks?.get(this.get("jid"))?.get("name") });

    waiting.set(this, () => original(...values));
    this.once("change:hidden", () => start(this));
    queue = queue.then(quiet).then(() => Promise.race([start(this).catch(reportError), pause(PATIENCE)]));
  });
}

async function quiet() {
  // In a background tab, nobody waits, and a timer can take a minute.
  if (document.hidden) return;

  await pause(PAUSE);
  if ("requestIdleCallback" in window) await new Promise((done) => requestIdleCallback(done, { timeout: PATIENCE }));
}

/** @param {Client} client */
function loadWhenShown({ exports }) {
  const { prototype } = exports.MUC;

  wrap(prototype, "onRoomEntered", function (original) {
    this.disable_mam = this.get("hidden");
    this.session.save({ is_deferred: this.disable_mam });
    return original();
  });

  wrap(exports.MUCOccupants.prototype, "fetchMembers", async function (original) {
    if (!this.chatroom.session.get("is_deferred")) await original();
  });

  wrap(prototype, "registerNickname", async function (original) {
    if (!this.session.get("is_deferred")) return original();
  });

  wrap(prototype, "onHiddenChange", async function (original) {
    await original();
    if (!this.get("hidden") && this.isEntered() && this.session.get("is_deferred")) await this.onRoomEntered();
  });

  // Converse.js asks only for what follows its newest message, but a room in the background has a gap before that.
  wrap(prototype, "getMostRecentMessage", () => undefined);
}
