// The dialog that finds people and messages. Converse.js has no search.

import { chatOf, neighbours, Search, scrollToHit } from "./history.js";
import { settings } from "./page.js";
import { findPeople } from "./people.js";
import { barButton, besideMessages, dialog, field, form, h } from "./ui.js";

/** @import {Chat, Message} from "./history.js" */

const MOST_WORDS = 16;
const MOST_PEOPLE = 8;
const EXCERPT = 160;
const DATE = new Intl.DateTimeFormat(undefined, { dateStyle: "medium", timeStyle: "short" });

/** @param {Client} client */
export function install(client) {
  barButton("Search", () => new SearchDialog(client));
  returnToNewest(client);

  client.api.listen.on("getHeadingButtons", (/** @type {Model} */ view, /** @type {object[]} */ buttons) => {
    const handler = (/** @type {Event} */ event) => {
      event.preventDefault();
      new SearchDialog(client, chatOf(view.model));
    };
    const label = "Search this chat";
    return [{ name: "search", i18n_text: label, i18n_title: label, a_class: "search-chat", icon_class: "fa-filter", handler }, ...buttons];
  });
}

/** @param {Client} client */
function returnToNewest({ api }) {
  // Converse.js scrolls the wrong element when the user writes, or clicks on the note about unread messages.
  api.listen.on("chatBoxScrolledDown", () => document.querySelector(".chat-content__messages")?.scrollTo({ top: 0 }));

  // A chat reopens at its end, but would still count as scrolled up, and so stay unread.
  besideMessages((_, chat) => chat?.ui.set({ scrolled: false }));
}

class SearchDialog {
  /** @type {Search | undefined} */
  search;
  /** Matches the words of the search. */
  pattern = /$^/;
  status = h("p", { class: "hint", role: "status" });
  people = h("div");
  hits = h("ul", { class: "list", "aria-label": "Messages" });
  more = h("button", { type: "button", hidden: true, onclick: () => this.showMore() }, "Older messages");

  /**
   * @param {Client} client
   * @param {Chat} [only]
   */
  constructor(client, only) {
    this.client = client;
    this.only = only;

    const input = h("input", { type: "search", name: "text", required: true, autofocus: true, autocomplete: "off", maxlength: 256 });
    const hint = settings.omemo ? "Encrypted messages cannot be searched." : undefined;
    const query = form("Search", () => this.start(input.value.trim()), field(only ? "Words" : "Words or a name", input, hint));
    this.overview = h("div", { class: "search" }, query, this.people, this.status, this.hits, this.more);

    this.element = dialog(only ? `Search in ${only.title}` : "Search", this.overview);
    this.element.addEventListener("close", () => this.cancel());
  }

  cancel() {
    if (this.search) this.search.isCancelled = true;
  }

  /** @param {string} text */
  start(text) {
    const words = text.split(/\s+/);
    if (!text || words.length > MOST_WORDS) throw new Error(`Enter 1 to ${MOST_WORDS} words.`);
    if (!this.client.api.connection.connected()) throw new Error("There is no connection. Try again in a moment.");

    this.cancel();
    this.search = new Search(this.client, text, this.only);
    this.pattern = new RegExp(`(${words.map((word) => word.replace(/[$()*+.?[\\\]^{|}]/g, "\\$&")).join("|")})`, "iu");
    this.people.replaceChildren();
    this.hits.replaceChildren();

    // Neither is awaited, so that a slow archive does not delay the next search.
    if (!this.only) this.showPeople(this.search);
    this.showMore();
  }

  /** @param {Search} search */
  async showPeople(search) {
    const people = await findPeople(this.client, search.text);
    if (search.isCancelled || people.length === 0) return;

    const rows = people.slice(0, MOST_PEOPLE).map(({ jid, name }) => {
      const onclick = () => this.openChat({ jid, title: name, isRoom: false });
      return h(
        "li",
        {},
        h("button", { type: "button", onclick }, h("strong", {}, name), " ", name !== jid && h("span", { class: "hint" }, jid)),
      );
    });
    const rest = people.length > MOST_PEOPLE && h("li", { class: "hint" }, "More people match. Enter more of the name.");
    this.people.append(h("h3", {}, "People"), h("ul", { class: "list", "aria-label": "People" }, rows, rest));
  }

