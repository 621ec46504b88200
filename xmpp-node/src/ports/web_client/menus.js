// Repairs the menus and confirmations of Converse.js.

import { wrap } from "./page.js";

/** @param {Client} client */
export function install({ api }) {
  // A closed confirmation would go on swallowing the Enter key of the whole page.
  const { prototype } = api.elements.registry["converse-confirm-modal"];
  wrap(Object.getPrototypeOf(prototype), "disconnectedCallback", function (original) {
    window.removeEventListener("keydown", this.onKeyDown);
    original();
  });

  document.addEventListener("click", close, { capture: true });
  document.addEventListener("converse:dropdown:show", ({ target }) => holdHeading(target, true));
  document.addEventListener("converse:dropdown:hide", ({ target }) => holdHeading(target, false));
}

/**
 * Converse.js replaces the menu of a heading at each change of its chat.
 * @param {Model} menu
 * @param {boolean} isHeld
 */
function holdHeading(menu, isHeld) {
  const heading = menu.closest("converse-muc-heading, converse-chat-heading");
  if (!heading) return;

  heading.shouldUpdate = () => !isHeld || !menu.isConnected;
  if (!isHeld) heading.requestUpdate();
}

/**
 * Converse.js leaves the menu open, so the next click on its button seems to do nothing.
 * @param {Event} event
 */
function close({ target }) {
  // The picker of reactions is visible only while its menu is open.
  const entry = target instanceof Element ? target.closest(".dropdown-item:not(.chat-msg__action-reaction)") : null;
  /** @type {Model} */
  const menu = entry?.closest("converse-dropdown");
  menu?.hide();
}
