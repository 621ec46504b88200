// Keeps the login without the password: Converse.js stores a SCRAM key, and in a domain with a directory we store a token.

import { wrap } from "./internals.js";
import * as openid from "./openid.js";
import { settings } from "./page.js";
import * as tokens from "./tokens.js";
import { field, form, h } from "./ui.js";

const TOKEN = "login-token";
// The token or the key of a user who does not stay logged in. It lasts as long as the tab.
const OF_TAB = "login-of-tab";
const EXPIRED = "login-expired";
// A tab holds this lock while it changes the password, which ends the sessions of the others.
const CHANGING = "password-change";

/** @typedef {tokens.Token & {isSingleSignOn?: boolean}} Login */

/**
 * The token of this tab.
 * @type {Login | null}
 */
let token = ofTab() ? ofTab().token : stored();

/**
 * The outcome of single sign-on, until Converse.js has started.
 * @type {{trusted?: boolean, error?: unknown}}
 */
let arrival = {};

let isAccepted = false;

/** The first credentials for Converse.js. */
export async function prepare() {
  await continueSingleSignOn().catch((error) => {
    arrival = { error };
  });

  // The form of an invitation leaves the password in this tab, and the node redirects to the address.
  const password = sessionStorage.getItem("invitation-password");
  sessionStorage.removeItem("invitation-password");
  const jid = new URLSearchParams(location.hash.slice(1)).get("user");
  if (jid) history.replaceState(null, "", location.pathname);

  if (jid && password) return { jid, password };
  if (ofTab()) arrival.trusted ??= false;
  return token ? { jid: token.jid, password: tokens.asPassword(token) } : { jid: ofTab()?.jid };
}

/** @param {Client} client */
export function install(client) {
  const { api, state } = client;
  api.listen.on("connectionInitialized", () => watch(client, api.connection.get()));

  api.listen.on("login", async (/** @type {unknown} */ _, /** @type {Model} */ attempt) => {
    const { trusted, error } = arrival;
    arrival = {};
    if (trusted !== undefined) state.config.save({ trusted });
    if (error) report(client, error);

    try {
      await replacePassword(client, attempt.jid);
      return attempt;
    } catch (refusal) {
      // Converse.js would send the password again, which counts twice towards a lockout.
      report(client, refusal);
      return { ...attempt, success: true };
    }
  });

  api.listen.on("beforeAttemptNonPreboundSession", (/** @type {unknown} */ _, /** @type {Model} */ attempt) => {
    const { jid, key } = ofTab() ?? {};
    return key && !attempt.credentials ? { ...attempt, credentials: { jid, password: key } } : attempt;
  });

  api.listen.on("connected", () => {
    // With the password, Converse.js would store a key at each attempt, also over the newer one of another tab.
    const connection = api.connection.get();
    if (connection.scram_keys) {
      connection.pass = connection.scram_keys;
      connection.connect_callback = connection.onConnectStatusChanged;
      api.settings.set("password", "");
    }

    isAccepted = true;
    keepForTab(client);
    const isOfDirectory = settings.login.passwords === false && state.session.get("domain") === settings.domain;
    document.body.classList.toggle("of-directory", isOfDirectory || token?.isSingleSignOn === true);
  });

  // After a change of the password, Converse.js would go on with the old one.
  wrap("api.sendIQ", (send, request, ...rest) => {
    const password = (request.tree?.() ?? request).querySelector?.(":scope > query > username + password")?.textContent;
    if (!password) return send(request, ...rest);

    return navigator.locks.request(CHANGING, async () => {
      const answer = await send(request, ...rest);
      if (answer?.getAttribute("type") === "result") await renew(client, password).catch(console.warn);
      return answer;
    });
  });
}

/**
 * Whether the server has accepted the credentials before, unlike a password that was just typed.
 * @param {Model} connection
 */
export function hasWorked(connection) {
  return Boolean(isAccepted || token || connection.pass?.ck);
}

