// Marks what is unread. Converse.js counts only the messages that arrive while the page is open, so the server's counts replace its own.

import { archiveOf, countUnread, followMarkers, publishMarker } from "./markers.js";
import { pause, wrap } from "./page.js";
import { condition, queryArchive } from "./xmpp.js";

/** @typedef {{jid: string, isRoom: boolean, unread: number, mentions: number, last: string}} Listed */

const CONVERSATIONS = "urn:xmppcluster:conversations:0";
const PAGES = 5;
// In milliseconds.
const DELAY = 1000;
const RETRY = 15000;

/** @param {Client} client */
export function install(client) {
  const { api, exports, state } = client;
  const counts = new Counts(client);

  for (const event of ["connected", "reconnected"]) api.listen.on(event, () => counts.refreshIn(0));
  api.listen.on("chatBoxesFetched", () => state.chatboxes.off("add", counts.added).on("add", counts.added));
  api.listen.on("MAMResult", ({ query, chatbox, messages }) => query.rsm.before || counts.loaded(chatbox, messages));
  followMarkers(client, (jid, id) => counts.follow(jid, id));

  // A room sends nothing of what was said between the list and the join.
  const refreshAfterJoins = converse.env.u.debounce(() => counts.refreshIn(0), DELAY);
  api.listen.on("enteredNewRoom", (room) => {
    counts.uncounted.add(room.get("jid"));
    refreshAfterJoins();
  });

  // Apps without XEP-0490 leave their markers only in the archive.
  document.addEventListener("visibilitychange", () => document.hidden || counts.refreshIn(DELAY));

  for (const { prototype } of [exports.ChatBox, exports.MUC]) {
    wrap(prototype, "handleUnreadMessage", function (original, message) {
      original(message);
      if (message?.get("body") && !message.get("is_archived")) counts.arrived(this, message);
    });
    wrap(prototype, "clearUnreadMsgCounter", function (original) {
      // Converse.js also clears a chat that it shows in a background tab.
      if (document.hidden) return;

      counts.read(this);
      return original();
    });
  }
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
  apply(chat, { jid, isRoom, unread, mentions, last }) {
    const isActive = this.active.has(jid);
    if (!isActive) this.newest.set(jid, last);
    if (!isActive && unread === 0) this.marked.set(jid, last);
    if (isVisible(chat)) this.read(chat);

    if (this.marked.get(jid) === this.newest.get(jid)) return show(chat, 0, 0);

    const counted = (/** @type {string} */ name) => (isActive && chat.get(name)) || 0;
    show(chat, Math.max(isRoom ? mentions : unread, counted("num_unread")), Math.max(unread, counted("num_unread_general")));
  }

  /**
   * @param {Model} chat
   * @param {Model} message
   */
  arrived(chat, message) {
    const jid = chat.get("jid");
    const id = message.get(`stanza_id ${archiveOf(this.client, chat)}`);

    // The list may have counted it already, or another device may have read it.
    if (message.get("is_delayed")) return this.refreshIn(DELAY);
    if (!id || message.get("edited")) return;

    this.active.add(jid);
    this.newest.set(jid, id);
    if (message.get("sender") === "me") this.follow(jid, id);
    else if (isVisible(chat)) this.read(chat);
  }

  /**
   * The user can read a history, and leave the chat, before the list has its newest message.
   * @param {Model} chat
   * @param {Model[]} messages the last page of its archive
   */
  loaded(chat, messages) {
    const ids = messages.filter((it) => it.body).map((it) => it[`stanza_id ${archiveOf(this.client, chat)}`]);
    const known = this.newest.get(chat.get("jid"));
    if (!isVisible(chat) || !ids.at(-1) || (known && !ids.includes(known))) return;

    this.newest.set(chat.get("jid"), ids.at(-1));
    this.read(chat);
  }

  /** @param {Model} chat */
  read(chat) {
    const jid = chat.get("jid");
    const id = this.newest.get(jid);
    if (!id || id === this.marked.get(jid)) return;

    this.marked.set(jid, id);
    publishMarker(this.client, chat, id).catch(() => this.marked.delete(jid));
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

  const page = await queryArchive(client, { fields: { with: jid }, max: 1, before: "" }).catch(() => undefined);
  return page?.messages.some(({ stanza }) => stanza.getElementsByTagNameNS(converse.env.Strophe.NS.MUC_USER, "x").length === 0);
}

/** @param {Model} chat */
function isVisible(chat) {
  return !chat.isHidden() && !chat.get("closed");
}

/**
 * @param {Model} chat
 * @param {number} badge the unread messages of a direct chat, or the mentions in a room
 * @param {number} all the unread messages of a room
 */
function show(chat, badge, all) {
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
