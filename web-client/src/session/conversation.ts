// One room or direct chat: what the user does in it, and what is unread.

import { computed, signal } from "@preact/signals";
import { t } from "../locales";
import { type Message, newestRow } from "../model/messages";
import type { Action, Address, Part } from "../model/part";
import { mentions } from "../model/words";
import type { Listed } from "../protocol/archive";
import { readRow, type Said } from "../protocol/incoming";
import { bareOf, localOf, resourceOf } from "../protocol/jid";
import { NS } from "../protocol/ns";
import { chatState, displayedMarker, receipt } from "../protocol/outgoing";
import { publishMarker } from "../protocol/pubsub";
import { cleaned } from "../protocol/xml";
import { isUnavailable } from "./archive";
import type { Draft } from "./notes";
import { notify, withdrawNotification } from "./notifications";
import { inBackground, Problem } from "./problems";
import type { Room } from "./room";
import type { Session } from "./session";
import { Timeline } from "./timeline";

/** How long somebody counts as typing, and how often the page says so of its user. In milliseconds. */
const TYPING = 12_000;
const TYPING_REPEAT = 8000;
/** After this time without a key stroke, the user has stopped typing. */
const TYPING_PAUSE = 5000;
/** Receipts, markers and reactions can follow the newest message. */
const RECENT_ROWS = 20;

export class Conversation {
  readonly timeline: Timeline;
  readonly room?: Room;
  readonly unread = signal(0);
  readonly mentions = signal(0);
  /** Orders the list. A direct chat without it is not listed. */
  readonly recency = signal<number | undefined>(undefined);
  /** The archive's id of the newest message. */
  readonly last = signal<string | undefined>(undefined);
  /** How many messages up to which one were unread when the user came. It outlasts the counts, for the line that marks them. */
  readonly missed = signal<{ count: number; last: string } | undefined>(undefined);
  readonly typists = signal<readonly Part[]>([]);

  readonly name = computed(() => {
    const { jid } = this.address;
    const nick = resourceOf(jid);
    if (this.room) return this.room.name.value;
    return nick ? `${nick} (${this.session.rooms.all.value.get(bareOf(jid))?.name.value ?? bareOf(jid)})` : this.session.people.nameOf(jid);
  });

  /** What asks for the user's attention. */
  readonly badge = computed(() => (this.room ? this.mentions.value : this.unread.value));

  /** Whether the user sees its newest messages in a window with the focus. */
  isWatched = false;
  /** Counts the changes of the counts, so that an older list does not undo them. */
  changes = 0;
  /** The id up to which the server knows that it is read. */
  private marked?: string;
  /** When the others were last told that the user is typing, unless they know that it has ended. */
  private typedAt = 0;
  private typingPause?: number;
  /** The connection during which the archive has ended in plain text, unless an encrypted message has arrived since. */
  private endsPlainIn?: AbortSignal;

  constructor(
    private readonly session: Session,
    readonly address: Address,
  ) {
    this.timeline = new Timeline(session, address);
    this.room = address.kind === "room" ? session.rooms.get(address.jid) : undefined;
  }

  /** Only the user switches it off. */
  get encrypts(): boolean {
    return this.session.locks.isClosed(this.address.jid);
  }

  set encrypts(isOn: boolean) {
    this.session.locks.choose(this.address.jid, isOn);
  }

  get canEncrypt(): boolean {
    const { jid } = this.address;
    const room = this.session.rooms.find(bareOf(jid));
    return this.session.hasOmemo && (this.room || resourceOf(jid) ? !!room?.canEncrypt : true);
  }

  /** Whether an encrypted message would close the lock. */
  private get isUndecided(): boolean {
    return this.canEncrypt && !this.session.locks.hasChoice(this.address.jid);
  }

  get canWrite(): boolean {
    return !this.room || (this.room.presence.value.is !== "outside" && this.room.self.value?.role !== "visitor");
  }

  /** Closes the lock when the newest message is encrypted, also for other devices, unless the user has made a choice. */
  followEncryption(): void {
    const isSent = ({ pending, original }: Message) => !pending.includes(original.id ?? "");
    const newest = this.timeline.messages.value.findLast((it) => !it.removal && isSent(it));
    if (newest?.isEncrypted && this.isUndecided) this.session.locks.follow(this.address.jid);
  }

  /** Whether the lock is closed, once the page knows the newest message. The user may have written before it was loaded. */
  async mustEncrypt(): Promise<boolean> {
    const { link, locks } = this.session;
    const connection = link.signal;
    if (this.isUndecided && this.endsPlainIn !== connection) {
      const isEncrypted = await this.endsEncrypted().catch((error) => (isUnavailable(error) ? false : Promise.reject(error)));
      if (!isEncrypted) this.endsPlainIn = connection;
      else if (this.isUndecided) locks.follow(this.address.jid);
    }
    return this.encrypts;
  }

