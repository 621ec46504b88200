// Follows the bookmarks of the account.

/**
 * Converse.js asks for changes of bookmarks in one format but reads another, stops listening when it reconnects, and stays out of a
 * room that has removed the user when the bookmark returns.
 * @param {Client} client
 */
export function install({ api, state }) {
  const { BOOKMARKS2 } = converse.env.Strophe.NS;

  /** @param {(push: Element) => unknown} handle */
  function listen(handle) {
    const handler = (/** @type {Element} */ push) => {
      handle(push);
      return true;
    };
    const account = state.session.get("bare_jid");
    api.connection.get().addHandler(handler, BOOKMARKS2, "message", "headline", null, account);
  }

  /** @param {Element} push */
  function rejoin(push) {
    for (const bookmark of push.querySelectorAll("[autojoin='true'], [autojoin='1']")) {
      const room = state.chatboxes.get(bookmark.parentElement?.getAttribute("id"));
      const isOutside = room?.session?.get("connection_status") === converse.ROOMSTATUS.DISCONNECTED;
      if (isOutside && room.session.get("disconnection_message")) room.rejoin();
    }
  }

  // A reload can come before a room is stored. Its bookmark then brings it back as entered, but without what the join has told.
  api.listen.on("chatRoomInitialized", (room) => {
    if (room.isEntered() && !room.get("name") && !room.get("occupant_id")) room.rejoin();
  });

  api.listen.on("addClientFeatures", () => api.disco.own.features.add(`${BOOKMARKS2}+notify`));
  api.listen.on("connected", () => listen(rejoin));
  api.listen.on("reconnected", () => {
    listen(rejoin);
    listen((push) => state.bookmarks?.setBookmarksFromStanza(push));
  });
}
