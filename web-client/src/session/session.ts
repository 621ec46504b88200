// Connects the parts of a logged-in page, and hands each stanza to the one that it concerns.

import { effect, signal } from "@preact/signals";
import { t } from "../locales";
import type { Address, Part } from "../model/part";
import { type Library, loadLibrary } from "../omemo/library";
import { Omemo } from "../omemo/omemo";
import { type Context, readLive, unwrapped } from "../protocol/incoming";
import { bareOf } from "../protocol/jid";
import { NS } from "../protocol/ns";
import { presence, type Status } from "../protocol/people";
import { notificationIn } from "../protocol/pubsub";
import { invitationIn } from "../protocol/rooms";
import { capabilities, enableCarbons, ownInfo } from "../protocol/services";
import { result, unsupported } from "../protocol/stanza";
import { child, type Xml } from "../protocol/xml";
import { Account } from "./account";
import { Archive } from "./archive";
import { Conversations } from "./conversations";
import { base64, utf8 } from "./encoding";
import { type Arrival, Inbox } from "./inbox";
import { inherit } from "./inheritance";
import { Link } from "./link";
import { Locks } from "./locks";
import { type Login, secretOf } from "./login";
import { Notes } from "./notes";
import { Outbox } from "./outbox";
import { People } from "./people";
import { explain, inBackground, Lost } from "./problems";
import { Rooms } from "./rooms";
import { Services } from "./services";
import { settings } from "./settings";
import { Store } from "./store";
import type { Ending, Key } from "./stream";
import { pause, unlessAborted } from "./waiting";

const FEATURES = [
  NS.caps,
  NS.chatStates,
  NS.conference,
  NS.correct,
  NS.discoInfo,
  NS.markers,
  NS.muc,
  NS.ping,
  NS.reactions,
  NS.receipts,
  NS.reply,
  NS.retract,
  `${NS.bookmarks}+notify`,
  `${NS.displayed}+notify`,
  `${NS.locks}+notify`,
];
const OMEMO_FEATURES = [`${NS.omemo1}.devicelist+notify`, `${NS.omemo2}:devices+notify`];
const RETRY = 5000;

export class Session {
  readonly link: Link;
  readonly store: Store;
  readonly notes: Notes;
  readonly account: Account;
  readonly archive: Archive;
  readonly services: Services;
  readonly people: People;
  readonly rooms: Rooms;
  readonly conversations: Conversations;
  readonly inbox: Inbox;
  readonly outbox: Outbox;
  readonly locks: Locks;

  /** The stored data belong to this user, and may be shown. */
  readonly isOpen = signal(false);
  /** The page is online, and knows its contacts and rooms. */
  readonly isReady = signal(false);
  /** Why the page cannot start. */
  readonly failure = signal<string | undefined>(undefined);
  /** That of the last attempt to connect. */
  usedSecret?: string | Key;

  readonly context: Context;
  /** Keys need a storage that outlasts the tab. */
  readonly hasOmemo: boolean;

  private readonly features: string[];
  private readonly omemoLibrary?: Promise<Library>;
  private loadedOmemo?: Promise<Omemo>;
  private releaseInbox = () => {};
  /** Whether this page has completed `setUp` for the present session. */
  private isSetUp = false;
  /** The status that this session has sent last, as JSON. */
  private announced?: string;

