// Marks what is unread. Converse.js counts only the messages that arrive while the page is open, so the server's counts replace its own.

import { hasFocus, isForAll, isMentioned } from "./attention.js";
import { unlessLost } from "./link.js";
import { archiveOf, countUnread, followMarkers, publishMarker } from "./markers.js";
import { pause } from "./page.js";
import { condition, isChat, isRoom, queryArchive } from "./xmpp.js";

/** @typedef {{jid: string, isRoom: boolean, unread: number, mentions: number, last: string}} Listed */

const CONVERSATIONS = "urn:xmppcluster:conversations:0";
const PAGES = 5;
// In milliseconds.
const DELAY = 1000;
const RETRY = 15000;

/** @param {Client} client */
export function install(client) {
  const { api, state } = client;
  const counts = new Counts(client);

  for (const event of ["connected", "reconnected"]) api.listen.on(event, () => counts.refreshIn(0));
  api.listen.on("chatBoxesFetched", () => state.chatboxes.off("add", counts.added).on("add", counts.added));
  api.listen.on("cluster:loaded", (chat) => counts.loaded(chat));
  api.listen.on("cluster:message", ({ chat, message, rank, isDelayed }) => counts.arrived(chat, message, rank, isDelayed));
  followMarkers(client, (jid, id) => counts.follow(jid, id));

  // A room sends nothing of what was said between the list and the join.
  const refreshAfterJoins = converse.env.u.debounce(() => counts.refreshIn(0), DELAY);
  api.listen.on("enteredNewRoom", (room) => {
    counts.uncounted.add(room.get("jid"));
    refreshAfterJoins();
  });

  // Apps without XEP-0490 leave their markers only in the archive.
  document.addEventListener("visibilitychange", () => document.hidden || counts.refreshIn(DELAY));

  followFocus(client, counts);
}

/**
 * Converse.js takes a chat as read whenever it is visible, also on a second screen.
 * @param {Client} client
 * @param {Counts} counts
 */
function followFocus({ api, state }, counts) {
  const readVisible = () => state.chatboxes?.filter(isVisible).forEach(counts.read, counts);
  const allowMarkers = () => api.settings.set("send_chat_markers", document.hasFocus() ? ["received", "displayed"] : ["received"]);

  allowMarkers();
  for (const event of ["focus", "blur", "visibilitychange"]) {
    addEventListener(event, allowMarkers);
    addEventListener(event, readVisible);
  }

  api.listen.on("afterMessagesFetched", (chat) => isChat(chat) && chat.ui.on("change:scrolled", readVisible));
  api.listen.on("chatBoxesInitialized", () => {
    state.chatboxes.on("change:hidden change:closed", readVisible);
    state.chatboxes.on("change:num_unread change:num_unread_general", (/** @type {Model} */ chat) => {
      if (chat.counts) show(chat, chat.counts.badge, chat.counts.all);
    });
  });
}

class Counts {
  /** @param {Client} client */
  constructor(client) {
    this.client = client;
    /** @type {Map<string, string>} the id of the newest message of each chat */
    this.newest = new Map();
    /** @type {Map<string, string>} the id up to which the server knows that it is read */
    this.marked = new Map();
    /** @type {Map<string, Listed>} the rooms that Converse.js has not opened yet */
    this.unopened = new Map();
    /** @type {Set<string>} the chats with messages that the requested list may lack */
    this.active = new Set();
    /** @type {Set<string>} the rooms that need a new count */
    this.uncounted = new Set();
    this.refreshing = Promise.resolve();
    this.isScheduled = false;
  }

  /** @param {number} delay */
  refreshIn(delay) {
    if (this.isScheduled) return;
    this.isScheduled = true;

    this.refreshing = this.refreshing.then(async () => {
      await pause(delay);
      this.isScheduled = false;
      await this.refresh().catch(reportError);
    });
  }

  async refresh() {
    const { api } = this.client;
    let before = null;
    for (let page = 0; page < PAGES && api.connection.authenticated(); page++) {
      this.active.clear();
      const list = await this.request(before);
      await Promise.all([api.waitUntil("chatBoxesFetched"), api.waitUntil("rosterContactsFetched")]);
      await Promise.all([...(list?.children ?? [])].map((item) => this.take(parse(item))));

      before = list?.getAttribute("next");
      if (!before) return this.countUnlisted();
    }
  }

