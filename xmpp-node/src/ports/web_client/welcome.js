// What surrounds the login form: the organisation and help with a forgotten password, in place of the logo and links of Converse.js.

import { singleSignOn } from "./login.js";
import { settings } from "./page.js";
import { h } from "./ui.js";

const ADVICE = {
  password: "Ask your administrator for a link with which you can set a new one.",
  directory: "Chat uses the password of your organisation's account. Reset it there, or ask your administrator.",
  openid: "Reset it on your organisation's login page, or ask your administrator.",
};

export const options = { allow_registration: false, show_background: false };

/** @param {Client} client */
export function install({ api }) {
  const parts = { "converse-controlbox-navbar": () => "", "converse-brand-logo": heading, "converse-footer": help };
  for (const [name, content] of Object.entries(parts)) {
    class Part extends HTMLElement {
      connectedCallback() {
        // The dialog "About" has the logo too, above the version and authors of Converse.js.
        this.replaceChildren(this.closest(".modal") ? h("h3", {}, "Converse.js") : content());
      }
    }
    api.elements.define(name, Part);
  }
}

function heading() {
  return h(
    "div",
    { class: "own welcome" },
    h("h2", {}, settings.organization),
    h("p", { class: "hint" }, `Chat at ${settings.domain}`),
    singleSignOn(),
  );
}

function help() {
  const addresses = settings.support.filter((uri) => /^(https?|mailto|tel):/.test(uri));
  const links = addresses.map((href) => h("p", {}, h("a", { href, target: "_blank" }, href.replace(/^\w+:\/*/, ""))));
  return h(
    "div",
    { class: "own welcome" },
    h("h3", {}, "Forgot your password?"),
    h("p", { class: "hint" }, ADVICE[settings.login.kind]),
    links,
  );
}
