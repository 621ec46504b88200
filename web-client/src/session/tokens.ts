// Gets and ends the login token of this browser (XEP-0484). Strophe.js lacks SASL2, so each request has a stream of its own.

import { t } from "../locales";
import { domainOf, localOf } from "../protocol/jid";
import { NS } from "../protocol/ns";
import { child, children, childText, elements, parse, serialize, textOf, type Xml, xml } from "../protocol/xml";
import { type Bytes, base64, joined, utf8 } from "./encoding";
import { Problem } from "./problems";
import { websocketUrl } from "./settings";

export interface Token {
  readonly jid: string;
  readonly device: string;
  readonly secret: string;
  readonly expires: number;
}

/** The domain has SCRAM, which needs no token, or the server has accepted the login but issued none. */
export type Outcome = Token | "scram" | "none";

const MECHANISM = "HT-SHA-256-NONE";
/** Longer than a node waits for a directory. */
const TIMEOUT = 40_000;

export function forPassword(jid: string, password: string): Promise<Outcome> {
  return request(domainOf(jid), "PLAIN", `\0${localOf(jid)}\0${password}`);
}

/** `bearer` comes from the domain's issuer. */
export function forBearer(domain: string, bearer: string): Promise<Outcome> {
  return request(domain, "OAUTHBEARER", `n,,\x01auth=Bearer ${bearer}\x01\x01`);
}

/** What the node accepts in place of a password. */
export function asPassword({ secret }: Token): string {
  return `\x01token=${secret}`;
}

export async function revoke({ jid, device, secret }: Token): Promise<void> {
  const key = await crypto.subtle.importKey("raw", utf8(secret), { name: "HMAC", hash: "SHA-256" }, false, ["sign"]);
  const response = joined(utf8(`${localOf(jid)}\0`), await crypto.subtle.sign("HMAC", key, utf8("Initiator")));
  await exchange(domainOf(jid), authenticate(MECHANISM, response, device, xml("fast", { xmlns: NS.fast, invalidate: "true" })));
}

export function loginProblem(condition: string | undefined, text?: string): Problem {
  if (condition === "account-disabled") return new Problem(t("Your account is disabled. Ask your administrator."));
  if (text) return new Problem(t("You cannot log in: {reason}", { reason: text }));
  if (condition === "not-authorized" || condition === "host-unknown") return new Problem(t("Your name or password is incorrect."));
  return new Problem(t("The chat server cannot be reached. Try again."));
}

async function request(domain: string, mechanism: string, message: string): Promise<Outcome> {
  const device = crypto.randomUUID();
  const wish = xml("request-token", { xmlns: NS.fast, mechanism: MECHANISM });
  const success = await exchange(domain, authenticate(mechanism, utf8(message), device, wish));
  if (!success) return "scram";

  const jid = childText(success, "authorization-identifier");
  const { token, expiry = "" } = child(success, "token", NS.fast)?.attrs ?? {};
  return jid && token ? { jid, device, secret: token, expires: Date.parse(expiry) } : "none";
}

function authenticate(mechanism: string, response: Bytes, device: string, wish: Xml): Xml {
  const agent = xml("user-agent", { id: device }, xml("software", {}, "xmpp-web-client"), xml("device", {}, navigator.platform));
  return xml("authenticate", { xmlns: NS.sasl2, mechanism }, xml("initial-response", {}, base64(response)), agent, wish);
}

/** Returns the element of the success, or nothing if a password was offered to a domain with SCRAM. */
function exchange(domain: string, login: Xml): Promise<Xml | undefined> {
  const socket = new WebSocket(websocketUrl, "xmpp");
  const send = (element: Xml) => socket.send(serialize(element));

  const outcome = new Promise<Xml | undefined>((resolve, reject) => {
    const fail = (failure?: Xml) => {
      const [text] = elements(failure).filter((it) => it.name === "text");
      reject(loginProblem(elements(failure)[0]?.name, textOf(text)));
    };
    setTimeout(fail, TIMEOUT);

    socket.onclose = () => fail();
    socket.onopen = () => send(xml("open", { xmlns: NS.framing, to: domain, version: "1.0" }));
    socket.onmessage = ({ data }) => {
      const answer = parse(data);
      const offered = children(child(answer, "authentication", NS.sasl2), "mechanism").map(textOf);
      const needsNoToken = login.attrs.mechanism === "PLAIN" && offered.some((it) => it.startsWith("SCRAM-"));

      if (needsNoToken) resolve(undefined);
      else if (answer.name === "features") send(login);
      // A refused bearer token must be acknowledged (RFC 7628, 3.2.3).
      else if (answer.name === "challenge") send(xml("response", { xmlns: NS.sasl2 }, "AQ=="));
      else if (answer.name === "success") resolve(answer);
      else if (answer.name === "failure" || answer.name === "error") fail(answer);
    };
  });

  return outcome.finally(() => {
    socket.onmessage = null;
    if (socket.readyState === WebSocket.OPEN) send(xml("close", { xmlns: NS.framing }));
    socket.close();
  });
}