  /** The list lacks the rooms of other servers, and those with a password. A slow one must not delay the next list. */
  countUnlisted() {
    for (const jid of this.uncounted) {
      const room = this.client.state.chatboxes.get(jid);
      if (!room?.features?.get("mam_enabled")) continue;

      const counting = countUnread(this.client, room).catch(() => undefined);
      counting.then((listed) => listed && this.apply(room, listed));
    }
    this.uncounted.clear();
  }

  /**
   * @param {string | null | undefined} before
   * @returns {Promise<Element | undefined>} nothing if the server has no list now
   */
  async request(before) {
    const request = converse.env.$iq({ type: "get" }).c("conversations", { xmlns: CONVERSATIONS, ...(before && { before }) });
    try {
      return (await this.client.api.sendIQ(request)).firstElementChild;
    } catch (error) {
      if (["timeout", "resource-constraint"].includes(condition(error))) setTimeout(() => this.refreshIn(0), RETRY);
    }
  }

  /** @param {Listed} listed */
  async take(listed) {
    const { api, state } = this.client;
    const { jid, isRoom, unread } = listed;
    if (isRoom) this.uncounted.delete(jid);

    const isOpen = state.chatboxes.get(jid) && !state.chatboxes.get(jid).get("closed");
    if (!isRoom && unread > 0 && !isOpen && !state.blocklist?.get(jid) && (await isPerson(this.client, jid))) {
      await api.chats.get(jid, { closed: false, hidden: true }, true);
    }

    const chat = state.chatboxes.get(jid);
    if (chat?.get("type") === (isRoom ? "chatroom" : "chatbox")) this.apply(chat, listed);
    else if (isRoom) this.unopened.set(jid, listed);
  }

  added = (/** @type {Model} */ chat) => {
    const listed = this.unopened.get(chat.get("jid"));
    this.unopened.delete(chat.get("jid"));
    if (listed) this.apply(chat, listed);
  };

  /**
   * @param {Model} chat
   * @param {Listed} listed
   */
  apply(chat, listed) {
    const { jid, unread, last } = listed;
    chat.listed = listed;

    const isActive = this.active.has(jid);
    if (!isActive) this.newest.set(jid, last);
    if (!isActive && unread === 0) this.marked.set(jid, last);
    if (this.marked.get(jid) === this.newest.get(jid)) return show(chat, 0, 0);

    const counted = (isActive && chat.counts) || { badge: 0, all: 0 };
    show(chat, Math.max(badgeOf(chat, listed), counted.badge), Math.max(unread, counted.all));
    if (isVisible(chat)) this.read(chat);
  }

  /**
   * @param {Model} chat
   * @param {Model} message
   * @param {number} rank of its arrival
   * @param {boolean} isDelayed
   */
  arrived(chat, message, rank, isDelayed) {
    const jid = chat.get("jid");
    const id = message.get(`stanza_id ${archiveOf(this.client, chat)}`);
    const isOwn = message.get("sender") === "me";
    if (!isOwn && isVisible(chat)) chat.sendMarkerForMessage(message);

    if (!isOwn && !isVisible(chat)) {
      this.count(chat, message);

      // The list has overtaken this message and some before it, which are now counted twice.
      if (id && id === chat.listed?.last) show(chat, badgeOf(chat, chat.listed), chat.listed.unread);
    }

    // The list may have counted it already, or another device may have read it.
    if (isDelayed) return this.refreshIn(DELAY);
    if (!id || rank < chat.newestRank) return;

    chat.newestRank = rank;
    this.active.add(jid);
    this.newest.set(jid, id);
    if (isOwn) this.follow(jid, id);
    else if (isVisible(chat)) this.read(chat);
  }

