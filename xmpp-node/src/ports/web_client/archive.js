// Loads the open chat from the server's archive. What the browser has stored can lack any message, so it never ends a query.

import { advance, nextRank } from "./clock.js";
import { isOnline, Lost, unlessLost } from "./link.js";
import { partsOf, showOrphans } from "./timeline.js";
import { hasNoArchive, isChat, isRoom, queryArchive } from "./xmpp.js";

const PAGE = 25;
const PAGES_BACK = 12;
// In milliseconds.
const RETRY = 5000;

/** @type {WeakMap<Model, Loader>} */
const loaders = new WeakMap();
let pages = 0;

/** @param {Client} client */
export function install(client) {
  const { api, exports, state } = client;
  const refresh = (/** @type {Model} */ chat) => loaders.get(chat)?.refresh();

  // A new chat would send its own query before any event announces it.
  for (const { prototype } of [exports.ChatBox, exports.MUC])
    Object.defineProperty(prototype, "disable_mam", { get: () => true, set() {} });

  api.listen.on("chatBoxesInitialized", () => state.chatboxes.on("change:hidden change:closed", refresh));

  api.listen.on("afterMessagesFetched", (chat) => {
    if (!isChat(chat)) return;

    chat.messages.remove(gapsOf(chat));
    loaders.set(chat, new Loader(client, chat));
    refresh(chat);
  });
  api.listen.on("enteredNewRoom", refresh);
  api.listen.on("cluster:online", () => state.chatboxes.forEach(refresh));

  // The sender of a direct message learns its time and place only from the archive.
  api.listen.on("cluster:confirmed", (chat) => isRoom(chat) || refresh(chat));

  api.listen.on("cluster:recorded", ({ chat, part, parsed }) => part.isArchived || loaders.get(chat)?.arrived(part, parsed.is_delayed));
}

/**
 * The marks for messages that are not loaded, oldest first.
 * @param {Model} chat
 * @returns {Model[]}
 */
export function gapsOf(chat) {
  return chat.messages.filter((/** @type {Model} */ it) => it.fetchMissingMessages);
}

/**
 * Whether the gaps of a chat are all that it lacks.
 * @param {Model} chat
 */
export function isLoaded(chat) {
  return loaders.get(chat)?.isLoaded;
}

/**
 * @param {Element} stanza from the archive
 * @param {boolean} isReadable whether the chat has its text already
 */
function prepareDecryption(stanza, isReadable) {
  // Converse.js would look for the sender's keys under the full address.
  const author = stanza.querySelector(":scope > x > item[jid]");
  author?.setAttribute("jid", author.getAttribute("jid")?.split("/")[0] ?? "");

  // A second decryption fails at best, and at worst replaces the session with its sender.
  if (isReadable) for (const key of stanza.querySelectorAll("encrypted key")) key.remove();
}

class Loader {
  /** @type {string | undefined} the time up to which each message is loaded, or lies in a marked gap */
  until;
  isLoading = false;
  isLoaded = false;
  isOutdated = false;
  /** Whether a live stanza has arrived during a query. Its estimated time may put it among the results. */
  isOvertaken = false;
  /** The rank at which the last page has arrived. */
  lastRank = 0;

  /**
   * @param {Client} client
   * @param {Model} chat
   */
  constructor(client, chat) {
    this.client = client;
    this.chat = chat;
  }

  /** @returns {import("./versions.js").Part[]} */
  get parts() {
    return this.chat.messages.models.flatMap((/** @type {Model} */ it) => partsOf(this.client, it));
  }

  get isWanted() {
    const { chat } = this;
    return isOnline() && chat.collection && !chat.get("hidden") && !chat.get("closed") && (!isRoom(chat) || chat.isEntered());
  }

  /**
   * @param {import("./versions.js").Part} part
   * @param {boolean} hasTimestamp which its sender may have chosen
   */
  arrived(part, hasTimestamp) {
    this.isOvertaken ||= !!part.archiveId;
    if (this.isLoading) return;

    // Its decryption can outlast the query during which it has arrived.
    if (part.archiveId && (hasTimestamp || part.rank < this.lastRank)) this.refresh();
    else if (this.isLoaded && part.kind === "correction") this.finish();
  }