  async showMore() {
    const { search } = this;
    if (!search) return;

    this.more.hidden = true;
    this.status.textContent = "Searching…";
    const page = await search.nextPage();
    if (search.isCancelled) return;

    const isFurther = this.hits.hasChildNodes();
    const buttons = page.map((hit) => {
      const content = this.message(hit, this.excerpt(hit.text), !this.only);
      return h("button", { type: "button", onclick: (event) => this.showHit(hit, event.currentTarget) }, content);
    });
    this.hits.append(...buttons.map((button) => h("li", {}, button)));
    if (isFurther) buttons[0]?.focus();

    const count = this.hits.children.length;
    const found = `${count || "No"} message${count === 1 ? "" : "s"} found${search.hasMore ? " so far" : ""}.`;
    this.status.textContent = search.failed.length > 0 ? `${found} Not searched: ${search.failed.join(", ")}.` : found;
    this.more.hidden = !search.hasMore;
  }

  /**
   * A chat cannot jump far into its history, so the dialog shows the neighbours itself.
   * @param {Message} hit
   * @param {HTMLElement} opener
   */
  async showHit(hit, opener) {
    const row = (/** @type {Message} */ it) => h("li", { class: it === hit && "current" }, this.message(it, it.text, false));
    const goBack = () => {
      view.remove();
      this.overview.hidden = false;
      opener.focus();
    };

    const list = h("ul", { class: "list" }, row(hit));
    const back = h("button", { type: "button", onclick: goBack }, "Back");
    const open = h("button", { type: "button", class: "primary", onclick: () => this.openHit(hit) }, "Open chat");
    const view = h("div", { class: "search" }, h("div", { class: "row" }, back, h("h3", {}, hit.chat.title), open), list);
    this.overview.hidden = true;
    this.overview.after(view);
    back.focus();

    const failure = h("p", { class: "error", role: "alert" });
    const side = async (/** @type {"before" | "after"} */ direction, /** @type {string} */ label) => {
      let edge = hit;
      const extend = async () => {
        button.disabled = true;
        failure.replaceChildren();
        try {
          const { nearestFirst, hasMore } = await neighbours(this.client, edge, direction);
          for (edge of nearestFirst) list[direction === "before" ? "prepend" : "append"](row(edge));
          button.hidden = !hasMore;
        } catch {
          failure.textContent = "The messages around this one could not be loaded.";
        }
        button.disabled = false;
      };
      const button = h("button", { type: "button", onclick: extend }, label);
      list[direction](button);
      await extend();
    };

    view.append(failure);
    await Promise.all([side("before", "Earlier"), side("after", "Later")]);
    list.querySelector(".current")?.scrollIntoView({ block: "nearest" });
  }

  /** @param {Message} hit */
  async openHit(hit) {
    const chat = await this.openChat(hit.chat);
    if (!chat || (await scrollToHit(this.client, chat, hit))) return;

    chat.createMessage({ type: "info", message: "The message that you have found is further back.", is_ephemeral: true });
  }

  /** @param {Chat} chat */
  openChat({ jid, isRoom }) {
    const { api } = this.client;
    this.element.close();
    return (isRoom ? api.rooms : api.chats).open(jid, {}, true);
  }

  /**
   * @param {Message} message
   * @param {string} text
   * @param {boolean} namesChat
   */
  message({ author, chat, time, isEdit, isEncrypted }, text, namesChat) {
    const place = namesChat && chat.title !== author && ` ${chat.isRoom ? "in" : "to"} ${chat.title}`;
    const who = h("span", {}, h("strong", { dir: "auto" }, author), h("span", { class: "hint" }, place, isEdit && " (edited)"));
    const marked = text.split(this.pattern).map((part, at) => (at % 2 ? h("mark", {}, part) : part));
    return [
      h("span", { class: "row" }, who, h("time", { datetime: time.toISOString() }, DATE.format(time))),
      h("span", { class: "said", dir: "auto" }, isEncrypted ? h("em", {}, "Encrypted message") : marked),
    ];
  }

  /** @param {string} text */
  excerpt(text) {
    const start = Math.max(0, Math.min(text.search(this.pattern) - EXCERPT / 4, text.length - EXCERPT));
    // Cutting can leave half of a surrogate pair.
    const part = text.slice(start, start + EXCERPT).replace(/[\s\p{Cs}]+/gu, " ");
    return `${start > 0 ? "…" : ""}${part}${start + EXCERPT < text.length ? "…" : ""}`;
  }
}