/**
 * Ends the credentials of this browser.
 * @param {Client} client
 */
export async function forget(client) {
  if (token?.isSingleSignOn) openid.distrustSession();

  // Another tab may have stored a newer token.
  const newest = stored();
  const own = [token, newest?.secret !== token?.secret && newest].filter(Boolean);
  localStorage.removeItem(TOKEN);

  await Promise.allSettled([discard(client, true), ...own.map(tokens.revoke)]);
}

/** The part of the login page that leads to the issuer, if the domain has one. */
export function singleSignOn() {
  const { kind, openid: issuer, passwords } = settings.login;
  if (kind !== "openid") return null;
  if (!issuer) return h("p", { class: "error" }, "Single sign-on is not available. Reload the page, or tell your administrator.");

  const stay = field("Stay logged in", h("input", { type: "checkbox", name: "stay", checked: true }));
  const button = form("Log in with single sign-on", (data) => openid.begin({ trusted: data.has("stay") }), stay);
  return h("div", { class: passwords ? "sign-on" : "sign-on only" }, button);
}

async function continueSingleSignOn() {
  const expired = sessionStorage.getItem(EXPIRED);
  sessionStorage.removeItem(EXPIRED);

  const answer = await openid.finish();
  if (answer) {
    const issued = await tokens.forBearer(settings.domain, answer.bearer).catch((error) => {
      openid.offerAnotherAccount();
      throw error;
    });
    if (!issued) throw new Error("The chat server cannot record this device. Tell your administrator.");
    keep({ ...issued, isSingleSignOn: true }, answer.trusted);
    arrival = { trusted: answer.trusted };
  } else if (expired && !token && settings.login.openid) {
    await openid.begin({ trusted: true });
  }
}

/**
 * Exchanges a password that was just typed for a token, if the domain has a directory.
 * @param {Client} client
 * @param {string} [jid]
 */
async function replacePassword({ api, state }, jid) {
  const password = api.settings.get("password");
  if (!jid || !password || (token && password === tokens.asPassword(token)) || api.connection.get().reconnecting) return;

  const hasKey = settings.login.kind === "password" && converse.env.Strophe.getDomainFromJid(jid) === settings.domain;
  if (!api.connection.connected()) state.connfeedback.set({ connection_status: converse.env.Strophe.Status.CONNECTING, message: "" });
  keep(hasKey || !settings.login.tokens ? null : await tokens.forPassword(jid, password), state.config.get("trusted"));
  if (token) api.settings.set("password", tokens.asPassword(token));
}

/**
 * @param {Client} client
 * @param {Model} connection
 */
function watch(client, connection) {
  const { Status } = converse.env.Strophe;
  // Strophe would prefer it to PLAIN, also for a password.
  delete connection.mechanisms.OAUTHBEARER;

  // If the domain has got a directory, Strophe would send a stored key as the password "[object Object]".
  wrap("connection.authenticate", (authenticate, /** @type {Model[]} */ offered) => {
    const isUsable = !connection.pass?.ck || offered.some((it) => it.mechname === `SCRAM-${connection.pass.name}`);
    return isUsable ? authenticate(offered) : connection._changeConnectStatus(Status.AUTHFAIL);
  });

  wrap("connection._changeConnectStatus", (change, status, condition, element) => {
    const isRefused = status === Status.AUTHFAIL || condition === "host-unknown";
    if (!isRefused || !hasWorked(connection)) return change(status, condition, element);

    return isFinal(element).then(async (hasEnded) => {
      if (hasEnded) client.api.trigger("loginEnded", await navigator.locks.request(CHANGING, () => end(client)));
      else if (connection.connected) connection._doDisconnect();
    });
  });
}

/**
 * A node that waits for a restore refuses everybody, but does not serve the page either.
 * @param {Element} [failure]
 */
