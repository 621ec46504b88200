// Gets and ends the login token of this browser (XEP-0484). Converse.js lacks SASL2, so each request has a stream of its own.

import { websocketUrl } from "./page.js";

const SASL2 = "urn:xmpp:sasl:2";
const FAST = "urn:xmpp:fast:0";
const FRAMING = "urn:ietf:params:xml:ns:xmpp-framing";
const MECHANISM = "HT-SHA-256-NONE";
const UNREACHABLE = "The chat server cannot be reached. Try again.";
// Longer than a node waits for a directory.
const TIMEOUT = 40_000;

/** @typedef {{jid: string, device: string, secret: string, expires: number}} Token */

/**
 * Null if the domain has SCRAM, whose key Converse.js keeps, or if the server has issued no token.
 * @param {string} jid
 * @param {string} password
 */
export function forPassword(jid, password) {
  const [user, domain] = jid.split("/")[0].split("@");
  return request(domain, "PLAIN", `\0${user}\0${password}`);
}

/**
 * @param {string} domain
 * @param {string} bearer a token of the domain's issuer
 */
export function forBearer(domain, bearer) {
  return request(domain, "OAUTHBEARER", `n,,\x01auth=Bearer ${bearer}\x01\x01`);
}

/**
 * What the node accepts in place of a password.
 * @param {Token} token
 */
export function asPassword({ secret }) {
  return `\x01token=${secret}`;
}

/** @param {Token} token */
export async function revoke({ jid, device, secret }) {
  const [user, domain] = jid.split("@");
  const key = await crypto.subtle.importKey("raw", bytes(secret), { name: "HMAC", hash: "SHA-256" }, false, ["sign"]);
  const proof = new Uint8Array(await crypto.subtle.sign("HMAC", key, bytes("Initiator")));

  const element = authenticate(MECHANISM, [...bytes(`${user}\0`), ...proof], device);
  await exchange(domain, element.c("fast", { xmlns: FAST, invalidate: "true" }));
}

/**
 * @param {string} domain
 * @param {string} mechanism
 * @param {string} message
 * @returns {Promise<Token | null>}
 */
async function request(domain, mechanism, message) {
  const device = crypto.randomUUID();
  const element = authenticate(mechanism, bytes(message), device);
  const success = await exchange(domain, element.c("request-token", { xmlns: FAST, mechanism: MECHANISM }));

  const jid = success?.querySelector("authorization-identifier")?.textContent;
  const secret = success?.querySelector("token")?.getAttribute("token");
  const expires = Date.parse(success?.querySelector("token")?.getAttribute("expiry") ?? "");
  return jid && secret ? { jid, device, secret, expires } : null;
}

/**
 * @param {string} mechanism
 * @param {Iterable<number>} message
 * @param {string} id of the device
 */
function authenticate(mechanism, message, id) {
  const element = converse.env.$build("authenticate", { xmlns: SASL2, mechanism });
  element.c("initial-response", {}, btoa(String.fromCharCode(...message)));
  return element.c("user-agent", { id }).c("software", {}, "xmpp-web-client").c("device", {}, navigator.platform).up();
}

/**
 * The element of the success, or null if the domain has SCRAM. An error has a message for the user.
 * @param {string} domain
 * @param {Model} element
 * @returns {Promise<Element | null>}
 */
function exchange(domain, element) {
  const { $build } = converse.env;
  const socket = new WebSocket(websocketUrl, "xmpp");

  const outcome = new Promise((resolve, reject) => {
    const fail = (text = UNREACHABLE) => reject(new Error(text));
    setTimeout(fail, TIMEOUT);
    socket.onclose = () => fail();
    socket.onopen = () => socket.send($build("open", { xmlns: FRAMING, to: domain, version: "1.0" }).toString());
    socket.onmessage = ({ data }) => {
      const answer = new DOMParser().parseFromString(data, "text/xml").documentElement;
      const name = answer.localName;

      if (name === "features" && answer.textContent?.includes("SCRAM-")) resolve(null);
      else if (name === "features") socket.send(element.toString());
      // A refused bearer token must be acknowledged (RFC 7628, 3.2.3).
      else if (name === "challenge") socket.send($build("response", { xmlns: SASL2 }).t("AQ==").toString());
      else if (name === "success") resolve(answer);
      else if (name === "failure" || name === "error") fail(reason(answer));
    };
  });

  return outcome.finally(() => {
    socket.onmessage = null;
    if (socket.readyState === WebSocket.OPEN) socket.send($build("close", { xmlns: FRAMING }).toString());
    socket.close();
  });
}

/** @param {Element} failure */
function reason(failure) {
  const text = failure.querySelector("text")?.textContent;
  if (!text && failure.querySelector("not-authorized")) return "Your name or password is incorrect. Please try again.";
  return `You cannot log in: ${text || failure.firstElementChild?.localName}.`;
}

/** @param {string} text */
function bytes(text) {
  return new TextEncoder().encode(text);
}
