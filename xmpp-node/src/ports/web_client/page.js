// The settings that the node has put into the page.

/**
 * @typedef {object} Settings
 * @property {string} domain
 * @property {string} organization
 * @property {string} version of Converse.js
 * @property {boolean} omemo
 * @property {number} maxStanzaBytes
 * @property {string[]} fileOrigins
 * @property {string[]} support URIs of those who help users
 * @property {{kind: "password" | "directory" | "openid", [name: string]: Model}} login
 */

/** @type {Settings} */
export const settings = {
  organization: document.title,
  // During an upgrade, the page can come from a member that lacks these.
  support: [],
  maxStanzaBytes: 262_144,
  login: { kind: "password" },
  ...JSON.parse(document.body.dataset.settings ?? "{}"),
};

export const websocketUrl = new URL("../xmpp-websocket", location.href).href.replace(/^http/, "ws");

/** @type {(milliseconds: number) => Promise<void>} */
export const pause = (milliseconds) => new Promise((done) => setTimeout(done, milliseconds));