  /** An action can reach the server after the page has given it up. It must not appear as both sent and not sent. */
  followArrivals(): void {
    const { outbox } = this.session;
    for (const { id } of outbox.failedIn(this.address)) {
      if (this.timeline.parts.value.some((it) => it.originId === id && this.isOwn(it))) inBackground(outbox.remove(id));
    }
  }

  /** The chat with the address that the other person had before a rename. It has the earlier messages. */
  get former(): Address | undefined {
    const jid = this.session.notes.get("former", this.address.jid);
    return jid ? { kind: "direct", jid } : undefined;
  }

  /** Links to the chats with a renamed person's former addresses, the latest first, and takes over their lock. */
  async followRename([jid, ...earlier]: readonly string[]): Promise<void> {
    const { conversations, notes } = this.session;
    if (!jid || notes.peek("former", this.address.jid) === jid) return;

    const former = conversations.get({ kind: "direct", jid });
    await former.followRename(earlier);
    const wasEncrypted = notes.peek("encrypts", jid) ?? (await former.endsEncrypted());
    if (wasEncrypted && this.isUndecided) this.session.locks.follow(this.address.jid);
    notes.set("former", this.address.jid, jid);
  }

  /** Whether the newest message in the archive is encrypted. The user may have written it on another device. */
  private async endsEncrypted(): Promise<boolean> {
    const { archive, context } = this.session;
    const { rows } = await archive.query({ chat: this.address, max: RECENT_ROWS, before: "" });
    const kinds = rows.map((it) => readRow(it, this.address, context).content.kind);
    return kinds.findLast((it) => it === "text" || it === "unreadable") === "unreadable";
  }

  get isListed(): boolean {
    if (this.room) return this.room.isListed.value;
    return this.recency.value !== undefined && this.session.notes.get("closed", this.address.jid) !== (this.last.value ?? "");
  }

  isOwn({ author }: Part): boolean {
    return author === this.session.selfIn(this.address).author;
  }

  /** The real address of an author, if the user may know it. */
  jidOf({ jid, author, nick }: Part): string | undefined {
    const occupant = this.room?.occupants.value.get(nick ?? "");
    return jid ?? (occupant?.author === author ? occupant.jid : undefined);
  }

  /** The address by which apps know an author in this chat. */
  addressOf({ author, nick }: Part): string {
    return this.room ? [this.room.jid, ...(nick ? [nick] : [])].join("/") : author;
  }

  nameOf(part: Part): string {
    const jid = this.jidOf(part);
    return jid ? this.session.people.nameOf(jid) : (part.nick ?? this.name.value);
  }

  mentionsUser(text: string): boolean {
    return !!this.room && mentions(text, [localOf(this.session.link.account), this.room.self.value?.nick ?? ""]);
  }

  /** The id by which others know a message. In a room, it has none until the room has accepted it. */
  referenceTo({ original }: Message): string | undefined {
    const own = original.originId ?? original.id;
    return this.room?.has(NS.mam) ? original.archiveId : this.room ? (original.archiveId ?? own) : (original.id ?? own);
  }

  /** A correction has only text, so it would replace a file or reveal a hidden text. */
  canCorrect({ original, text }: Message): boolean {
    const awaitsUpload = this.session.outbox.entries.value.some((it) => it.id === original.id && it.hasFile);
    return this.isOwn(original) && !!text && !text.file && !awaitsUpload && text.spoiler === undefined;
  }

  async write({ draft, refers }: Draft): Promise<void> {
    // No app would show the text.
    const corrected = refers?.as === "correction" ? this.timeline.messages.peek().find((it) => it.key === refers.key) : undefined;
    if (corrected?.removal) throw new Problem(t("This message was deleted."));
    if (corrected?.text?.body === draft) return;

    const references = refers?.as === "correction" ? { replaces: refers.id, replyTo: refers.replyTo } : { replyTo: refers?.id };
    await this.act({ kind: "text", body: draft, ...references, replyAuthor: refers?.replyAuthor }, refers?.isEncrypted);
  }

  attach(file: File, refers: Draft["refers"]): Promise<void> {
    const replyTo = refers?.as === "reply" ? refers.id : undefined;
    return this.act({ kind: "text", body: cleaned(file.name), replyTo, replyAuthor: refers?.replyAuthor }, refers?.isEncrypted, file);
  }

