// Keeps a login with many rooms fast. Converse.js would join all at once, and load their history and members before anybody looks.

import { wrap } from "./internals.js";
import { entries } from "./outbox.js";
import { pause } from "./page.js";

export const options = { auto_register_muc_nickname: false };

// In milliseconds: the pause before a join, and the time after which a silent room or a busy page no longer holds up the next.
const PAUSE = 100;
const PATIENCE = 1000;

/** @param {Client} client */
export function install(client) {
  const { api, state } = client;
  joinInTurn(client);
  loadWhenShown(client);

  // A reload can come before many bookmarks are stored. Converse.js would trust its store, and show no rooms.
  api.listen.on("afterResourceBinding", () => state.session.unset(`converse.room-bookmarks.${state.session.get("bare_jid")}-fetched`));

  // Each icon would look up its colour, and so make the browser compute the styles of the page again.
  wrap("converse-icon.getStyles", function () {
    const color = this.color.replace(/^(var\(--[\w-]+)\)/, "$1, var(--secondary-color))");
    return [this.size && `width: ${this.size}; height: ${this.size}`, color && `fill: ${color}`, this.css].join(";");
  });
}

/** @param {Client} client */
function joinInTurn({ api, state }) {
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

  wrap("MUC.join", async function (original, ...values) {
    // What waits in the outbox has a deadline.
    if (this.isEntered() || !this.get("hidden") || entries(this.get("jid")).length > 0) return original(...values);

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
function loadWhenShown({ api, state }) {
  wrap("MUCOccupants.fetchMembers", async function (original, { isNeeded = false } = {}) {
    const isDeferred = this.chatroom.get("hidden") && !isNeeded;
    this.chatroom.session.save({ is_deferred: isDeferred });
    if (!isDeferred) await original();
  });

  /** @param {Model} room */
  async function reserveNickname(room) {
    if (room.get("hidden") || !room.isEntered?.()) return;

    // A refusal is harmless, as when the user has just been removed.
    if (await api.disco.supports(converse.env.Strophe.NS.MUC_REGISTER, room.get("jid"))) await room.registerNickname().catch(() => {});
  }

  api.listen.on("enteredNewRoom", reserveNickname);
  api.listen.on("chatBoxesInitialized", () => {
    state.chatboxes.on("change:nick", reserveNickname);
    state.chatboxes.on("change:hidden", (/** @type {Model} */ room) => {
      if (room.get("hidden") || !room.isEntered?.() || !room.session.get("is_deferred")) return;

      room.occupants.fetchMembers();
      reserveNickname(room);
    });
  });
}
