// The authorization code flow of OpenID Connect, with PKCE (RFC 7636). The node verifies the ID token and asks UserInfo.
// With a client secret, it also redeems the code. Its side is `auth::directory::oidc::sign_on`.

import { settings } from "./page.js";
import * as tokens from "./tokens.js";

const PENDING = "openid-request";
const MUST_ASK = "openid-must-ask";
const CHOOSER = "select_account";
const RETURN_TO = location.origin + location.pathname;
const MAX_TOKEN = 16_384;

/** @typedef {{trusted: boolean, droppedGroups?: boolean, droppedChooser?: boolean}} Choices */
/** @typedef {Choices & {state: string, nonce: string, verifier: string, hash: string, prompt: string | null}} Pending */

/** Makes the issuer ask who logs in next, although it still has a session in this browser. */
export function distrustSession() {
  localStorage.setItem(MUST_ASK, "true");
}

/** Lets the user choose another account next time. The issuer would otherwise return the refused one again. */
export function offerAnotherAccount() {
  localStorage.setItem(MUST_ASK, CHOOSER);
}

/**
 * The value of `prompt`. Not all issuers have an account chooser, and Google has nothing else.
 * @param {URL} authorization
 * @param {boolean} droppedChooser
 */
function promptFor(authorization, droppedChooser) {
  const mustAsk = localStorage.getItem(MUST_ASK);
  if (!mustAsk) return null;

  const prefersChooser = mustAsk === CHOOSER || authorization.hostname === "accounts.google.com";
  return prefersChooser && !droppedChooser ? CHOOSER : "login";
}

/**
 * Leaves the page for the issuer. Only this tab knows the request, so no other browser can finish it, but any member can.
 * @param {Choices} choices
 */
export async function begin({ trusted, droppedGroups = false, droppedChooser = false }) {
  const { client, authorization, scope: usual, fallbackScope } = settings.login.openid;
  const [state, verifier] = Array.from({ length: 2 }, () => base64url(crypto.getRandomValues(new Uint8Array(32))));
  const nonce = await sha256(`nonce ${verifier}`);
  const url = new URL(authorization);
  const prompt = promptFor(url, droppedChooser);
  const choices = { trusted, droppedGroups, droppedChooser };
  sessionStorage.setItem(PENDING, JSON.stringify({ state, nonce, verifier, prompt, ...choices, hash: location.hash }));

  const scope = droppedGroups ? fallbackScope : usual;
  const challenge = { code_challenge: await sha256(verifier), code_challenge_method: "S256" };
  const query = { response_type: "code", client_id: client, redirect_uri: RETURN_TO, scope, state, nonce, ...challenge };
  for (const [name, value] of Object.entries(query)) url.searchParams.set(name, value);
  if (prompt) url.searchParams.set("prompt", prompt);
  // An issuer that ignores the chooser must still ask.
  if (prompt === CHOOSER) url.searchParams.set("max_age", "0");
  location.assign(url);
}

/**
 * What to present to the node, if the issuer has just sent the browser back. An error has a message for the user.
 * @returns {Promise<{bearer: string, trusted: boolean} | null>}
 */
export async function finish() {
  const answer = new URLSearchParams(location.search);
  if (!answer.has("state")) return null;

  /** @type {Pending} */
  const asked = JSON.parse(sessionStorage.getItem(PENDING) ?? "{}");
  sessionStorage.removeItem(PENDING);
  history.replaceState(null, "", RETURN_TO + (asked.hash ?? ""));
  // Otherwise a link could log its reader in as the link's author.
  if (answer.get("state") !== asked.state) throw failure("this tab has not started it");

  const issuer = settings.login.openid;
  if (!issuer) throw failure("the chat server cannot reach the provider");

  const [code, error] = [answer.get("code"), answer.get("error")];
  if (error === "invalid_scope" && issuer.fallbackScope && !asked.droppedGroups) {
    await begin({ ...asked, droppedGroups: true });
    return null;
  }
  if (asked.prompt === CHOOSER && ["invalid_request", "account_selection_required"].includes(error ?? "")) {
    await begin({ ...asked, droppedChooser: true });
    return null;
  }
  if (!code) {
    if (error === "access_denied") offerAnotherAccount();
    report({ authorization_failed: error ?? "" }, asked);
    throw failure(answer.get("error_description") ?? error);
  }

  const forNode = { code: { code, verifier: asked.verifier, redirect_uri: RETURN_TO } };
  const bearer = issuer.token ? await redeem(code, asked) : message(forNode, asked);
  localStorage.removeItem(MUST_ASK);
  return { bearer, trusted: asked.trusted };
}

/**
 * Redeems the code of a public client. Entra ID accepts that only from a browser.
 * @param {string} code
 * @param {Pending} asked
 * @returns {Promise<string>}
 */
async function redeem(code, asked) {
  const { client, token, messages } = settings.login.openid;
  const grant = { grant_type: "authorization_code", code, code_verifier: asked.verifier };
  const body = new URLSearchParams({ ...grant, client_id: client, redirect_uri: RETURN_TO });
  const answer = await fetch(token, { method: "POST", body, credentials: "omit", signal: AbortSignal.timeout(30_000) })
    .then((response) => response.json())
    .catch(() => ({ error_description: `the provider cannot be reached, or does not allow requests from ${location.origin}` }));

  const { id_token, access_token } = answer;
  if (!id_token) {
    report({ redemption_failed: String(answer.error ?? "") }, asked);
    throw failure(answer.error_description ?? answer.error);
  }

  const claims = JSON.parse(atob(id_token.split(".")[1].replaceAll("-", "+").replaceAll("_", "/")));
  if (claims.nonce !== asked.nonce) throw failure("the token belongs to another login");

  const fits = access_token?.length <= MAX_TOKEN;
  return messages ? message({ tokens: { id_token, access_token: fits ? access_token : null } }, asked) : id_token;
}

/**
 * Lets the node's log and the doctor name a failure that only the browser has seen.
 * @param {object} outcome
 * @param {Pending} asked
 */
function report(outcome, asked) {
  // The node answers with a refusal.
  if (settings.login.openid.messages) tokens.forBearer(settings.domain, message(outcome, asked)).catch(() => null);
}

/**
 * @param {object} outcome
 * @param {Pending} asked
 */
function message(outcome, { droppedGroups }) {
  return `sign-on=${JSON.stringify({ outcome, dropped_groups: droppedGroups })}`;
}

/** @param {string | null} reason */
function failure(reason) {
  return new Error(`Single sign-on has failed: ${reason ?? "the provider has sent no token"}.`);
}

/** @param {string} text */
async function sha256(text) {
  return base64url(new Uint8Array(await crypto.subtle.digest("SHA-256", new TextEncoder().encode(text))));
}

/** @param {Uint8Array} bytes */
function base64url(bytes) {
  const text = btoa(String.fromCharCode(...bytes));
  return text.replaceAll("+", "-").replaceAll("/", "_").replaceAll("=", "");
}