  /** Why the user cannot react to a message. A read-only room may admit reactions, but only those that it can read. */
  obstacleToReacting({ isEncrypted }: Message): string | undefined {
    if (this.canWrite) return undefined;
    if (this.room?.presence.value.is === "outside") return t("You are not in this room.");
    if (!this.room?.has(NS.reactions)) return t("You can only read in this room.");
    return isEncrypted || this.encrypts ? t("This room takes no encrypted reactions from its readers.") : undefined;
  }

  /** Adds an emoji to the user's reactions, or takes it back. */
  async react(message: Message, emoji: string): Promise<void> {
    const obstacle = this.obstacleToReacting(message);
    if (obstacle) throw new Problem(obstacle);

    const target = this.referenceTo(message);
    const own = [...message.reactions.values()].find((it) => this.isOwn(it))?.content;
    const earlier = own?.kind === "reaction" ? own.emojis : [];
    const emojis = earlier.includes(emoji) ? earlier.filter((it) => it !== emoji) : [...earlier, emoji];
    if (target) await this.act({ kind: "reaction", target, emojis }, message.isEncrypted);
  }

  async remove(message: Message, reason?: string): Promise<void> {
    const { outbox } = this.session;
    const entry = outbox.entries.peek().find((it) => it.id === message.original.originId && !it.attempt);
    if (entry) return outbox.discard(entry);

    const target = this.referenceTo(message) ?? message.original.id;
    if (target) await this.act(this.isOwn(message.original) ? { kind: "retraction", target } : { kind: "moderation", target, reason });
  }

  /** Tells the others that the user is typing, and later that this has ended. Some apps would show it for ever. */
  typing(): void {
    const isHeard = this.room ? this.room.presence.peek().is === "inside" : this.session.people.contacts.peek().has(this.address.jid);
    if (!isHeard) return;

    clearTimeout(this.typingPause);
    this.typingPause = setTimeout(() => this.stopTyping(), TYPING_PAUSE);
    if (Date.now() < this.typedAt + TYPING_REPEAT) return;

    this.typedAt = Date.now();
    this.session.link.sendIfOnline(chatState(this.address, "composing"));
  }

  /** The user has turned to another conversation. */
  leave(): void {
    this.timeline.close();
    if (this.unread.peek() === 0) this.missed.value = undefined;
  }

  /** Moves it to the top of the list. */
  touch(): void {
    this.recency.value = Date.now();
    this.session.notes.set("closed", this.address.jid, undefined);
  }

  /** Takes it off the list until its next message. */
  close(): void {
    this.session.notes.set("closed", this.address.jid, this.advanceLast() ?? "");
    this.session.notes.set("unlisted", this.address.jid, undefined);
  }

  async take({ part, isDelayed, isTyping, wantsReceipt }: Said): Promise<void> {
    const { content, archiveId } = part;
    this.showTyping(part, isTyping);
    if (content.kind === "nothing") return;
    if (content.kind === "receipt") return this.timeline.add(part, false);

    if (part.isEncrypted || content.kind === "unreadable") this.endsPlainIn = undefined;

    const isArchived = this.isArchived(part);
    const isNotice = !!this.room && !part.nick && content.kind === "text";
    const isNew = (content.kind === "text" || content.kind === "unreadable") && !content.replaces && !isNotice;
    const isKnown = isArchived && this.timeline.history.peek().live.some((it) => it.archiveId === archiveId);
    if (isNew && !isKnown && (!isDelayed || !this.room)) this.announce(part);
    if ("target" in content && content.kind !== "reaction") withdrawNotification(this, content.target);

    // The archive knows the place of a delayed stanza, and the address of an author who is not in the room.
    if (isArchived && (isDelayed || (isNew && this.lacksAddress(part)))) this.timeline.catchUpSoon();
    if (isArchived && isDelayed) this.session.conversations.refreshSoon();
    await this.timeline.add(part, !isArchived && !isNotice);

    const deservesReceipt = wantsReceipt && content.kind === "text" && !this.isOwn(part) && this.seesPresence;
    if (deservesReceipt && part.id) this.session.link.sendIfOnline(receipt(this.address, part.id));
  }

  /** A room without an archive gives its messages ids too. After a reload, they arrive before the room is described again. */
  isArchived({ archiveId }: Part): boolean {
    return !!archiveId && !(this.room && this.session.notes.peek("unarchived", this.room.jid));
  }

