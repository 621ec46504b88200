// Keeps the login without the password: as a SCRAM key, or in a domain with a directory as a token.

import { t } from "../locales";
import { domainOf, typedJid } from "../protocol/jid";
import { inheritedLogin } from "./inheritance";
import * as openid from "./openid";
import { Problem } from "./problems";
import { settings } from "./settings";
import { type Key, keyFor } from "./stream";
import * as tokens from "./tokens";

export interface Login {
  readonly jid: string;
  /** Otherwise the login, and all that the page stores, ends with the tab. */
  readonly stays: boolean;
  readonly key?: Key;
  readonly token?: tokens.Token;
  /** Only if the server can issue no token. It is never stored. */
  readonly password?: string;
  readonly isSingleSignOn?: boolean;
}

interface Ended {
  readonly isRenewable?: boolean;
  /** How many actions wait in the outbox. */
  readonly unconfirmed: number;
}

export const LOGIN = "login";
/** Tells the next page of this tab why the login has ended. */
const ENDED = "login-ended";
/** For clocks that differ, in milliseconds. */
const MARGIN = 300_000;

/** The login with which the page starts, if it has one. */
export async function initialLogin(): Promise<Login | undefined> {
  const ended: Ended | null = JSON.parse(sessionStorage.getItem(ENDED) ?? "null");
  sessionStorage.removeItem(ENDED);

  const login = (await fromIssuer()) ?? (await fromInvitation()) ?? storedLogin() ?? (await inheritedLogin(keep));
  if (login || !ended) return login;

  const issuer = settings.login.openid;
  if (!ended.isRenewable || !issuer) {
    const loss = ended.unconfirmed > 0 ? t("Messages that the server has not confirmed: {count}", { count: ended.unconfirmed }) : "";
    throw new Problem(`${t("Your login has ended. Log in again.")} ${loss}`.trimEnd());
  }
  await openid.begin(issuer, { stays: true });
  return undefined;
}

export async function logIn(name: string, password: string, stays: boolean): Promise<Login> {
  const jid = typedJid(name, settings.domain);
  if (!jid) throw tokens.loginProblem("not-authorized");

  const hasScram = settings.login.kind === "password" && domainOf(jid) === settings.domain;
  const token = hasScram ? "scram" : await tokens.forPassword(jid, password);
  if (token === "none") return { jid, stays, password };
  if (token !== "scram") return keep({ jid: token.jid, stays, token });

  const key = await keyFor(jid, password);
  if ("isRefused" in key) throw tokens.loginProblem(key.condition);
  return keep({ jid, stays, key });
}

export function secretOf({ key, token, password }: Login): string | Key {
  return key ?? (token ? tokens.asPassword(token) : (password ?? ""));
}

export function storedLogin(): Login | undefined {
  const text = sessionStorage.getItem(LOGIN) ?? localStorage.getItem(LOGIN);
  return text ? JSON.parse(text) : undefined;
}

function keep(login: Login): Login {
  sessionStorage.removeItem(LOGIN);
  (login.stays ? localStorage : sessionStorage).setItem(LOGIN, JSON.stringify(login));
  return login;
}

export function hasExpired({ token }: Login): boolean {
  return !!token && token.expires < Date.now() + MARGIN;
}

/** Deletes credentials that the server has refused. */
export function discard(login: Login, unconfirmed: number): void {
  // A revoked browser must not return by itself.
  const isRenewable = login.isSingleSignOn && login.stays && hasExpired(login);
  if (login.isSingleSignOn && !isRenewable) openid.distrustSession();

  sessionStorage.setItem(ENDED, JSON.stringify({ isRenewable, unconfirmed } satisfies Ended));
  remove(login);
}

/** Ends the credentials of this browser, also at the server. */
export async function forget(login: Login): Promise<void> {
  if (login.isSingleSignOn) openid.distrustSession();
  remove(login);
  if (login.token) await tokens.revoke(login.token);
}

function remove({ jid }: Login): void {
  for (const storage of [sessionStorage, localStorage]) {
    const stored: Login | null = JSON.parse(storage.getItem(LOGIN) ?? "null");
    if (stored?.jid === jid) storage.removeItem(LOGIN);
  }
}

async function fromIssuer(): Promise<Login | undefined> {
  const answer = await openid.finish();
  if (!answer) return undefined;

  const token = await tokens.forBearer(settings.domain, answer.bearer).catch((error) => {
    openid.offerAnotherAccount();
    throw error;
  });
  if (typeof token === "string") throw new Problem(t("The chat server cannot record this device. Tell your administrator."));
  return keep({ jid: token.jid, stays: answer.stays, token, isSingleSignOn: true });
}

/** The form of an invitation leaves the password in this tab, and the node redirects to the address. */
async function fromInvitation(): Promise<Login | undefined> {
  const password = sessionStorage.getItem("invitation-password");
  sessionStorage.removeItem("invitation-password");
  const jid = new URLSearchParams(location.hash.slice(1)).get("user");
  if (!jid) return undefined;

  history.replaceState(null, "", location.pathname);
  return password ? logIn(jid, password, true) : undefined;
}
