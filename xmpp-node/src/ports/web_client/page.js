// The settings that the node has put into the page, and the way to change a method of Converse.js.

/**
 * @typedef {object} Settings
 * @property {string} domain
 * @property {string} organization
 * @property {string} version of Converse.js
 * @property {boolean} omemo
 * @property {string[]} fileOrigins
 * @property {string[]} support URIs of those who help users
 * @property {{kind: "password" | "directory" | "openid", [name: string]: Model}} login
 */

/** @type {Settings} */
export const settings = {
  organization: document.title,
  // During an upgrade, the page can come from a member that lacks these.
  support: [],
  login: { kind: "password" },
  ...JSON.parse(document.body.dataset.settings ?? "{}"),
};

export const websocketUrl = new URL("../xmpp-websocket", location.href).href.replace(/^http/, "ws");

/** @type {(milliseconds: number) => Promise<void>} */
export const pause = (milliseconds) => new Promise((done) => setTimeout(done, milliseconds));

/**
 * Replaces a method. The replacement gets the bound original before the arguments.
 * @param {Model} object
 * @param {string} name
 * @param {(this: Model, original: (...values: Model[]) => Model, ...values: Model[]) => unknown} replacement
 */
export function wrap(object, name, replacement) {
  const original = object[name];
  if (typeof original !== "function") throw new Error(`Converse.js ${settings.version} has no method ${name}`);

  object[name] = function (/** @type {unknown[]} */ ...values) {
    return replacement.call(this, original.bind(this), ...values);
  };
}
