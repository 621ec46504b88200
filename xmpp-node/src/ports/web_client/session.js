// Resumes a session after a reload or a lost connection, and ends it in all tabs at a logout.

import { forget } from "./login.js";
import { wrap } from "./page.js";
import { eraseMessages, eraseSession } from "./storage.js";
import { dialog, field, form, h, notice } from "./ui.js";

// Seconds of silence before a ping. A node that does not answer within 10 s more counts as lost.
export const options = { ping_interval: 20 };

// How long each step of a logout waits for the server, in milliseconds.
const PATIENCE = 4000;

const ENDED = "session-ended";

const tabs = new BroadcastChannel("logout");
let isEnding = false;

/** @param {Client} client */
export function install(client) {
  const { api } = client;
  keepResumable(client);
  showReconnection(client);
  showEndedLogin(client);

  // A reload replaces the clean-up of Converse.js, after which open views throw errors, and a second login leaves rooms blank.
  api.listen.once("connected", () => {
    wrap(api.connection.get(), "finishDisconnection", () => (isEnding ? api.trigger("disconnected") : restart(client)));
  });

  // The list at the side never closes here. After a refused login, the attempt would throw for lack of a connection.
  wrap(api.elements.registry["converse-controlbox"].prototype, "close", () => {});

  wrap(api.elements.registry["converse-profile-modal"].prototype, "logOut", function () {
    this.close();
    confirmLogout(client);
  });
  tabs.addEventListener("message", ({ data }) => {
    if (data.user === client.session.get("bare_jid")) logOut(client, data.keepsMessages);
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

/** @param {Client} client */
function confirmLogout(client) {
  const keep = h("input", { type: "checkbox" });
  const hint = client.state.omemo_store ? "Otherwise, encrypted messages cannot be read here again." : "Not on a shared computer.";

  function submit() {
    tabs.postMessage({ user: client.session.get("bare_jid"), keepsMessages: keep.checked });
    return logOut(client, keep.checked);
  }

  const question = h("p", {}, "Do you want to log out in all tabs of this browser?");
  const choice = client.state.config.get("trusted") && field("Keep my messages in this browser", keep, hint);
  dialog("Log out", form("Log out", submit, question, choice));
}

/**
 * @param {Client} client
 * @param {boolean} keepsMessages
 */
async function logOut(client, keepsMessages) {
  if (isEnding) return;
  isEnding = true;

  // Nothing local waits for the server, which may be unreachable.
  const erased = Promise.allSettled([eraseSession(client), keepsMessages || eraseMessages(client)]);
  await attempt(forget(client));
  await attempt(client.api.user.logout());

  await erased;
  location.reload();
}

/** @param {Client} client */
async function restart(client) {
  isEnding = true;
  await attempt(eraseSession(client));

  sessionStorage.setItem(ENDED, "true");
  location.reload();
}

/** @param {Client} client */
function showEndedLogin({ state }) {
  if (!sessionStorage.getItem(ENDED)) return;

  sessionStorage.removeItem(ENDED);
  state.connfeedback.set({
    connection_status: converse.env.Strophe.Status.AUTHFAIL,
    message: "Your login has ended. Please log in again.",
  });
}

/** @param {Promise<unknown>} step which must not hold up the next one by failing or hanging */
function attempt(step) {
  return Promise.race([step.catch(reportError), new Promise((done) => setTimeout(done, PATIENCE))]);
}