  constructor(login: Login) {
    this.store = new Store(login);
    this.notes = new Notes(login);
    this.account = new Account(this, login);
    this.link = new Link(login.jid, {
      secret: () => {
        this.usedSecret = secretOf(this.account.login);
        return this.usedSecret;
      },
      received: (stanza) => this.received(stanza),
      connected: (isResumed) => inBackground(this.connected(isResumed)),
      disconnected: (ending) => this.disconnected(ending),
    });
    this.archive = new Archive(this.link);
    this.services = new Services(this.link);
    this.people = new People(this);
    this.rooms = new Rooms(this);
    this.conversations = new Conversations(this);
    this.inbox = new Inbox(this.notes, { handle: (it) => this.dispatch(it), isOnlyCopy: (it) => this.isOnlyCopy(it) });
    this.outbox = new Outbox(this);
    this.locks = new Locks(this.link, this.notes, this.inbox);

    this.hasOmemo = settings.omemo && login.stays;
    this.omemoLibrary = this.hasOmemo ? loadLibrary() : undefined;
    this.features = [...FEATURES, ...(this.hasOmemo ? OMEMO_FEATURES : [])];
    this.context = {
      account: login.jid,
      isRoom: (jid) => !!this.rooms.find(jid)?.info.peek()?.features.has(NS.muc),
      hasOccupantIds: (jid) => this.rooms.find(jid)?.info.peek()?.features.has(NS.occupantId) ?? true,
    };
  }

  async start(): Promise<void> {
    const opened = new Promise<void>((done) => {
      this.releaseInbox = done;
    });
    void this.inbox.run(() => opened);

    await inherit(this);
    if (!this.account.isInDoubt) await this.open();

    // The server gives a message without an archive only once, so the page must be able to decrypt before it connects.
    await this.omemoLibrary;

    // Each tab has a presence of its own, and others see the most available one.
    effect(() => {
      const isOutdated = JSON.stringify(this.status) !== this.announced;
      if (this.isReady.value && isOutdated) inBackground(this.announce());
    });
    this.link.start();
  }

  get status(): Status {
    return this.notes.get("status") ?? { availability: "online" };
  }

  changeStatus(status: Status): void {
    this.notes.set("status", "", status);
  }

  /** The user as an author. A room gives its id only with the join, and what waits for that must be visible too. */
  selfIn({ kind, jid }: Address): Pick<Part, "author" | "nick" | "jid"> {
    const { account } = this.link;
    const self = kind === "room" ? this.rooms.find(jid)?.self.value : undefined;
    return { author: self?.author ?? account, nick: self?.nick, jid: account };
  }

  /** Makes the keys when they are first needed. */
  async omemo(): Promise<Omemo | undefined> {
    this.loadedOmemo ??= this.omemoLibrary?.then((library) => Omemo.open(this, library));
    return this.loadedOmemo?.catch((error) => {
      this.loadedOmemo = undefined;
      throw error;
    });
  }

  /** Returns the same content, unless the stanza is encrypted for this browser. */
  async decrypt(stanza: Xml, chat: Address, part: Part): Promise<Part> {
    const isSealed = child(stanza, "encrypted", NS.omemo1) ?? child(stanza, "encrypted", NS.omemo2);
    const omemo = isSealed && (await this.omemo().catch(() => undefined));
    return omemo ? omemo.decrypt(stanza, chat, { ...part, jid: part.jid ?? this.rooms.senderOf(stanza) }) : part;
  }

  private async open(): Promise<void> {
    await this.outbox.read();
    this.conversations.restore();
    this.inbox.resume();
    this.isOpen.value = true;
    this.releaseInbox();
  }

  private async connected(isResumed: boolean): Promise<void> {
    const { signal } = this.link;
    if (!isResumed) this.people.forgetPresence();
    this.isSetUp &&= isResumed;
    const hasMissedNothing = this.isSetUp;

    for (;;) {
      try {
        await Promise.all([this.link.compareClocks(), this.isSetUp ? this.rooms.continueJoining() : this.setUp()]);
        break;
      } catch (error) {
        if (error instanceof Lost) return;
        this.failure.value = explain(error);
        await unlessAborted(pause(RETRY), signal);
      }
    }

    // The backlog of a resumed session can contain errors for the outbox.
    await this.inbox.run(() => signal.throwIfAborted());
    this.failure.value = undefined;
    this.isReady.value = true;
    this.conversations.reconnected(hasMissedNothing);
    this.locks.shareAll();
    this.outbox.sendAll();
    inBackground(this.omemo().then((it) => it?.connected(hasMissedNothing)));
  }

