// Starts Converse.js with our modules. Each has `install`, which runs before the login, and may have `options` for Converse.js.

import * as background from "./background.js";
import * as bookmarks from "./bookmarks.js";
import * as contacts from "./contacts.js";
import * as files from "./files.js";
import * as login from "./login.js";
import * as menus from "./menus.js";
import * as names from "./names.js";
import { settings, websocketUrl } from "./page.js";
import * as people from "./people.js";
import * as rooms from "./rooms.js";
import * as search from "./search.js";
import * as session from "./session.js";
import * as unread from "./unread.js";
import * as welcome from "./welcome.js";
import { reword } from "./words.js";

/** @type {{install: (client: Client) => void, options?: object}[]} */
const modules = [welcome, login, session, menus, contacts, names, files, bookmarks, rooms, background, unread, people, search];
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

reword();
converse.plugins.add("cluster", {
  initialize() {
    for (const module of modules) module.install(this._converse);
  },
});
converse.initialize(Object.assign(options, ...modules.map((module) => module.options), await login.prepare()));
