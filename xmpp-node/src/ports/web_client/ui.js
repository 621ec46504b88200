// The elements of our own dialogs, and the bar at the top. Strings always become text, never markup.

/** @typedef {Node | string | false | null | undefined} Child */

/**
 * Creates an element. Functions such as `onclick` become listeners; false and absent values are left out.
 * @template {keyof HTMLElementTagNameMap} Tag
 * @param {Tag} tag
 * @param {Record<string, string | number | boolean | null | undefined | ((event: Model) => unknown)>} attributes
 * @param {(Child | Child[])[]} children
 */
export function h(tag, attributes = {}, ...children) {
  const element = document.createElement(tag);
  for (const [name, value] of Object.entries(attributes)) {
    if (typeof value === "function") element.addEventListener(name.slice(2), value);
    else if ((value ?? false) !== false) element.setAttribute(name, value === true ? "" : String(value));
  }

  for (const child of children.flat()) if (child) element.append(child);
  return element;
}

/**
 * @param {string} label
 * @param {HTMLElement} input
 * @param {string} [hint]
 */
export function field(label, input, hint) {
  const text = h("span", {}, label, hint && h("span", { class: "hint" }, hint));
  return input.matches("[type=checkbox], [type=radio]") ? h("label", { class: "choice" }, input, text) : h("label", {}, text, input);
}

/**
 * A form that shows the message of an error which `submit` throws.
 * @param {string} label of its button
 * @param {(data: FormData) => unknown} submit
 * @param {(Child | Child[])[]} children
 */
export function form(label, submit, ...children) {
  const failure = h("p", { class: "error", role: "alert" });
  const button = h("button", { type: "submit", class: "primary" }, label);
  const element = h("form", {}, ...children, failure, button);

  element.addEventListener("submit", async (event) => {
    event.preventDefault();
    failure.replaceChildren();
    button.disabled = true;
    try {
      await submit(new FormData(element));
    } catch (error) {
      failure.textContent = error instanceof Error ? error.message : "The server has refused the request.";
      if (error instanceof TypeError) reportError(error);
    } finally {
      button.disabled = false;
    }
  });
  return element;
}

/**
 * Opens a dialog, which is removed when it closes.
 * @param {string} title
 * @param {(Child | Child[])[]} children
 */
export function dialog(title, ...children) {
  const close = h("button", { type: "button", class: "dismiss", "aria-label": "Close" }, "×");
  const element = h("dialog", { class: "own modal show", "aria-label": title }, h("h2", {}, title), ...children, close);
  close.addEventListener("click", () => element.close());
  element.addEventListener("close", () => element.remove());

  document.body.append(element);
  element.showModal();
  return element;
}

/**
 * Adds a button to the bar. It is visible while the user is logged in.
 * @param {string} label
 * @param {() => unknown} onclick
 */
export function barButton(label, onclick) {
  const button = h("button", { type: "button", onclick }, label);
  document.querySelector("#site a")?.before(button);
  return button;
}

/** @param {string} text for the bar; empty to remove the last one */
export function notice(text) {
  document.getElementById("connection")?.replaceChildren(...(text ? [text] : []));
}

/**
 * @param {Client} client
 * @param {string} body
 */
export function warn({ api }, body) {
  api.toast.show(body, { type: "warning", body });
}

/**
 * Calls `place` whenever the area of messages appears, changes or goes. Converse.js has no hook for the parts around it.
 * @param {(messages: Element | undefined, chat: Model) => void} place
 */
export function besideMessages(place) {
  const areas = document.getElementsByClassName("chat-content");
  /** @type {Model} */
  let known;
  /** @type {Model} */
  let chat;

  new MutationObserver(() => {
    const content = areas[0]?.firstElementChild;
    if (content === known && known?.model === chat) return;

    known = content;
    chat = known?.model;
    place(areas[0], chat);
  }).observe(document.body, { childList: true, subtree: true });
}
