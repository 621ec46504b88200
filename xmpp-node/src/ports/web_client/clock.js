// The server's time (XEP-0202), and its order of live stanzas. The clock of a computer can be wrong by minutes.

import { isRoom } from "./xmpp.js";

/** @typedef {{time: string, rank: number}} Place where a stanza stands in its chat. The rank orders those with the same time. */

let offset = 0;
// Above the ranks of archived stanzas.
let rank = 2 ** 52;
/** Stands for all direct chats, since they share an archive. */
const direct = {};

let markCompared = () => {};
/** @type {Promise<void>} settles when the page has compared the clocks on the present connection */
export let compared = new Promise((done) => {
  markCompared = done;
});

/** @param {number} local in milliseconds */
export function serverTime(local = Date.now()) {
  return new Date(local + offset).toISOString();
}

export function nextRank() {
  return rank++;
}

/**
 * The place of a stanza that arrives now. It is fixed at once, because decrypting and parsing take longer for some stanzas.
 * @param {Model} chat
 * @returns {Promise<Place>}
 */
export async function placeOfArrival(chat) {
  const [local, rank] = [Date.now(), nextRank()];
  const estimate = compared.then(() => serverTime(local));
  return { time: await advance(chat, estimate), rank };
}

/**
 * Makes all stanzas that arrive from now on follow this time, unless it lies in the future.
 * @param {Model} chat
 * @param {string | Promise<string>} time
 * @returns {Promise<string>} the newest time so far
 */
export function advance(chat, time) {
  const owner = isRoom(chat) ? chat : direct;
  owner.newestTime = Promise.all([owner.newestTime ?? "", time]).then((times) => {
    const limit = serverTime(Date.now() + 60_000);
    return times.sort().findLast((it) => it < limit) ?? serverTime();
  });
  return owner.newestTime;
}

/** @param {Client} client */
export function install({ api, state }) {
  async function compare() {
    const request = converse.env.$iq({ type: "get", to: state.session.get("domain") }).c("time", { xmlns: "urn:xmpp:time" });
    const answer = await api.sendIQ(request, undefined, false);
    offset = Date.parse(answer?.querySelector("utc")?.textContent) - Date.now() || offset;
  }

  api.listen.on("cluster:online", () => {
    // An error would pass on to the places of all later stanzas.
    compared = compare().catch(console.warn).then(markCompared);
  });
}
