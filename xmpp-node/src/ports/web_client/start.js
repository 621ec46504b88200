// Starts Converse.js with the settings that the node has put into the page.

const { domain, version, omemo, fileOrigins } = JSON.parse(document.body.dataset.settings);
const assets = new URL(version, location.href).pathname;
const fileHosts = fileOrigins.map((origin) => new URL(origin).hostname);

// The form of an invitation leaves the password in this tab, and the node redirects to the address.
function takeLogin() {
  const password = sessionStorage.getItem("invitation-password");
  sessionStorage.removeItem("invitation-password");

  const jid = new URLSearchParams(location.hash.slice(1)).get("user");
  if (jid) history.replaceState(null, "", location.pathname);
  return jid && password ? { jid, password } : {};
}

// Converse.js opens a decrypted file by a blob: URL, which has the origin of this page, and a type
// that the sender chooses. So only media that cannot contain scripts keep their type.
function restrictBlobTypes() {
  const create = URL.createObjectURL;
  URL.createObjectURL = (blob) => {
    const isMedia = /^(image|audio|video)\/[a-z0-9-]+$/.test(blob.type);
    return create(isMedia ? blob : new Blob([blob], { type: "application/octet-stream" }));
  };
}

// Converse.js lists a member of a room twice if it learns of the membership before the member joins.
function mergeOccupants({ occupants }) {
  occupants.on("add", (joined) => {
    const jid = joined.get("jid");
    if (!jid || !joined.get("occupant_id")) return;

    occupants.find((other) => other.get("jid") === jid && !other.get("occupant_id"))?.destroy();
  });
}

// Converse.js asks for changes of bookmarks in one format but reads another, stops listening when
// it reconnects, and stays out of a room that has removed the user when the bookmark returns.
function followBookmarks({ api, state }) {
  const { BOOKMARKS2 } = converse.env.Strophe.NS;

  function listen(handle) {
    const handler = (push) => {
      handle(push);
      return true;
    };
    const account = state.session.get("bare_jid");
    api.connection.get().addHandler(handler, BOOKMARKS2, "message", "headline", null, account);
  }

  function rejoin(push) {
    for (const bookmark of push.querySelectorAll("[autojoin='true'], [autojoin='1']")) {
      const room = state.chatboxes.get(bookmark.parentElement.getAttribute("id"));
      const isOutside = room?.session?.get("connection_status") === converse.ROOMSTATUS.DISCONNECTED;
      if (isOutside && room.session.get("disconnection_message")) room.rejoin();
    }
  }

  api.listen.on("addClientFeatures", () => api.disco.own.features.add(`${BOOKMARKS2}+notify`));
  api.listen.on("connected", () => listen(rejoin));
  api.listen.on("reconnected", () => {
    listen(rejoin);
    listen((push) => state.bookmarks?.setBookmarksFromStanza(push));
  });
}

// Converse.js lacks XEP-0055, so the address field of "Add a Contact" gets its suggestions here.
function suggestUsers({ api, state }) {
  const SEARCH = "jabber:iq:search";
  const ask = (to, type, xmlns) => converse.env.$iq({ to, type }).c("query", { xmlns });

  async function search(service, text) {
    const request = ask(service, "set", SEARCH).c("x", { xmlns: "jabber:x:data", type: "submit" });
    request.c("field", { var: "FORM_TYPE" }).c("value").t(SEARCH).up().up();
    request.c("field", { var: "search" }).c("value").t(text);

    const result = await api.sendIQ(request);
    return [...result.querySelectorAll("item")].map((item) => {
      const [jid, name] = ["jid", "fn"].map((field) => item.querySelector(`[var=${field}]`).textContent);
      return { label: name ? `${name} <${jid}>` : jid, value: jid };
    });
  }

  document.addEventListener("focusin", async ({ target }) => {
    const field = target.closest?.(".add-xmpp-contact converse-autocomplete[name=jid]");
    if (!field) return;

    // Unless the domain lists it, this address could be another server's.
    const own = state.session.get("domain");
    const service = `search.${own}`;
    const items = await api.sendIQ(ask(own, "get", converse.env.Strophe.NS.DISCO_ITEMS)).catch(() => null);
    if (!items?.querySelector(`item[jid="${service}"]`)) return;

    field.getAutoCompleteList = (text) => search(service, text).catch(() => []);
    Object.assign(field.auto_complete, { data: (item) => item, filter: () => true, sort: false, match_current_word: false });
  });
}

converse.plugins.add("cluster", {
  initialize() {
    const { api, state } = this._converse;
    api.listen.on("chatRoomInitialized", mergeOccupants);
    followBookmarks(this._converse);
    suggestUsers(this._converse);

    // The footer of the login form loads pictures from another host.
    api.elements.define("converse-footer", class extends HTMLElement {});

    // On a phone, an open chat hides the only other sign of a lost connection.
    const notice = document.getElementById("connection");
    state.connfeedback.on("change:connection_status", (_, status) => {
      if (status === converse.env.Strophe.Status.RECONNECTING) notice.textContent = "Reconnecting…";
    });
    for (const event of ["connected", "reconnected", "disconnected"]) {
      api.listen.on(event, () => notice.replaceChildren());
    }

    // Converse.js would keep the keys with which it logs in, also on a shared computer.
    // It saves them at each change of the connection's status, so the connection loses them first.
    api.listen.on("beforeLogout", () => {
      delete api.connection.get()?.scram_keys;
      return state.login_info && new Promise((done) => state.login_info.destroy({ success: done, error: done }));
    });
    api.listen.on("logout", () => location.reload());
  },
});

restrictBlobTypes();
converse.initialize({
  ...takeLogin(),
  default_domain: domain,
  websocket_url: new URL("../xmpp-websocket", location.href).href.replace(/^http/, "ws"),
  assets_path: assets,
  notification_icon: `${assets}/images/logo/conversejs-filled.svg`,
  whitelisted_plugins: ["cluster"],
  blacklisted_plugins: omemo ? [] : ["converse-omemo", "converse-omemo-views"],
  allow_registration: false,
  muc_nickname_from_jid: true,
  show_self_in_roster: false,
  loglevel: "warn",

  // Seconds of silence before a ping. A node that does not answer within 10 s more counts as lost.
  ping_interval: 20,

  // By default, each of these contacts other hosts.
  discover_connection_methods: false,
  embed_3rd_party_media_players: false,
  autocomplete_providers_url: "",
  muc_search_service: "",
  allowed_audio_domains: fileHosts,
  allowed_image_domains: fileHosts,
  allowed_video_domains: fileHosts,
});
