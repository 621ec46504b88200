// The user's rooms. They follow the account's bookmarks, so that all devices have the same ones.

import { signal } from "@preact/signals";
import { t } from "../locales";
import { folded } from "../model/words";
import { bareOf, domainOf, localOf, resourceOf } from "../protocol/jid";
import { NS } from "../protocol/ns";
import { type Bookmark, bookmarkOf, items, type Notification, publishBookmark } from "../protocol/pubsub";
import * as muc from "../protocol/rooms";
import { type Item, info, listItems } from "../protocol/services";
import { isRefusal, Refusal } from "../protocol/stanza";
import type { Xml } from "../protocol/xml";
import { isUnavailable } from "./archive";
import { Problem } from "./problems";
import { LASTING, Room } from "./room";
import type { Session } from "./session";

const MAX_PAGES = 20;

export class Rooms {
  readonly all = signal<ReadonlyMap<string, Room>>(new Map());

  constructor(private readonly session: Session) {}

  get(jid: string): Room {
    const known = this.all.peek().get(jid);
    if (known) return known;

    const room = new Room(this.session, jid);
    this.all.value = new Map(this.all.peek()).set(jid, room);
    return room;
  }

  find(jid: string): Room | undefined {
    return this.all.peek().get(jid);
  }

  /** The real address of the occupant who has sent a stanza. A nickname can change hands, so the id must fit too. */
  senderOf(stanza: Xml): string | undefined {
    const occupant = this.occupantAt(stanza.attrs.from ?? "");
    return occupant?.author === muc.occupantIdIn(stanza) ? occupant?.jid : undefined;
  }

  occupantAt(address: string): muc.Occupant | undefined {
    return this.find(bareOf(address))?.occupants.value.get(resourceOf(address) ?? "");
  }

  /** Enters all rooms, as a new session or a new page must. */
  async start(): Promise<void> {
    const stored = await this.session.link
      .ask(items(undefined, NS.bookmarks))
      .catch((error) => (isUnavailable(error) ? [] : Promise.reject(error)));
    const jids = new Set(stored.map((it) => it.attrs.id));
    for (const room of this.all.peek().values()) if (room.presence.peek().is === "inside") room.presence.value = { is: "joining" };

    const retracted = [...this.all.peek().values()].filter((it) => it.bookmark.peek() && !jids.has(it.jid)).map((it) => it.jid);
    this.takeBookmarks({ node: NS.bookmarks, items: stored, retracted });
    this.continueJoining();
  }

  continueJoining(): void {
    for (const room of this.all.peek().values()) if (room.presence.peek().is === "joining") void room.join();
  }

  takeBookmarks({ items, retracted }: Notification): void {
    for (const bookmark of items.map(bookmarkOf)) {
      const room = this.get(bookmark.jid);
      const wasJoining = room.bookmark.peek()?.joins;
      room.bookmark.value = bookmark;
      this.session.conversations.get({ kind: "room", jid: room.jid });

      if (bookmark.joins && room.presence.peek().is === "outside") void room.join();
      if (!bookmark.joins && wasJoining) room.exit();
    }

    for (const room of retracted.flatMap((it) => this.find(it) ?? [])) {
      room.bookmark.value = undefined;
      if (room.presence.peek().is !== "outside") room.exit();
    }
  }

  /** Joins by itself if one of the domain's own rooms names a colleague as the inviter. Somebody who has left the room is asked. */
  async takeInvitation(invitation: muc.Invitation): Promise<void> {
    const room = this.get(invitation.room);
    if (room.presence.peek().is !== "outside") return;
    room.invitation.value = invitation;
    this.session.conversations.get({ kind: "room", jid: room.jid }).touch();

    const isFromColleague = invitation.isMediated && domainOf(invitation.inviter) === domainOf(this.session.link.account);
    if (isFromColleague && room.bookmark.peek()?.joins !== false && (await this.isOwn(room.jid))) await this.join(room);
  }

  /** Joining a mistyped address would create a room. Any other refusal is left to the join, which explains it. */
  async existing(jid: string): Promise<Room> {
    await this.session.link.ask(info(jid)).catch((error) => {
      if (isRefusal(error, "item-not-found")) throw new Problem(t("This address does not exist, or cannot be reached."));
      if (!(error instanceof Refusal)) throw error;
    });
    return this.get(jid);
  }

