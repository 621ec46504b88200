// Ends a session: in all tabs at a logout, and when the server refuses the login.

import { wrap } from "./internals.js";
import { forget } from "./login.js";
import { eraseNotes } from "./notes.js";
import { entries, eraseSuspended, suspend } from "./outbox.js";
import { stayConnected } from "./resumption.js";
import { eraseDrafts, eraseMessages, eraseSession } from "./storage.js";
import { dialog, field, form, h } from "./ui.js";

// How long each step of a logout waits for the server, in milliseconds.
const PATIENCE = 4000;

const ENDED = "session-ended";

const tabs = new BroadcastChannel("logout");
let isEnding = false;

/** @param {Client} client */
export function install(client) {
  const { api } = client;
  stayConnected(client, () => isEnding);
  showEndedLogin(client);

  api.listen.on("loginEnded", (/** @type {Model} */ { isRevoked }) => restart(client, isRevoked));

  // The list at the side never closes here. After a refused login, the attempt would throw for lack of a connection.
  wrap("converse-controlbox.close", () => {});

  wrap("converse-profile-modal.logOut", function () {
    this.close();
    confirmLogout(client);
  });
  tabs.addEventListener("message", ({ data }) => {
    if (data.user === client.session.get("bare_jid")) logOut(client, data.keepsMessages);
  });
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
  const loss = entries().length > 0 && h("p", { class: "error" }, "Some of your messages are not sent yet. Logging out discards them.");
  dialog("Log out", form("Log out", submit, question, loss, choice));
}

/**
 * @param {Client} client
 * @param {boolean} keepsMessages
 */
async function logOut(client, keepsMessages) {
  if (isEnding) return;
  isEnding = true;

  // Nothing local waits for the server, which may be unreachable.
  eraseNotes(client, ["outbox", "draft", "account"]);
  eraseSuspended();
  const erased = Promise.allSettled([eraseSession(client), keepsMessages ? eraseDrafts(client) : eraseMessages(client)]);
  await attempt(forget(client));
  await attempt(client.api.user.logout());

  await erased;
  location.reload();
}

/**
 * @param {Client} client
 * @param {boolean} isRevoked
 */
async function restart(client, isRevoked) {
  if (isEnding) return;
  isEnding = true;

  sessionStorage.setItem(ENDED, String(entries().length));
  suspend(isRevoked);
  if (isRevoked) eraseNotes(client, ["draft"]);

  // A lock-out looks like any other new password, which must not destroy the only readable copy of a message.
  await Promise.allSettled([eraseSession(client), isRevoked && eraseMessages(client, { keepsDecrypted: true })]);
  location.reload();
}

/** @param {Client} client */
function showEndedLogin({ state }) {
  const unsent = sessionStorage.getItem(ENDED);
  if (!unsent) return;

  const loss = Number(unsent) > 0 ? ` Messages that the server has not confirmed: ${unsent}.` : "";
  sessionStorage.removeItem(ENDED);
  state.connfeedback.set({
    connection_status: converse.env.Strophe.Status.AUTHFAIL,
    message: `Your login has ended. Please log in again.${loss}`,
  });
}

/** @param {Promise<unknown>} step which must not hold up the next one by failing or hanging */
function attempt(step) {
  return Promise.race([step.catch(reportError), new Promise((done) => setTimeout(done, PATIENCE))]);
}
