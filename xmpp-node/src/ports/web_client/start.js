// Starts Converse.js with our modules. Each has `install`, which runs before the login, and may have `options` for Converse.js.

import * as actions from "./actions.js";
import * as archive from "./archive.js";
import * as attention from "./attention.js";
import * as background from "./background.js";
import * as bookmarks from "./bookmarks.js";
import * as clock from "./clock.js";
import * as composer from "./composer.js";
import * as contacts from "./contacts.js";
import * as drafts from "./drafts.js";
import * as files from "./files.js";
import * as firstUnread from "./first-unread.js";
import * as formatting from "./formatting.js";
import * as incoming from "./incoming.js";
import { attach, CALLED, locate } from "./internals.js";
import * as keys from "./keys.js";
import * as link from "./link.js";
import * as login from "./login.js";
import * as menus from "./menus.js";
import * as names from "./names.js";
import * as outbox from "./outbox.js";
import * as outgoing from "./outgoing.js";
import { settings, websocketUrl } from "./page.js";
import * as pending from "./pending.js";
import * as people from "./people.js";
import * as rooms from "./rooms.js";
import * as search from "./search.js";
import * as session from "./session.js";
import * as unread from "./unread.js";
import * as welcome from "./welcome.js";
import { reword } from "./words.js";

/**
 * Of those that replace the same method, the last one gets the call first.
 * @type {Record<string, {install: (client: Client) => void, options?: object}>}
 */
const modules = {
  ...{ link, clock, keys, welcome, login, session },
  ...{ menus, contacts, names, files, formatting, bookmarks, rooms, background, people, search },
  ...{ incoming, archive, unread, firstUnread, attention },
  ...{ outgoing, actions, outbox, composer, pending, drafts },
};

/**
 * The modules that would do harm without an earlier one. Converse.js then does their job in its own way.
 * @type {Record<string, string>}
 */
const NEEDS = { archive: "incoming", unread: "incoming", outgoing: "incoming", actions: "outgoing", composer: "outgoing" };

const assets = new URL(settings.version, location.href).pathname;

const options = {
  default_domain: settings.domain,
  websocket_url: websocketUrl,
  assets_path: assets,
  notification_icon: `${assets}/images/logo/conversejs-filled.svg`,
  whitelisted_plugins: ["cluster"],
  blacklisted_plugins: settings.omemo ? [] : ["converse-omemo", "converse-omemo-views"],
  show_self_in_roster: false,
  loglevel: "warn",

  // By default, each of these contacts other hosts.
  discover_connection_methods: false,
  autocomplete_providers_url: "",
  muc_search_service: "",
};

/** @param {Client} client */
function install(client) {
  attach(client);

  const installed = new Set();
  for (const [name, module] of Object.entries(modules)) {
    const hasInternals = Object.keys(CALLED[name] ?? {}).every(locate);
    if (!hasInternals || (NEEDS[name] && !installed.has(NEEDS[name]))) continue;

    try {
      module.install(client);
      installed.add(name);
    } catch (error) {
      reportError(error);
    }
  }
}

reword();
converse.plugins.add("cluster", {
  initialize() {
    install(this._converse);
  },
});
converse.initialize(Object.assign(options, ...Object.values(modules).map((module) => module.options), await login.prepare()));
