// The server's time (XEP-0202). Messages are sorted by it, and the clock of a computer can be wrong by minutes.

let offset = 0;

/** Settles when the page has compared the clocks on the present connection. */
export let compared = Promise.resolve();

/** @param {number} local in milliseconds */
export function serverTime(local = Date.now()) {
  return new Date(local + offset).toISOString();
}

/** @param {Client} client */
export function install({ api, state }) {
  async function compare() {
    const request = converse.env.$iq({ type: "get", to: state.session.get("domain") }).c("time", { xmlns: "urn:xmpp:time" });
    const answer = await api.sendIQ(request, undefined, false);
    offset = Date.parse(answer?.querySelector("utc")?.textContent) - Date.now() || 0;
  }

  api.listen.on("cluster:online", () => {
    compared = compare();
  });
}
