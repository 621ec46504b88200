// One room: whether the user is in it, and who else is.

import { computed, signal } from "@preact/signals";
import { t } from "../locales";
import { bareOf, localOf } from "../protocol/jid";
import { NS } from "../protocol/ns";
import type { Bookmark } from "../protocol/pubsub";
import * as muc from "../protocol/rooms";
import { type Info, info } from "../protocol/services";
import { isRefusal, Refusal, refusalIn } from "../protocol/stanza";
import type { Xml } from "../protocol/xml";
import { explain, inBackground, Lost, Problem } from "./problems";
import type { Session } from "./session";
import { pause } from "./waiting";

export type Presence =
  { readonly is: "joining" | "inside" } | { readonly is: "outside"; readonly why?: string; readonly needsPassword?: boolean };

/** Without it, a new room would lose its history when all browsers are closed. */
export const LASTING = { "muc#roomconfig_persistentroom": true, "muc#roomconfig_enablearchiving": true };

const HISTORY_WITHOUT_ARCHIVE = 50;
const MAX_NICKS = 5;
const RETRY = 15_000;
/** How often the page asks for a room whose service has stopped. */
const MAX_RETURNS = 40;

export class Room {
  readonly presence = signal<Presence>({ is: "outside" });
  readonly bookmark = signal<Bookmark | undefined>(undefined);
  readonly invitation = signal<muc.Invitation | undefined>(undefined);
  readonly info = signal<Info | undefined>(undefined);
  readonly subject = signal("");
  /** By their nicknames. */
  readonly occupants = signal<ReadonlyMap<string, muc.Occupant>>(new Map());
  /** It stays when the user leaves, since it also tells which messages are the user's. */
  readonly self = signal<muc.Occupant | undefined>(undefined);
  /** The owners, admins and members, once a view or the encryption has asked for them. */
  readonly members = signal<ReadonlyMap<string, muc.Affiliation>>(new Map());

  readonly name = computed(() => this.info.value?.name ?? this.bookmark.value?.name ?? localOf(this.jid));
  readonly isListed = computed(() => !!this.bookmark.value?.joins || !!this.invitation.value || this.presence.value.is !== "outside");

  private joining?: Promise<void>;
  private reservedNick?: string;

  constructor(
    private readonly session: Session,
    readonly jid: string,
  ) {}

  has(feature: string): boolean {
    return !!this.info.value?.features.has(feature);
  }

  /** OMEMO needs to know everybody who may read. */
  get canEncrypt(): boolean {
    return this.has("muc_membersonly") && this.has("muc_nonanonymous");
  }

  /** Never fails. The outcome is in `presence`. */
  join(password = this.bookmark.peek()?.password ?? this.invitation.peek()?.password): Promise<void> {
    this.joining ??= this.enter(password).finally(() => {
      this.joining = undefined;
    });
    return this.joining;
  }

  async entered(): Promise<void> {
    // The attempt of an earlier connection may just be ending.
    await this.joining;
    if (this.presence.peek().is === "joining") await this.join();

    const presence = this.presence.peek();
    if (presence.is === "outside") throw new Problem(presence.why ?? t("You are not in this room."));
    if (presence.is === "joining")
      throw this.session.link.isOnline.peek() ? new Problem(t("The other server does not answer.")) : new Lost();
  }

  exit(): void {
    const nick = this.self.peek()?.nick;
    if (nick && this.presence.peek().is === "inside") this.session.link.sendIfOnline(muc.occupantPresence(this.jid, nick, "unavailable"));
    this.putOutside(undefined);
  }

  async changeNick(nick: string): Promise<void> {
    const stanza = muc.occupantPresence(this.jid, nick);
    await this.session.link.sendChecked({ ...stanza, attrs: { ...stanza.attrs, id: crypto.randomUUID() } });
    await this.session.rooms.save(this, { nick });
  }

  /** Keeps others from using the nickname while the user is away. A guest does not ask, since some rooms would make a member of one. */
  reserveNick(): void {
    const self = this.presence.value.is === "inside" ? this.self.value : undefined;
    const canReserve = self && self.affiliation !== "none" && (this.has(NS.mucRegister) || this.has(NS.register));
    if (!canReserve || self.nick === this.reservedNick) return;

    this.reservedNick = self.nick;
    inBackground(this.session.link.ask(muc.reserveNick(this.jid, self.nick)));
  }

  changeSubject(subject: string): Promise<void> {
    return this.session.link.sendChecked(muc.subjectChange(this.jid, crypto.randomUUID(), subject));
  }

  async invite(jid: string): Promise<void> {
    const { link, outbox } = this.session;
    await link.sendChecked(muc.invitation(this.jid, crypto.randomUUID(), jid));

    // A page misses an invitation that another device has received, but it marks an unread message.
    const body = t("I have invited you to “{room}”: {link}", { room: this.name.peek(), link: `xmpp:${encodeURI(this.jid)}?join` });
    const chat = { kind: "direct", jid } as const;
    await outbox.add(chat, { kind: "text", body }, this.session.conversations.get(chat).encrypts);
  }

  async describe(): Promise<void> {
    this.info.value = await this.session.link.ask(info(this.jid));
    this.session.notes.set("unarchived", this.jid, this.has(NS.mam) ? undefined : true);
  }