  /**
   * @param {Model} chat
   * @param {Model} message
   */
  count(chat, message) {
    const isPersonal = !isRoom(chat) || isMentioned(this.client, message);
    const callsAll = !isPersonal && isForAll(message);
    if (callsAll) chat.callsToAll = (chat.callsToAll ?? 0) + 1;

    const all = chat.get(isRoom(chat) ? "num_unread_general" : "num_unread");
    show(chat, chat.get("num_unread") + Number(isPersonal || callsAll), all + 1);
  }

  /**
   * The user can read a history, and leave the chat, before the list has its newest message.
   * @param {Model} chat
   */
  async loaded(chat) {
    if (!isVisible(chat)) return;

    /** @type {Model[]} */
    const said = chat.messages.filter((/** @type {Model} */ it) => it.get("body") && it.get("sender") === "them");
    const ids = said.map((it) => it.get(`stanza_id ${archiveOf(this.client, chat)}`));

    // A marker must not precede the first list, which says where the unread messages begin.
    if (!this.newest.has(chat.get("jid"))) await this.refreshing;
    const known = this.newest.get(chat.get("jid"));
    if (!ids.at(-1) || (known && !ids.includes(known))) return;

    this.newest.set(chat.get("jid"), ids.at(-1));
    this.read(chat);
  }

  /** @param {Model} chat */
  read(chat) {
    const jid = chat.get("jid");
    const id = this.newest.get(jid);
    if (chat.counts?.all > 0) {
      if (id) this.client.api.trigger("cluster:read", { chat, count: chat.counts.all, last: id });
      chat.sendMarkerForMessage(chat.messages.last());
    }

    show(chat, 0, 0);
    if (!id || id === this.marked.get(jid)) return;

    this.marked.set(jid, id);
    unlessLost(publishMarker(this.client, chat, id)).catch(() => this.marked.delete(jid));
  }

  /**
   * A device has read a chat up to a message.
   * @param {string} jid
   * @param {string} id
   */
  follow(jid, id) {
    const chat = this.client.state.chatboxes.get(jid);
    if (chat && id === this.newest.get(jid)) {
      this.marked.set(jid, id);
      show(chat, 0, 0);
    } else if (chat && !isVisible(chat)) {
      this.uncounted.add(jid);
      this.refreshIn(DELAY);
    }
  }
}

/**
 * A direct chat can also be with an occupant, or with a room that has sent an invitation.
 * @param {Client} client
 * @param {string} jid
 */
async function isPerson(client, jid) {
  const { state } = client;
  if (jid.includes("/")) return false;
  if (state.roster?.get(jid) || jid.endsWith(`@${state.session.get("domain")}`)) return true;

  const page = await unlessLost(queryArchive(client, { fields: { with: jid }, max: 1, before: "" })).catch(() => undefined);
  return page?.messages.some(({ stanza }) => stanza.getElementsByTagNameNS(converse.env.Strophe.NS.MUC_USER, "x").length === 0);
}

/**
 * The server does not count "@all" as a mention.
 * @param {Model} chat
 * @param {Listed} listed
 */
function badgeOf(chat, { isRoom, unread, mentions }) {
  return isRoom ? Math.min(unread, mentions + (chat.callsToAll ?? 0)) : unread;
}

/** @param {Model} chat */
function isVisible(chat) {
  return isChat(chat) && hasFocus(chat) && !chat.ui.get("scrolled");
}

/**
 * @param {Model} chat
 * @param {number} badge the unread messages of a direct chat, or the mentions in a room
 * @param {number} all the unread messages of a room
 */
function show(chat, badge, all) {
  chat.counts = { badge, all };
  if (all === 0) chat.callsToAll = 0;

  const counters = { num_unread: badge, ...(chat.get("type") === "chatroom" && { num_unread_general: all }) };
  if (Object.entries(counters).some(([name, value]) => chat.get(name) !== value)) converse.env.u.safeSave(chat, counters);
}

/**
 * @param {Element} item
 * @returns {Listed}
 */
function parse(item) {
  const [jid, last, unread, mentions] = ["jid", "last", "unread", "mentions"].map((name) => item.getAttribute(name) ?? "");
  return { jid, last, isRoom: item.localName === "room", unread: Number(unread), mentions: Number(mentions) };
}
