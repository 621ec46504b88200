// The list of conversations. The server orders it and counts what is unread, and live messages continue from there.

import { computed, signal } from "@preact/signals";
import { messagesOf } from "../model/messages";
import { type Address, nameOfChat } from "../model/part";
import { type Listed, listConversations } from "../protocol/archive";
import { readRow } from "../protocol/incoming";
import { NS } from "../protocol/ns";
import { items, markerOf, type Notification } from "../protocol/pubsub";
import { isRefusal } from "../protocol/stanza";
import { Conversation } from "./conversation";
import { inheritTexts } from "./inheritance";
import { chatOfKey } from "./kept";
import { inBackground } from "./problems";
import type { Room } from "./room";
import type { Session } from "./session";
import { batched, Queue } from "./waiting";

const MAX_PAGES = 5;
// In milliseconds.
const DELAY = 1000;
const RETRY = 15_000;

export class Conversations {
  private readonly all = signal<ReadonlyMap<string, Conversation>>(new Map());
  private readonly lists = new Queue();
  /** The chats that one of the server's lists has had. */
  private readonly known = new Set<Conversation>();

  /** Newest first. */
  readonly listed = computed(() => {
    const shown = [...this.all.value.values()].filter((it) => it.isListed);
    const recency = (it: Conversation) => it.recency.value ?? Number.MIN_SAFE_INTEGER;
    return shown.sort((one, other) => recency(other) - recency(one) || one.name.value.localeCompare(other.name.value));
  });

  readonly refreshSoon = batched(DELAY, () => inBackground(this.refresh()));

  readonly markWatchedSoon = batched(DELAY / 2, () => {
    for (const conversation of this.all.peek().values()) if (conversation.isWatched) conversation.markRead();
  });

  constructor(private readonly session: Session) {
    session.store.follow((table, key) => table === "kept" && this.all.peek().get(chatOfKey(key))?.timeline.readKeptSoon());

    // Apps without XEP-0490 leave their markers only in the archive.
    document.addEventListener("visibilitychange", () => document.hidden || this.refreshSoon());
  }

  get(address: Address): Conversation {
    const known = this.all.peek().get(nameOfChat(address));
    if (known) return known;

    const conversation = new Conversation(this.session, address);
    this.all.value = new Map(this.all.peek()).set(nameOfChat(address), conversation);
    return conversation;
  }

  /** Lists the chats of which only this browser knows. */
  restore(): void {
    const { notes, outbox } = this.session;
    for (const address of [...notes.all("unlisted"), ...outbox.entries.peek().map((it) => it.chat)]) this.get(address).recency.value ??= 0;
  }

  /** A resumed session has missed nothing, but the archive may have erased something before a new one. */
  reconnected(isResumed: boolean): void {
    for (const { timeline } of this.all.peek().values()) {
      if (timeline.isOpen) inBackground(isResumed && timeline.isLoaded.peek() ? timeline.catchUp() : timeline.reopen());
    }
    if (isResumed) inBackground(this.refresh());
  }

  /** A room sends nothing of what was said before the join. */
  entered(room: Room): void {
    const conversation = this.get({ kind: "room", jid: room.jid });
    if (conversation.timeline.isOpen) inBackground(conversation.timeline.catchUp());
    this.refreshSoon();
    inBackground(this.countUnlisted(conversation, room));
    inBackground(inheritTexts(this.session, room));
    if (room.canEncrypt) inBackground(this.session.omemo().then((it) => it?.backlog.entered(room.jid)));
  }

  takeMarkers({ items }: Notification): void {
    for (const item of items) {
      const conversation = [...this.all.peek().values()].find((it) => it.address.jid === item.attrs.id);
      if (!conversation?.takeMarker(markerOf(item))) this.refreshSoon();
    }
  }

  refresh(): Promise<void> {
    return this.lists.run(() => this.takeList());
  }

  /** A chat that seems new can be with a person who has just been renamed. Only the server's list reveals that. */
  checkIfNew(conversation: Conversation): Promise<void> {
    return this.lists.run(() => (conversation.room || this.known.has(conversation) ? undefined : this.takeList()));
  }

  private async takeList(): Promise<void> {
    const changes = new Map([...this.all.peek().values()].map((it) => [it, it.changes]));
    const listed = await this.list();

    for (const [position, counts] of listed.entries()) {
      const conversation = this.get(counts.chat);
      this.known.add(conversation);
      inBackground(conversation.followRename(counts.former));

      const isOutdated = conversation.changes !== (changes.get(conversation) ?? 0);
      if (isOutdated && !conversation.isWatched) this.refreshSoon();
      if (isOutdated) continue;

      conversation.recency.value = -position;
      conversation.takeCounts(counts);
    }
  }

  private async list(): Promise<Listed[]> {
    const { link, rooms, context } = this.session;
    const all: Listed[] = [];
    let before: string | undefined;
    try {
      for (let pages = 0; pages < MAX_PAGES; pages++) {
        const page = await link.ask(listConversations(before));
        all.push(...page.listed);
        before = page.next;
        if (!before) break;
      }
    } catch (error) {
      if (isRefusal(error, "resource-constraint")) setTimeout(this.refreshSoon, RETRY);
      throw error;
    }

    // The invitation of a room counts as a direct message from its address.
    const isInvitation = async ({ chat }: Listed) =>
      chat.kind === "direct" && !chat.jid.includes("/") && (context.isRoom(chat.jid) || (await rooms.isOwn(chat.jid)));
    const invitations = await Promise.all(all.map(isInvitation));
    return all.filter((_, at) => !invitations[at]);
  }

  /** The server's list lacks the rooms of other servers, and those with a password. */
  private async countUnlisted(conversation: Conversation, room: Room): Promise<void> {
    const { archive, link, rooms, context } = this.session;
    const isListed = !room.has("muc_passwordprotected") && (await rooms.isOwn(room.jid));
    if (isListed || !room.has(NS.mam)) return;

    const { rows } = await archive.query({ chat: conversation.address, max: 100, before: "" });
    const stored = await link
      .ask(items(undefined, NS.displayed, room.jid))
      .catch((error) => (isRefusal(error, "item-not-found") ? [] : Promise.reject(error)));
    const parts = rows.map((it) => readRow(it, conversation.address, context));
    const read = parts.findLastIndex(
      (it) => it.archiveId === markerOf(stored[0]) || (conversation.isOwn(it) && it.content.kind === "text"),
    );

    const unread = messagesOf(parts.slice(read + 1), { isFromStart: false }).filter((it) => !it.removal);
    const mentions = unread.filter((it) => conversation.mentionsUser(it.text?.body ?? "")).length;
    conversation.takeCounts({ unread: unread.length, mentions, last: (unread.at(-1)?.original ?? parts[read])?.archiveId });
  }
}
