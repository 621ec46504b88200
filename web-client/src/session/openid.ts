// The authorization code flow of OpenID Connect, with PKCE (RFC 7636). The node verifies the ID token and asks UserInfo.
// With a client secret, it also redeems the code. Its side is `auth::directory::oidc::sign_on`.

import { t } from "../locales";
import { type Bytes, base64, randomBytes, sha256 } from "./encoding";
import { Problem } from "./problems";
import { type Issuer, settings } from "./settings";
import * as tokens from "./tokens";

interface Choices {
  readonly stays: boolean;
  readonly droppedGroups?: boolean;
  readonly droppedChooser?: boolean;
}

interface Pending extends Choices {
  readonly state: string;
  readonly nonce: string;
  readonly verifier: string;
  readonly hash: string;
  readonly prompt?: string;
}

const PENDING = "openid-request";
const MUST_ASK = "openid-must-ask";
const CHOOSER = "select_account";
const RETURN_TO = location.origin + location.pathname;
const MAX_TOKEN_LENGTH = 16_384;

/** Makes the issuer ask who logs in next, although it still has a session in this browser. */
export function distrustSession(): void {
  localStorage.setItem(MUST_ASK, "true");
}

/** Lets the user choose another account next time. The issuer would otherwise return the refused one again. */
export function offerAnotherAccount(): void {
  localStorage.setItem(MUST_ASK, CHOOSER);
}

/** Leaves the page for the issuer. Only this tab knows the request, so no other browser can finish it, but any member can. */
export async function begin(issuer: Issuer, { stays, droppedGroups = false, droppedChooser = false }: Choices): Promise<void> {
  const state = base64url(randomBytes(32));
  const verifier = base64url(randomBytes(32));
  const nonce = base64url(await sha256(`nonce ${verifier}`));
  const url = new URL(issuer.authorization);
  const prompt = promptFor(url, droppedChooser);
  const pending: Pending = { state, nonce, verifier, prompt, stays, droppedGroups, droppedChooser, hash: location.hash };
  sessionStorage.setItem(PENDING, JSON.stringify(pending));

  const scope = (droppedGroups && issuer.fallbackScope) || issuer.scope;
  const challenge = { code_challenge: base64url(await sha256(verifier)), code_challenge_method: "S256" };
  const query = { response_type: "code", client_id: issuer.client, redirect_uri: RETURN_TO, scope, state, nonce, ...challenge };
  for (const [name, value] of Object.entries(query)) url.searchParams.set(name, value);
  if (prompt) url.searchParams.set("prompt", prompt);
  // An issuer that ignores the chooser must still ask.
  if (prompt === CHOOSER) url.searchParams.set("max_age", "0");
  location.assign(url);
}

/** What to present to the node, if the issuer has just sent the browser back. */
export async function finish(): Promise<{ bearer: string; stays: boolean } | undefined> {
  const answer = new URLSearchParams(location.search);
  if (!answer.has("state")) return undefined;

  const asked: Pending = JSON.parse(sessionStorage.getItem(PENDING) ?? "{}");
  sessionStorage.removeItem(PENDING);
  history.replaceState(null, "", RETURN_TO + (asked.hash ?? ""));
  // Otherwise a link could log its reader in as the link's author.
  if (answer.get("state") !== asked.state) throw failure(t("This tab has not started it."));

  const issuer = settings.login.openid;
  if (!issuer) throw failure(t("The provider cannot be reached."));

  const code = answer.get("code");
  const error = answer.get("error") ?? "";
  if (error === "invalid_scope" && issuer.fallbackScope && !asked.droppedGroups) {
    await begin(issuer, { ...asked, droppedGroups: true });
    return undefined;
  }
  if (asked.prompt === CHOOSER && ["invalid_request", "account_selection_required"].includes(error)) {
    await begin(issuer, { ...asked, droppedChooser: true });
    return undefined;
  }
  if (!code) {
    if (error === "access_denied") offerAnotherAccount();
    report(issuer, { authorization_failed: error }, asked);
    throw failure(answer.get("error_description") ?? error);
  }

  const forNode = { code: { code, verifier: asked.verifier, redirect_uri: RETURN_TO } };
  const bearer = issuer.token ? await redeem(issuer, issuer.token, code, asked) : message(forNode, asked);
  localStorage.removeItem(MUST_ASK);
  return { bearer, stays: asked.stays };
}

/** Not all issuers have an account chooser, and Google has nothing else. */
function promptFor(authorization: URL, droppedChooser: boolean): string | undefined {
  const mustAsk = localStorage.getItem(MUST_ASK);
  if (!mustAsk) return undefined;

  const prefersChooser = mustAsk === CHOOSER || authorization.hostname === "accounts.google.com";
  return prefersChooser && !droppedChooser ? CHOOSER : "login";
}

/** Redeems the code of a public client. Entra ID accepts that only from a browser. */
async function redeem(issuer: Issuer, endpoint: string, code: string, asked: Pending): Promise<string> {
  const grant = { grant_type: "authorization_code", code, code_verifier: asked.verifier };
  const body = new URLSearchParams({ ...grant, client_id: issuer.client, redirect_uri: RETURN_TO });
  const unreachable = t("The provider cannot be reached, or does not allow requests from {origin}.", { origin: location.origin });
  const answer: Record<string, string | undefined> = await fetch(endpoint, {
    method: "POST",
    body,
    credentials: "omit",
    signal: AbortSignal.timeout(30_000),
  })
    .then((response) => response.json())
    .catch(() => ({ error_description: unreachable }));

  const { id_token, access_token } = answer;
  if (!id_token) {
    report(issuer, { redemption_failed: String(answer.error ?? "") }, asked);
    throw failure(answer.error_description ?? answer.error ?? "");
  }

  const claims = JSON.parse(atob((id_token.split(".")[1] ?? "").replaceAll("-", "+").replaceAll("_", "/")));
  if (claims.nonce !== asked.nonce) throw failure(t("The token belongs to another login."));

  const fits = access_token && access_token.length <= MAX_TOKEN_LENGTH;
  return issuer.messages ? message({ tokens: { id_token, access_token: fits ? access_token : null } }, asked) : id_token;
}

/** Lets the node's log and the doctor name a failure that only the browser has seen. The node answers with a refusal. */
function report(issuer: Issuer, outcome: object, asked: Pending): void {
  if (issuer.messages) tokens.forBearer(settings.domain, message(outcome, asked)).catch(() => undefined);
}

function message(outcome: object, { droppedGroups }: Pending): string {
  return `sign-on=${JSON.stringify({ outcome, dropped_groups: droppedGroups })}`;
}

function failure(reason: string): Problem {
  return new Problem(`${t("Single sign-on has failed.")} ${reason}`);
}

function base64url(bytes: Bytes | ArrayBuffer): string {
  return base64(bytes).replaceAll("+", "-").replaceAll("/", "_").replaceAll("=", "");
}
