// Resumes a session after a reload or a lost connection.

import { wrap } from "./internals.js";
import { hasWorked } from "./login.js";

// How long a repeated login may take, in milliseconds. Converse.js would wait forever for a node that hangs.
const LOGIN_TIMEOUT = 20_000;

/**
 * @param {Client} client
 * @param {() => boolean} isEnding
 */
export function stayConnected(client, isEnding) {
  const { api } = client;
  keepResumable(client);
  keepPresenceTrue(client);
  keepChatsUsable(client);

  api.listen.on("connectionInitialized", () => {
    keepTrying(client, api.connection.get(), isEnding);
    delayBacklog(client, api.connection.get());
  });
}

/**
 * Only a logout or a refusal ends a login that has worked.
 * @param {Client} client
 * @param {Model} connection
 * @param {() => boolean} isEnding
 */
function keepTrying({ api }, connection, isEnding) {
  let hasConnected = false;
  let timer = 0;

  wrap("connection.connect", (connect, ...values) => {
    clearTimeout(timer);

    // After a reload, the connection gets the stored key only in this call.
    timer = setTimeout(() => hasWorked(connection) && connection._doDisconnect(), LOGIN_TIMEOUT);
    return connect(...values);
  });

  // The link can still break between the binding and the start of stream management.
  api.listen.on("cluster:online", () => {
    hasConnected = true;
    clearTimeout(timer);
  });

  // After a failed first attempt, Converse.js would skip its set-up.
  wrap("connection.onConnected", (onConnected) => {
    api.trigger("cluster:authenticated");
    return onConnected(hasConnected);
  });

  // It would give up if a node fails during a login. After its clean-up, views throw errors and rooms stay blank, so we reload instead.
  wrap("connection.onDisconnected", (onDisconnected) => {
    clearTimeout(timer);
    if (isEnding()) return api.trigger("disconnected");
    if (!hasWorked(connection)) return onDisconnected();

    api.trigger("cluster:offline");
    return api.connection.reconnect();
  });
}

/**
 * A resumed session delivers its backlog at once. Converse.js would confirm and drop what arrives before it has loaded the contacts.
 * @param {Client} client
 * @param {Model} connection
 */
function delayBacklog({ api }, connection) {
  /** @type {(() => void)[] | null} */
  let held = null;

  function release() {
    const all = held ?? [];
    held = null;
    for (const receive of all) receive();
  }

  wrap("connection._dataRecv", (receive, ...values) => (held ? held.push(() => receive(...values)) : receive(...values)));
  api.listen.on("rosterContactsFetched", () => setTimeout(release));

  api.listen.on("cluster:authenticated", () => {
    if (!connection.restored) return;

    held = [];
    // Contacts that are not stored come from the server.
    setTimeout(release, 2000);
  });

  // The server repeats what was not confirmed.
  api.listen.on("cluster:offline", () => {
    held = null;
  });
}

/** @param {Client} client */
function keepResumable(client) {
  const { api } = client;

  // Converse.js resumes only once, and would drop unconfirmed messages at the next loss.
  api.listen.on("afterResourceBinding", () => {
    client.session.save({ smacks_resumed: false, bound_jid: api.connection.get().jid });
  });

  // After a reload it invents a resource, although the resumed session keeps its own.
  api.listen.on("setUserJID", () => {
    const jid = client.session.get("bound_jid");
    if (!jid || !client.session.get("smacks_stream_id")) return;

    client.session.save({ jid, resource: converse.env.Strophe.getResourceFromJid(jid) });
    api.connection.get().jid = jid;
  });

  // It would take a new session for the one that it has resumed earlier, and stay invisible.
  api.listen.on("streamResumptionFailed", () => {
    Object.assign(api.connection.get(), { restored: false, send_initial_presence: true });
  });
}

/** @param {Client} client */
function keepPresenceTrue({ api, state }) {
  // Converse.js would detach the contacts from their stored presence in a new session, and forget their devices at a reload.
  api.listen.on("presencesInitialized", (/** @type {boolean} */ isAgain) => {
    state.presences.clearStore = () => {};

    for (const contact of state.presences.models) {
      if (!api.connection.get().restored) {
        contact.resources.clearStore();
        contact.save({ presence: "offline" });
      } else if (!isAgain) {
        contact.resources.fetch();
      }
    }
  });

  // Members who have left a room meanwhile would stay online. The room lists the others again.
  api.listen.on("streamResumptionFailed", () => {
    for (const chat of state.chatboxes.models) {
      for (const member of chat.occupants?.models ?? []) member.save({ presence: "offline" }, { silent: true });
    }
  });
}

/**
 * Converse.js would replace the rooms and the list of chats with spinners, so that nobody could read, write or log out during a break.
 * @param {Client} client
 */
function keepChatsUsable({ api, state }) {
  const { ENTERED } = converse.ROOMSTATUS;

  api.listen.on("beforeTearDown", () => {
    for (const { session } of state.chatboxes.where({ type: "chatroom" })) {
      if (session?.previous("connection_status") === ENTERED) session.set({ connection_status: ENTERED }, { silent: true });
    }
  });

  api.listen.on("will-reconnect", () => {
    const list = state.chatboxes.get("controlbox");
    if (list?.previous("connected")) list.set({ connected: true });
  });

  wrap("MUC.onReconnection", function (rejoin) {
    if (api.connection.get().restored && this.isEntered()) return this.registerHandlers();

    // The field is drawn anew after the join.
    this.hadFocus ||= !this.get("hidden") && document.activeElement?.matches(".chat-textarea");
    return rejoin();
  });

  api.listen.on("enteredNewRoom", (room) => {
    const isUnclaimed = document.activeElement === document.body;
    if (room.hadFocus && isUnclaimed) setTimeout(() => /** @type {Model} */ (document.querySelector(".chat-textarea"))?.focus());
    room.hadFocus = false;
  });
}