  async loadMembers(): Promise<ReadonlyMap<string, muc.Affiliation>> {
    const lists = (["owner", "admin", "member"] as const).map(async (affiliation) => {
      const jids = await this.session.link.ask(muc.affiliated(this.jid, affiliation));
      return jids.filter((it) => it.includes("@")).map((jid) => [jid, affiliation] as const);
    });
    this.members.value = new Map((await Promise.all(lists)).flat());
    return this.members.peek();
  }

  takePresence(stanza: Xml): void {
    const news = muc.readRoomPresence(stanza, this.session.context.hasOccupantIds(this.jid));
    if (!news || this.presence.peek().is === "outside") return;

    const { occupant, isPresent, isSelf, cause } = news;
    const occupants = new Map(this.occupants.peek());
    if (isPresent) occupants.set(occupant.nick, occupant);
    else occupants.delete(occupant.nick);
    this.occupants.value = occupants;
    if (!isSelf) return;

    if (isPresent) this.self.value = occupant;
    else if (cause === "interrupted") void this.join();
    else if (cause === "stopped") inBackground(this.awaitService());
    else if (cause !== "renamed" && cause !== "left") this.putOutside([inWords(cause), news.reason].filter(Boolean).join(" "));
  }

  takeMessage(message: Xml): void {
    const { subject, hasChanged, wasErased } = muc.roomNewsIn(message);
    if (subject !== undefined) this.subject.value = subject;
    if (wasErased) inBackground(this.session.conversations.get({ kind: "room", jid: this.jid }).timeline.followErasure());
    if (hasChanged) inBackground(this.describe());
    if (hasChanged && this.members.peek().size > 0) inBackground(this.loadMembers());
  }

  private async enter(password: string | undefined): Promise<void> {
    const { link, conversations } = this.session;
    this.presence.value = { is: "joining" };

    try {
      await this.describe().catch((error) => (isRefusal(error, "item-not-found", "forbidden") ? undefined : Promise.reject(error)));
      const { isNewRoom } = await this.takeSeat(password);
      if (isNewRoom) await link.ask(muc.configure(this.jid, LASTING)).catch(() => link.ask(muc.configure(this.jid, {})));
      if (isNewRoom || !this.info.peek()) await this.describe();

      if (this.presence.peek().is !== "joining")
        return link.send(muc.occupantPresence(this.jid, this.self.peek()?.nick ?? "", "unavailable"));
      this.presence.value = { is: "inside" };
      conversations.entered(this);
    } catch (error) {
      if (error instanceof Lost) return;

      const needsPassword = isRefusal(error, "not-authorized");
      const isPassing = error instanceof Refusal && (error.isTemporary || error.condition === "remote-server-timeout");
      // A limit may last until the user acts, so the page names it.
      if (!isPassing || isRefusal(error, "resource-constraint")) {
        this.putOutside(needsPassword ? t("This room needs a password.") : explain(error), needsPassword);
      }

      const refused = this.presence.peek();
      if (isPassing) setTimeout(() => this.presence.peek() === refused && this.join(), RETRY);
    }
  }

  /** A service that restarts and one that is removed send the same code. Joining a room that has gone would create it anew. */
  private async awaitService(): Promise<void> {
    this.putOutside(t("The service of this room has stopped."));
    const stopped = this.presence.peek();

    for (let attempt = 0; attempt < MAX_RETURNS; attempt++) {
      await pause(RETRY);
      const outcome = await this.describe().catch((error: unknown) => error);
      if (this.presence.peek() !== stopped) return;

      if (outcome === undefined) return this.join();
      if (isRefusal(outcome, "item-not-found", "gone")) return this.putOutside(inWords("destroyed"));
    }
  }

  /** Sends the presence that joins, and returns its reflection. */
  async takeSeat(password: string | undefined): Promise<muc.RoomPresence> {
    const { link, inbox } = this.session;
    const wanted = this.bookmark.peek()?.nick ?? this.self.peek()?.nick ?? localOf(link.account);
    const isAnswer = (it: Xml) =>
      it.name === "presence" &&
      bareOf(it.attrs.from ?? "") === this.jid &&
      (it.attrs.type === "error" || (!it.attrs.type && !!muc.readRoomPresence(it, false)?.isSelf));

    for (let attempt = 1; ; attempt++) {
      this.occupants.value = new Map();
      const nick = attempt === 1 ? wanted : `${wanted}${attempt}`;
      link.send(muc.joinPresence(this.jid, nick, password, this.has(NS.mam) ? 0 : HISTORY_WITHOUT_ARCHIVE));

      const answer = await link.next(isAnswer);
      const seat = answer.attrs.type !== "error" && muc.readRoomPresence(answer, false);
      if (seat) return inbox.run(() => seat);

      const refusal = refusalIn(answer);
      if (refusal.condition !== "conflict" || attempt === MAX_NICKS) throw refusal;
    }
  }

  private putOutside(why: string | undefined, needsPassword = false): void {
    this.presence.value = { is: "outside", why, needsPassword };
    this.occupants.value = new Map();
    inBackground(
      this.session.outbox.hold(({ chat }) => chat.kind === "room" && chat.jid === this.jid, why ?? t("You are not in this room.")),
    );
  }
}

function inWords(cause: "kicked" | "banned" | "excluded" | "destroyed"): string {
  switch (cause) {
    case "kicked":
    case "excluded":
      return t("You were removed from this room.");
    case "banned":
      return t("You are banned from this room.");
    case "destroyed":
      return t("This room was deleted.");
  }
}
