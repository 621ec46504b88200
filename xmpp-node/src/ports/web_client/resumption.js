// Resumes a session after a reload or a lost connection.

import { hasWorked } from "./login.js";
import { wrap } from "./page.js";
import { notice } from "./ui.js";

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
  showReconnection(client);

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

  wrap(connection, "connect", (connect, ...values) => {
    clearTimeout(timer);
    if (hasWorked(connection)) timer = setTimeout(() => connection._doDisconnect(), LOGIN_TIMEOUT);
    return connect(...values);
  });

  // After a failed first attempt, Converse.js would skip its set-up.
  wrap(connection, "onConnected", (onConnected) => {
    const isAgain = hasConnected;
    hasConnected = true;
    clearTimeout(timer);
    return onConnected(isAgain);
  });

  // It would give up if a node fails during a login. After its clean-up, views throw errors and rooms stay blank, so we reload instead.
  wrap(connection, "onDisconnected", (onDisconnected) => {
    clearTimeout(timer);
    if (isEnding()) return api.trigger("disconnected");
    return hasWorked(connection) ? api.connection.reconnect() : onDisconnected();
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

  wrap(connection, "_dataRecv", (receive, ...values) => (held ? held.push(() => receive(...values)) : receive(...values)));
  api.listen.on("rosterContactsFetched", () => setTimeout(release));

  wrap(connection, "onConnected", (onConnected, isAgain) => {
    if (connection.restored) {
      held = [];
      // Contacts that are not stored come from the server.
      setTimeout(release, 2000);
    }
    return onConnected(isAgain);
  });

  // The server repeats what was not confirmed.
  api.listen.on("will-reconnect", () => {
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

  // After a reload, a room takes keys before it can complete mentions.
  wrap(api.elements.registry["converse-muc-message-form"].prototype, "shouldAutoComplete", function (should) {
    return this.auto_complete && should();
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
 * On a phone, an open chat hides the only other sign of a lost connection.
 * @param {Client} client
 */
function showReconnection({ api, state }) {
  state.connfeedback.on("change:connection_status", () => {
    if (state.connfeedback.get("connection_status") === converse.env.Strophe.Status.RECONNECTING) notice("Reconnecting…");
  });
  for (const event of ["connected", "reconnected", "disconnected"]) {
    api.listen.on(event, () => notice(""));
  }
}