  /** Joins on all devices. */
  async join(room: Room, password = room.bookmark.peek()?.password ?? room.invitation.peek()?.password): Promise<void> {
    await room.join(password);
    if (room.presence.peek().is !== "inside") return;

    room.invitation.value = undefined;
    await this.save(room, { joins: true, password });
  }

  /** Leaves on all devices. */
  async leave(room: Room): Promise<void> {
    if (room.bookmark.peek()) await this.save(room, { joins: false });
    room.invitation.value = undefined;
    room.exit();
  }

  async destroy(room: Room): Promise<void> {
    await this.session.link.ask(muc.destroy(room.jid));
    await this.leave(room);
  }

  async save(room: Room, changes: Partial<Bookmark>): Promise<void> {
    const blank = { jid: room.jid, name: room.name.peek(), joins: true, isMuted: false, extensions: [] };
    const bookmark = { ...blank, ...room.bookmark.peek(), ...changes };
    await this.session.link.ask(publishBookmark(bookmark));
    room.bookmark.value = bookmark;
  }

  async listPublic(): Promise<Item[]> {
    const service = await this.service();
    const rooms: Item[] = [];
    let after: string | undefined;
    for (let pages = 0; pages < MAX_PAGES; pages++) {
      const page = await this.session.link.ask(listItems(service, undefined, after));
      rooms.push(...page.items);
      after = page.last;
      if (!after) break;
    }
    return rooms;
  }

  /** Creates a persistent room. It stays locked until it has its settings, so that a private one is never open. */
  async create(name: string, isPrivate: boolean): Promise<Room> {
    const { link } = this.session;
    const room = this.get(await this.freeAddress(name));
    const settings = {
      roomname: name,
      membersonly: isPrivate,
      publicroom: !isPrivate,
      whois: "anyone",
      allowinvites: true,
      changesubject: true,
    };
    const fields = Object.entries(settings).map(([field, value]) => [`muc#roomconfig_${field}`, value]);

    if (!(await room.takeSeat(undefined)).isNewRoom) {
      link.send(muc.occupantPresence(room.jid, localOf(link.account), "unavailable"));
      throw new Problem(t("This name is already in use."));
    }

    // A service refuses or ignores the fields that its administrator has fixed.
    const notAllowed = new Problem(t("Your administrator does not allow this kind of room."));
    try {
      await link.ask(muc.configure(room.jid, { ...LASTING, ...Object.fromEntries(fields) }));
      await room.describe();
      if (!room.has("muc_persistent") || room.has("muc_membersonly") !== isPrivate) throw notAllowed;
    } catch (error) {
      await link.ask(muc.destroy(room.jid)).catch(() => undefined);
      throw isRefusal(error, "not-acceptable") ? notAllowed : error;
    }

    await this.join(room);
    return room;
  }

  /** Whether an address belongs to a room service of the user's domain. */
  async isOwn(jid: string): Promise<boolean> {
    return (await this.session.services.all()).some((it) => it.jid === domainOf(jid) && it.features.has(NS.muc));
  }

  private async service(): Promise<string> {
    const service = await this.session.services.with(NS.muc);
    if (!service) throw new Problem(t("This server has no rooms. Ask your administrator."));
    return service.jid;
  }

  /** An address in ASCII, which all apps can use. Different names can yield the same one, and a destroyed room blocks its own. */
  private async freeAddress(name: string): Promise<string> {
    const service = await this.service();
    const local =
      folded(name)
        .match(/[a-z0-9]+/g)
        ?.join("-") ?? "room";

    try {
      const taken = await this.session.link.ask(info(`${local}@${service}`));
      if (taken.name?.toLowerCase() === name.toLowerCase()) throw new Problem(t("This name is already in use."));
    } catch (error) {
      if (isRefusal(error, "item-not-found")) return `${local}@${service}`;
      if (!(error instanceof Refusal)) throw error;
    }
    return `${local}-${crypto.randomUUID().slice(0, 6)}@${service}`;
  }
}
