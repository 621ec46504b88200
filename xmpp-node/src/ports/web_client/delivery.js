// Sends a stanza of the outbox, and finds out whether the server has it.

import { faultOf, SM, unlessLost } from "./link.js";
import { pause } from "./page.js";
import { condition, hasNoArchive, queryArchive } from "./xmpp.js";

/** @typedef {import("./outbox.js").Entry} Entry */

// By how much the clocks of the nodes may differ, in milliseconds.
const MARGIN = 300_000;

/**
 * Returns when the server has accepted or refused the stanza.
 * @param {Client} client
 * @param {Entry} entry
 * @param {AbortSignal} signal
 * @returns {Promise<import("./clock.js").Place | undefined>} that of the reflection from a room
 */
export async function transmit(client, entry, signal) {
  const { api, state } = client;
  const { $build, u } = converse.env;
  const isAnswered = entry.isRoom && entry.kind !== "private";
  const stanza = Object.assign(u.toStanza(entry.xml), { isFromOutbox: true });
  const fault = faultOf(stanza);
  if (fault) throw new Error(fault);
  api.send(stanza);

  if (isAnswered) {
    const answer = await received(client, signal, (it) => it.id === entry.id || it.querySelector(":scope > origin-id")?.id === entry.id);
    return answer.place && unlessLost(answer.place, signal);
  }

  const isUnconfirmed = () => state.session.get("unacked_stanzas").some((/** @type {string} */ it) => it.includes(entry.id));
  await unlessLost(fence(client), signal);
  while (isUnconfirmed()) {
    api.send($build("r", { xmlns: SM }));
    await received(client, signal, (it) => it.namespaceURI === SM && it.localName === "a");
    if (isUnconfirmed()) await unlessLost(pause(200), signal);
  }
}

/**
 * @param {Client} client
 * @param {Entry} entry
 * @param {string} since when it was sent
 * @param {AbortSignal} signal
 * @returns {Promise<boolean | undefined>} undefined if no archive can tell
 */
export async function isArchived(client, entry, since, signal) {
  const to = entry.isRoom && entry.kind !== "private" ? entry.jid : undefined;
  const fields = { with: to ? undefined : entry.jid, start: new Date(Date.parse(since) - MARGIN).toISOString() };
  const isEntry = (/** @type {import("./xmpp.js").Archived} */ { stanza }) =>
    entry.kind === "moderation"
      ? stanza.querySelector("retract")?.id === entry.target
      : [stanza.id, stanza.querySelector("origin-id")?.id].includes(entry.id);

  // The tombstone that a moderator leaves has no ids of the author.
  const own = to && `${to}/${client.state.chatboxes.get(to).get("nick")}`;
  const mayBeEntry = (/** @type {import("./xmpp.js").Archived} */ { stanza }) =>
    stanza.getAttribute("from") === own && stanza.querySelector(":scope > retracted > moderated");
  let isUnclear = false;

  /** @type {string | undefined} */
  let after;
  for (;;) {
    try {
      const { messages, complete } = await unlessLost(queryArchive(client, { to, fields, max: 100, after }), signal);
      if (messages.some(isEntry)) return true;

      isUnclear ||= ["text", "correction"].includes(entry.kind) && messages.some(mayBeEntry);
      if (complete || messages.length === 0 || after === messages.at(-1)?.id) {
        return !isUnclear && (to || (await unlessLost(isArchiving(client, entry.jid), signal))) ? false : undefined;
      }
      after = messages.at(-1)?.id;
    } catch (error) {
      if (hasNoArchive(error)) return undefined;
      if (!["resource-constraint", "internal-server-error"].includes(condition(error))) throw error;
      await unlessLost(pause(3000), signal);
    }
  }
}

/**
 * Whether the user's archive takes the messages to an address. Another app may have turned that off (XEP-0441).
 * @param {Client} client
 * @param {string} jid
 */
async function isArchiving({ api, state }, jid) {
  const request = converse.env.$iq({ type: "get" }).c("prefs", { xmlns: "urn:xmpp:mam:2" });
  const answer = await api.sendIQ(request);
  const isIn = (/** @type {string} */ list) => [...answer.querySelectorAll(`${list} > jid`)].some((it) => it.textContent === jid);
  if (isIn("never")) return false;

  const rule = answer.querySelector("prefs").getAttribute("default");
  return isIn("always") || rule === "always" || (rule === "roster" && state.roster.get(jid)?.get("subscription") === "both");
}

/**
 * The answer follows the errors for all earlier stanzas to local users.
 * @param {Client} client
 */
function fence({ api, state }) {
  const ping = converse.env.$iq({ type: "get", to: state.session.get("domain") }).c("ping", { xmlns: "urn:xmpp:ping" });
  return api.sendIQ(ping, undefined, false);
}

/**
 * @param {Client} client
 * @param {AbortSignal} signal
 * @param {(element: Element) => boolean} isWanted
 * @returns {Promise<Model>} the element
 */
async function received({ api }, signal, isWanted) {
  let listener;
  const arrival = new Promise((resolve) => {
    listener = (/** @type {Element} */ element) => isWanted(element) && resolve(element);
    api.listen.on("cluster:received", listener);
  });

  try {
    return await unlessLost(arrival, signal);
  } finally {
    api.listen.not("cluster:received", listener);
  }
}