  private async setUp(): Promise<void> {
    await this.account.claim();
    // The claim can bring entries of an earlier address.
    await (this.isOpen.peek() ? this.outbox.read() : this.open());

    this.services.forget();
    await Promise.all([this.link.ask(enableCarbons), this.people.start()]);
    await this.announce();

    // The server answers in order, so the counts would otherwise wait for all rooms.
    inBackground(this.conversations.refresh());
    await Promise.all([this.locks.start(), this.rooms.start()]);
    this.isSetUp = true;
  }

  private async disconnected({ isRefused, condition }: Ending): Promise<boolean> {
    this.isReady.value = false;

    // A node may have lower limits than the page knows. Each new session would end at the same stanza.
    if (condition === "policy-violation")
      await this.outbox.hold((it) => !!it.attempt, t("A limit of the server is reached. Try again later."));
    return this.account.disconnected(isRefused);
  }

  private async announce(): Promise<void> {
    const hash = await crypto.subtle.digest("SHA-1", utf8(ownInfo(this.features).summary));
    const { status } = this;
    this.link.send(presence(status, capabilities(base64(hash))));
    this.announced = JSON.stringify(status);
  }

  private received(stanza: Xml): void {
    const { name, attrs } = stanza;
    const time = this.link.now();

    if (name === "iq" && attrs.type !== "error") this.link.sendIfOnline(this.answer(stanza));
    else if (!this.archive.take(stanza)) this.inbox.add({ stanza, time });
  }

  private answer(request: Xml): Xml {
    const isFromAccount = (request.attrs.from ?? this.link.account) === this.link.account;
    const query = child(request, "query", NS.discoInfo);

    if (query) return result(request, ownInfo(this.features, query.attrs.node).answer);
    if (child(request, "ping", NS.ping) || (isFromAccount && this.people.takePush(request))) return result(request);
    return unsupported(request);
  }

  private isOnlyCopy({ stanza, time }: Arrival): boolean {
    const said = stanza.name === "message" && readLive(unwrapped(stanza, this.link.account), time, this.context);
    return !!said && !this.conversations.get(said.chat).isArchived(said.part);
  }

  private async dispatch({ stanza, time }: Arrival): Promise<void> {
    if (stanza.attrs.type === "error") return this.outbox.refused(stanza);
    if (stanza.name === "message") return this.takeMessage(unwrapped(stanza, this.link.account), time);

    const room = child(stanza, "x", NS.mucUser) && this.rooms.find(bareOf(stanza.attrs.from ?? ""));
    if (room) room.takePresence(stanza);
    else this.people.takePresence(stanza);
  }

  private async takeMessage(message: Xml, time: number): Promise<void> {
    const from = message.attrs.from ?? this.link.account;
    const notification = notificationIn(message);
    if (notification) {
      if (from === this.link.account && notification.node === NS.bookmarks) this.rooms.takeBookmarks(notification);
      if (from === this.link.account && notification.node === NS.displayed) this.conversations.takeMarkers(notification);
      if (from === this.link.account && notification.node === NS.locks) this.locks.take(notification);
      inBackground(this.omemo().then((it) => it?.takeNotification(from, notification)));
      if (!child(message, "body")) return;
    }

    const invitation = bareOf(from) === this.link.account ? undefined : invitationIn(message);
    if (invitation) inBackground(this.rooms.takeInvitation(invitation));
    if (invitation?.isMediated) return;
    this.rooms.find(bareOf(from))?.takeMessage(message);

    const said = readLive(message, time, this.context);
    if (!said) return;

    const conversation = this.conversations.get(said.chat);
    const part = await this.decrypt(message, said.chat, { ...said.part, jid: conversation.jidOf(said.part) });
    await conversation.take({ ...said, part });
  }
}