  async refresh() {
    this.isOutdated = true;
    this.isLoaded = false;
    if (this.isLoading || !this.isWanted) return;

    this.isLoading = true;
    this.isOutdated = false;
    try {
      await this.loadNewest();
      for (let again = 0; again < 3 && this.isOvertaken; again++) await this.loadNewest();
      this.finish();
    } catch (error) {
      if (hasNoArchive(error)) this.finish();
      else if (!(error instanceof Lost)) setTimeout(() => this.refresh(), RETRY);
      if (error instanceof TypeError) reportError(error);
    }

    this.isLoading = false;
    if (this.isOutdated) this.refresh();
  }

  async loadNewest() {
    this.isOvertaken = false;
    this.until = (await this.load("", this.until)) ?? this.until;

    // A backlog gets the time of its arrival, and would stay below newer messages until its page is loaded.
    for (let page = 0; page < PAGES_BACK; page++) {
      const gap = gapsOf(this.chat).at(-1);
      const isMisplaced = (/** @type {Model} */ it) => it.archiveId && !it.isArchived && it.time >= gap.get("time");
      if (!gap || this.isOvertaken || !this.parts.some(isMisplaced)) return;

      await this.fill(gap);
    }
  }

  /**
   * Loads one page, and marks what remains.
   * @param {string} before an id in the archive, or empty for its end
   * @param {string | undefined} start
   * @returns {Promise<string | undefined>} the time of its last entry
   */
  async load(before, start) {
    const { client, chat } = this;
    const to = isRoom(chat) ? chat.get("jid") : undefined;
    const fields = { with: to ? undefined : chat.get("jid"), start };
    const { messages, complete } = await unlessLost(queryArchive(client, { to, fields, max: PAGE, before }));
    this.lastRank = nextRank();

    // Among entries of the same millisecond, an earlier page precedes all that is loaded, and the last page follows it.
    pages++;
    const firstRank = (before ? -pages : pages) * PAGE;
    const readable = new Set(this.parts.filter((it) => !it.isUnreadable).map((it) => it.archiveId));
    const handled = messages.map(({ id, time, stanza, renamedTo }, index) => {
      prepareDecryption(stanza, readable.has(id));
      const place = { time: new Date(time).toISOString(), rank: firstRank + index };
      advance(chat, place.time);
      Object.assign(stanza, { place, renamedTo });
      return client.exports.handleMAMResult(chat, { messages: [stanza.closest("result")?.parentElement] }, {});
    });
    await Promise.allSettled(handled);
    await chat.msg_chain;

    if (!complete && messages.length > 0) this.markGap(messages[0], firstRank, start);
    return messages.at(-1)?.time;
  }

  /**
   * @param {import("./xmpp.js").Archived} next
   * @param {number} rank of that entry
   * @param {string | undefined} start
   */
  markGap({ id, time }, rank, start) {
    const place = { time: new Date(time).toISOString(), rank: rank - 0.5 };
    const gap = new this.client.exports.MAMPlaceholderMessage({ id: `gap ${id}`, before: id, start, ...place });
    gap.set({ template_hook: "getMessageTemplate" });

    // Converse.js would also remove the mark if the query fails.
    gap.fetchMissingMessages = () => this.fill(gap).then(() => this.finish(), console.warn);
    this.chat.messages.add(gap);
  }

  /** @param {Model} gap */
  async fill(gap) {
    gap.loading ??= this.load(gap.get("before"), gap.get("start")).finally(() => delete gap.loading);
    await gap.loading;
    this.chat.messages.remove(gap);
  }

  finish() {
    this.isLoaded = true;
    if (gapsOf(this.chat).length === 0) showOrphans(this.client, this.chat);
    this.client.api.trigger("cluster:loaded", this.chat);
  }
}
