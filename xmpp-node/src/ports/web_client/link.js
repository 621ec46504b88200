// Knows whether the server can be reached, says so in the bar, and keeps stanzas out of a stream that is not ready for them.

import { wrap } from "./internals.js";
import { settings } from "./page.js";
import { notice, warn } from "./ui.js";
import { cleaned } from "./xmpp.js";

export const SM = "urn:xmpp:sm:3";

// In seconds: the silence before a probe, and how long its answer may take before the page warns, and before it connects anew.
const PROBE = 4;
const PROBE_IN_BACKGROUND = 20;
const WARN = 3;
const GIVE_UP = 15;

/** The probes replace the pings. */
export const options = { ping_interval: 0 };

/** The connection has ended. Strophe then never answers what was asked on it. */
export class Lost extends Error {}

/** Ends with the present connection. */
let link = new AbortController();
link.abort();

/** Whether the session counts stanzas (XEP-0198). One that is sent earlier would falsify all later confirmations. */
export function isOnline() {
  return !link.signal.aborted;
}

/**
 * Waits for a step that needs the present connection, or throws `Lost`.
 * @template T
 * @param {Promise<T>} step
 * @param {AbortSignal} signal that ends with the connection at the latest
 * @returns {Promise<T>}
 */
export function unlessLost(step, signal = link.signal) {
  return new Promise((resolve, reject) => {
    const abort = () => reject(new Lost());
    if (signal.aborted) abort();
    signal.addEventListener("abort", abort);
    step.then(resolve, reject).finally(() => signal.removeEventListener("abort", abort));
  });
}

/** @param {Client} client */
export function install(client) {
  const { api } = client;

  function open() {
    if (!isOnline()) link = new AbortController();
  }

  api.listen.on("connectionInitialized", () => {
    api.connection.get().xmlInput = (/** @type {unknown} */ element) => {
      if (!(element instanceof Element)) return;

      if (element.namespaceURI === SM && element.localName === "resumed") open();
      api.trigger("cluster:received", element);
    };
  });

  for (const event of ["connected", "reconnected"]) {
    api.listen.on(event, () => {
      open();
      notice("");
      api.trigger("cluster:online");
    });
  }
  api.listen.on("cluster:offline", () => {
    link.abort();
    notice("Reconnecting…");
  });
  api.listen.on("will-reconnect", () => api.trigger("cluster:offline"));

  holdStanzas(client);
  probe(client);
}

/** @param {Client} client */
function holdStanzas(client) {
  const { api } = client;
  const online = () => new Promise((done) => api.listen.once("cluster:online", done));

  wrap("api.send", (send, stanza) => {
    const element = stanza.tree?.() ?? stanza;
    if (!isOnline() && element.namespaceURI !== SM) return;

    const fault = faultOf(element);
    return fault ? warn(client, fault) : send(element);
  });

  // A room or a list of devices would wait forever for the answer that a break has swallowed. Only reading is safe to repeat.
  wrap("api.sendIQ", (send, stanza, ...rest) => {
    const element = stanza.tree?.() ?? stanza;

    /** @returns {Promise<Element>} */
    async function ask() {
      const fault = faultOf(element);
      if (fault) {
        warn(client, fault);
        throw new Error(fault);
      }

      if (!isOnline()) await online();
      if (element.getAttribute("type") !== "get") return send(element, ...rest);

      // A new session may have another address.
      element.removeAttribute("from");
      return unlessLost(send(element, ...rest)).catch((error) => (error instanceof Lost ? ask() : Promise.reject(error)));
    }

    // Converse.js ignores many answers, and their errors with them.
    const answer = ask();
    answer.catch(() => {});
    return answer;
  });
}

/**
 * Why the server would end the stream for a stanza. It may come from any field, such as that for searching.
 * @param {Element} stanza
 */
export function faultOf(stanza) {
  const xml = converse.env.Strophe.serialize(stanza);
  if (new TextEncoder().encode(xml).length > settings.maxStanzaBytes) return "This is too large for the server.";
  return cleaned(xml) === xml ? undefined : "This text has control characters, which cannot be sent.";
}

/**
 * A lost network gives no error. The seconds are counted, not read from the clock, so that a busy page does not blame the server.
 * @param {Client} client
 */
function probe({ api }) {
  let silent = 0;
  let unanswered = 0;

  api.listen.on("cluster:received", () => {
    if (unanswered > WARN && isOnline()) notice("");
    silent = 0;
    unanswered = 0;
  });

  setInterval(() => {
    silent++;
    const isDue = unanswered > 0 || silent >= (document.hidden ? PROBE_IN_BACKGROUND : PROBE);
    if (!isOnline() || !isDue) return;

    if (unanswered === 0) api.send(converse.env.$build("r", { xmlns: SM }));
    if (unanswered === WARN) notice("Reconnecting…");
    if (unanswered === GIVE_UP) api.connection.get()._doDisconnect();
    unanswered++;
  }, 1000);
}
