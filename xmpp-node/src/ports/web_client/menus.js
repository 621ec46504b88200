// Repairs the menus and confirmations of Converse.js.

import { wrap } from "./internals.js";

export function install() {
  document.addEventListener("show.bs.modal", repairConfirmation, { capture: true });
  document.addEventListener("click", close, { capture: true });
  for (const name of /** @type {const} */ ([
    "converse-muc-heading",
    "converse-chat-heading",
    "converse-message-actions",
    "converse-dropdown",
  ])) {
    wrap(`${name}.render`, (original) => dropPlaceholders(original()));
  }

  // A message would be replaced, with its open menu, when it gains or loses the date above it: a notice expires, or history arrives.
  wrap("converse-message-history.renderMessage", (original, message) => {
    const parts = original(message);
    return Array.isArray(parts) ? parts : ["", parts];
  });

  // The button of a menu would stop working when Converse.js reorders the chats or contacts.
  wrap("converse-dropdown.super.connectedCallback", function (original) {
    original();
    this.button?.addEventListener("click", this._onButtonClick);
  });

  // The heading does not notice that its contact has been unblocked.
  document.addEventListener("converse:dropdown:show", (/** @type {Model} */ { target }) => {
    target.closest("converse-chat-heading")?.requestUpdate();
  });
}

/** @param {Model} event */
function repairConfirmation({ target: { confirmation, onKeyDown } }) {
  if (!confirmation) return;

  // Cancelling rejects a promise, of which Converse.js keeps a second one that nobody catches.
  confirmation.reject = () => confirmation.resolve(false);

  // A closed confirmation would go on swallowing the Enter key of the whole page.
  confirmation.then(() => window.removeEventListener("keydown", onKeyDown));
}

/**
 * With `until(menu, "")`, Converse.js replaces a menu at each change of its chat, which closes it or loses a click.
 * @param {Model} part of a template of lit
 */
function dropPlaceholders(part) {
  const values = Array.isArray(part) ? part : part?.values;
  if (!Array.isArray(values)) return part;

  if (part._$litDirective$ && values[0] instanceof Promise) values.length = 1;
  else values.forEach(dropPlaceholders);
  return part;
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
