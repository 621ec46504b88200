// The authorization code flow of OpenID Connect, with PKCE (RFC 7636). The node verifies the ID token.

import { settings } from "./page.js";

const PENDING = "openid-request";
const MUST_ASK = "openid-must-ask";
const RETURN_TO = location.origin + location.pathname;

/** Makes the issuer ask who logs in next, although it still has a session in this browser. */
export function distrustSession() {
  localStorage.setItem(MUST_ASK, "true");
}

/**
 * Leaves the page for the issuer.
 * @param {{trusted: boolean}} choices
 */
export async function begin({ trusted }) {
  const { client, authorization, scope } = settings.login.openid;
  const [state, nonce, verifier] = Array.from({ length: 3 }, () => base64url(crypto.getRandomValues(new Uint8Array(32))));
  const digest = await crypto.subtle.digest("SHA-256", new TextEncoder().encode(verifier));
  sessionStorage.setItem(PENDING, JSON.stringify({ state, nonce, verifier, trusted, hash: location.hash }));

  const url = new URL(authorization);
  const challenge = { code_challenge: base64url(new Uint8Array(digest)), code_challenge_method: "S256" };
  const query = { response_type: "code", client_id: client, redirect_uri: RETURN_TO, scope, state, nonce, ...challenge };
  for (const [name, value] of Object.entries(query)) url.searchParams.set(name, value);
  if (localStorage.getItem(MUST_ASK)) url.searchParams.set("prompt", "login");
  location.assign(url);
}

/**
 * The ID token, if the issuer has just sent the browser back. An error has a message for the user.
 * @returns {Promise<{bearer: string, trusted: boolean} | null>}
 */
export async function finish() {
  const answer = new URLSearchParams(location.search);
  if (!answer.has("state")) return null;

  const asked = JSON.parse(sessionStorage.getItem(PENDING) ?? "{}");
  sessionStorage.removeItem(PENDING);
  history.replaceState(null, "", RETURN_TO + (asked.hash ?? ""));
  // Otherwise a link could log its reader in as the link's author.
  if (answer.get("state") !== asked.state) throw failure("this tab has not started it");

  const code = answer.get("code");
  if (!code) throw failure(answer.get("error_description") ?? answer.get("error"));

  const bearer = await redeem(code, asked.verifier);
  const claims = JSON.parse(atob(bearer.split(".")[1].replaceAll("-", "+").replaceAll("_", "/")));
  if (claims.nonce !== asked.nonce) throw failure("the token belongs to another login");

  localStorage.removeItem(MUST_ASK);
  return { bearer, trusted: asked.trusted };
}

/**
 * @param {string} code
 * @param {string} code_verifier
 * @returns {Promise<string>}
 */
async function redeem(code, code_verifier) {
  if (!settings.login.openid) throw failure("the chat server cannot reach the provider");

  const { client, token } = settings.login.openid;
  const body = new URLSearchParams({ grant_type: "authorization_code", client_id: client, redirect_uri: RETURN_TO, code, code_verifier });
  const answer = await fetch(token, { method: "POST", body, credentials: "omit", signal: AbortSignal.timeout(30_000) })
    .then((response) => response.json())
    .catch(() => ({ error: `the provider cannot be reached, or does not allow requests from ${location.origin}` }));

  if (!answer.id_token) throw failure(answer.error_description ?? answer.error);
  return answer.id_token;
}

/** @param {string | null} reason */
function failure(reason) {
  return new Error(`Single sign-on has failed: ${reason ?? "the provider has sent no token"}.`);
}

/** @param {Uint8Array} bytes */
function base64url(bytes) {
  const text = btoa(String.fromCharCode(...bytes));
  return text.replaceAll("+", "-").replaceAll("/", "_").replaceAll("=", "");
}