async function isFinal(failure) {
  if (failure && !failure.querySelector("not-authorized, account-disabled, credentials-expired")) return false;

  const page = await fetch(location.pathname, { method: "HEAD", cache: "no-store" }).catch(() => null);
  return page?.ok && page.headers.get("content-type")?.startsWith("text/html");
}

/**
 * Deletes refused credentials. They count as revoked unless they have expired, or another tab has replaced them.
 * @param {Client} client
 */
async function end(client) {
  // The margin is for clocks that differ.
  const hasExpired = token && token.expires < Date.now() + 300_000;
  const isSingleSignOn = token?.isSingleSignOn;
  await discard(client);

  const isReplaced = stored()?.jid === client.session.get("bare_jid") || client.state.login_info;
  if (isSingleSignOn && !isReplaced) {
    // A revoked browser must not return by itself.
    if (hasExpired && client.state.config.get("trusted")) sessionStorage.setItem(EXPIRED, "true");
    else openid.distrustSession();
  }
  return { isRevoked: !hasExpired && !isReplaced };
}

/**
 * Gets the token or the key for a new password.
 * @param {Client} client
 * @param {string} password
 */
async function renew(client, password) {
  const { api, state } = client;
  const connection = api.connection.get();
  const jid = state.session.get("bare_jid");
  api.settings.set("password", password);
  await replacePassword(client, jid);
  if (token) return keepForTab(client);
  api.settings.set("password", "");

  // The key depends on the new salt, which only a login reveals.
  const { Connection, Status } = converse.env.Strophe;
  const other = new Connection(connection.service, { explicitResourceBinding: true });
  const ends = [Status.BINDREQUIRED, Status.AUTHFAIL, Status.CONNFAIL, Status.DISCONNECTED];
  await new Promise((done) => other.connect(jid, password, (/** @type {number} */ status) => ends.includes(status) && done(status)));

  connection.scram_keys = other.scram_keys;
  connection.pass = other.scram_keys ?? password;
  other.authenticated = false;
  other.disconnect();
  if (!state.config.get("trusted")) return keepForTab(client);
  await new Promise((done) => state.login_info.save({ scram_keys: connection.scram_keys }, { success: done, error: done }));
}

/**
 * Deletes the credentials of this tab. Only a logout also deletes newer ones that another tab has stored.
 * @param {Client} client
 */
async function discard({ api, state }, isLogout = false) {
  if (stored()?.secret === token?.secret) localStorage.removeItem(TOKEN);
  sessionStorage.removeItem(OF_TAB);
  token = null;
  api.settings.set("password", "");

  const used = api.connection.get()?.pass;
  const saved = state.login_info;
  if (!saved) return;
  if (!isLogout) {
    await new Promise((done) => saved.fetch({ success: done, error: done }));
    if (used?.ck && saved.has("scram_keys") && used.ck !== saved.get("scram_keys").ck) return;
  }
  await new Promise((done) => saved.destroy({ success: done, error: done }));
  delete state.login_info;
}

/**
 * @param {Login | null} issued
 * @param {boolean} trusted
 */
function keep(issued, trusted) {
  token = issued;
  sessionStorage.removeItem(OF_TAB);
  if (issued && trusted) localStorage.setItem(TOKEN, JSON.stringify(issued));
  else localStorage.removeItem(TOKEN);
}

/** @param {Client} client */
function keepForTab({ api, state }) {
  if (state.config.get("trusted")) return;
  sessionStorage.setItem(OF_TAB, JSON.stringify({ jid: state.session.get("bare_jid"), token, key: api.connection.get().scram_keys }));
}

function ofTab() {
  return JSON.parse(sessionStorage.getItem(OF_TAB) ?? "null");
}

function stored() {
  return JSON.parse(localStorage.getItem(TOKEN) ?? "null");
}

/**
 * Shows an error above the login form.
 * @param {Client} client
 * @param {unknown} error
 */
function report({ state }, error) {
  const message = error instanceof Error ? error.message : String(error);
  state.connfeedback.set({ connection_status: converse.env.Strophe.Status.AUTHFAIL, message });
}