  /** Takes the server's counts. */
  takeCounts({ unread, mentions, last }: Omit<Listed, "chat" | "former">): void {
    // The server may not have the marker for what has just arrived under the user's eyes.
    const isRead = last !== undefined && (last === this.marked || (this.isWatched && last === this.last.peek()));
    // The server does not count a call to everybody as a mention.
    this.mentions.value = isRead ? 0 : Math.min(unread, Math.max(mentions, this.mentions.peek()));
    this.unread.value = isRead ? 0 : unread;
    this.last.value = last;
    if (unread === 0) this.marked = last;
    if (this.unread.peek() > 0) this.noteMissed();
    if (this.isWatched) this.markRead();
  }

  /** A device has read up to a message. Returns whether that settles the counts. */
  takeMarker(id: string | undefined): boolean {
    if (id !== this.last.peek()) return this.isWatched;

    this.marked = id;
    this.clearCounts();
    if (!this.timeline.isOpen) this.missed.value = undefined;
    return true;
  }

  markRead(): void {
    const { link } = this.session;
    const { jid } = this.address;
    const id = this.advanceLast();
    this.clearCounts();
    if (!id || id === this.marked || !link.isOnline.peek()) return;

    this.marked = id;
    const publishing = link.ask(publishMarker(jid, this.room ? jid : link.account, id));
    publishing.catch(() => {
      this.marked = undefined;
    });

    const seen = this.timeline.messages.peek().findLast((it) => !this.isOwn(it.original))?.original.id;
    if (seen && this.seesPresence) link.send(displayedMarker(this.address, seen));
  }

  /** Nobody else learns when the user is online, or reads. */
  private get seesPresence(): boolean {
    return !this.room && this.session.people.contacts.peek().get(this.address.jid)?.subscription === "both";
  }

  private async act(action: Action, isAnswerToEncrypted = false, file?: File): Promise<void> {
    await this.session.outbox.add(this.address, action, this.encrypts || isAnswerToEncrypted, file);
    if (action.kind !== "text") return;

    this.typedAt = 0;
    this.missed.value = undefined;
    this.touch();
  }

  private stopTyping(): void {
    if (this.typedAt > 0) this.session.link.sendIfOnline(chatState(this.address, "active"));
    this.typedAt = 0;
  }

  private announce(part: Part): void {
    this.changes++;
    this.touch();
    if (part.archiveId) this.last.value = part.archiveId;

    // A resumed session delivers its backlog before the page knows its own place in a room. The next list has those counts.
    if (this.room && !this.room.self.peek()) return;

    if (this.isOwn(part)) this.takeMarker(this.last.peek());
    else if (this.isWatched) this.session.conversations.markWatchedSoon();
    else this.count(part);
  }

  private count(part: Part): void {
    const isMention = part.content.kind === "text" && this.mentionsUser(part.content.body);
    this.unread.value++;
    if (isMention) this.mentions.value++;
    this.noteMissed();
    const isUrgent = !this.room || (isMention && !this.room.bookmark.peek()?.isMuted);
    if (isUrgent) inBackground(this.withAddress(part).then((it) => notify(this.session, this, it)));
  }

  /** An app or a hook can write to a room without being in it. */
  private lacksAddress(part: Part): boolean {
    return !!part.nick && !!this.room?.has("muc_nonanonymous") && !this.jidOf(part);
  }

  /** Only the archive's row has the address of such an author. */
  private async withAddress(part: Part): Promise<Part> {
    const { archive, context } = this.session;
    if (!part.archiveId || !this.lacksAddress(part)) return part;

    const answer = await archive.query({ chat: this.address, id: part.archiveId, max: 1 }).catch(() => undefined);
    return answer?.rows[0] ? readRow(answer.rows[0], this.address, context) : part;
  }

  /** The timeline can show a message before the server's list has named it, as after a join or the user's own message. */
  private advanceLast(): string | undefined {
    const { history, messages } = this.timeline;
    const last = history.peek().hasNewer ? this.last.peek() : newestRow(messages.peek(), this.last.peek());
    if (last !== this.last.peek()) this.changes++;

    this.last.value = last;
    return last;
  }

  private noteMissed(): void {
    const last = this.last.peek();
    if (last) this.missed.value = { count: this.unread.peek(), last };
  }

  private clearCounts(): void {
    this.changes++;
    this.unread.value = 0;
    this.mentions.value = 0;
  }

  private showTyping(part: Part, isTyping: boolean): void {
    const others = this.typists.peek().filter((it) => it.author !== part.author);
    const isShown = isTyping && !this.isOwn(part);
    if (isShown || others.length < this.typists.peek().length) this.typists.value = isShown ? [...others, part] : others;

    if (isShown) setTimeout(() => this.typists.peek().includes(part) && this.showTyping(part, false), TYPING);
  }
}
