// Contacts, their presence and profiles, and whom the user has blocked.

import { type Signal, signal } from "@preact/signals";
import { t } from "../locales";
import { matches } from "../model/words";
import { bareOf, domainOf, localOf } from "../protocol/jid";
import { NS } from "../protocol/ns";
import * as people from "../protocol/people";
import { isRefusal, Refusal } from "../protocol/stanza";
import { child, type Xml } from "../protocol/xml";
import { inBackground, Lost, Problem } from "./problems";
import type { Session } from "./session";
import { keepOverReload, takeFromReload } from "./tab";
import { Queue } from "./waiting";

export interface Person {
  readonly jid: string;
  readonly name: string;
}

/** The statuses of one person's devices, by their addresses. */
type Devices = Readonly<Record<string, people.Status>>;

const RANKS: people.Availability[] = ["busy", "online", "away"];
const MAX_FOUND = 50;

export class People {
  readonly contacts = signal<ReadonlyMap<string, people.Contact>>(new Map());
  /** Those who ask to see the user's presence. */
  readonly requests = signal<readonly string[]>([]);
  readonly blocked = signal<readonly string[]>([]);

  private readonly devices = new Map<string, Signal<Devices>>();
  private readonly profiles = new Map<string, Signal<people.Profile | undefined>>();
  private readonly unasked = new Set<string>();
  private readonly lookups = new Queue();

  constructor(private readonly session: Session) {
    // A resumed session is not told these again.
    const key = `people ${session.link.account}`;
    const saved = takeFromReload<{ devices: [string, Devices][]; requests: string[] }>(key);
    for (const [jid, devices] of saved?.devices ?? []) this.devicesOf(jid).value = devices;
    this.requests.value = saved?.requests ?? [];
    keepOverReload(key, () => ({ devices: [...this.devices].map(([jid, it]) => [jid, it.peek()]), requests: this.requests.peek() }));
  }

  forgetPresence(): void {
    for (const devices of this.devices.values()) devices.value = {};
    this.requests.value = [];
  }

  async start(): Promise<void> {
    const { link } = this.session;
    const [contacts, blocked] = await Promise.all([link.ask(people.roster), link.ask(people.blocklist)]);
    this.contacts.value = new Map(contacts.map((it) => [it.jid, it]));
    this.blocked.value = blocked;
    for (const jid of this.profiles.keys()) this.unasked.add(jid);
  }

  /** The contact list comes first, since it has the names that the organisation has given. A stranger could choose a colleague's name. */
  nameOf(jid: string): string {
    const isColleague = domainOf(jid) === domainOf(this.session.link.account);
    const listed = this.contacts.value.get(jid)?.name;
    return listed ?? (isColleague ? (this.profileOf(jid)?.name ?? localOf(jid)) : jid);
  }

  statusOf(jid: string): people.Status {
    const all = Object.values(this.devicesOf(jid).value);
    return RANKS.flatMap((rank) => all.filter((it) => it.availability === rank))[0] ?? { availability: "offline" };
  }

  /** Asks the server when it is first needed. */
  profileOf(jid: string): people.Profile | undefined {
    const known = this.profiles.get(jid);
    const profile = known ?? signal<people.Profile | undefined>(undefined);
    this.profiles.set(jid, profile);
    if (!known) this.unasked.add(jid);

    if (this.session.isReady.value && this.unasked.delete(jid)) inBackground(this.lookups.run(() => this.lookUp(jid, profile)));
    return profile.value;
  }

  async saveProfile(profile: people.Profile): Promise<void> {
    const { link } = this.session;
    await link.ask(people.saveProfile(await this.card(link.account), profile));
    const own = this.profiles.get(link.account);
    if (own) await this.lookUp(link.account, own);
  }

  /** Also accepts a request of that person. */
  async add(jid: string, name?: string): Promise<void> {
    const { link } = this.session;
    await this.rename(jid, name ?? this.contacts.peek().get(jid)?.name);
    link.send(people.subscription(jid, "subscribed"));
    link.send(people.subscription(jid, "subscribe"));
    this.dropRequest(jid);
  }

  decline(jid: string): void {
    this.session.link.send(people.subscription(jid, "unsubscribed"));
    this.dropRequest(jid);
  }

  rename(jid: string, name: string | undefined): Promise<void> {
    return this.session.link.ask(people.saveContact(jid, name, this.contacts.peek().get(jid)?.groups ?? []));
  }

  regroup(jid: string, groups: readonly string[]): Promise<void> {
    return this.session.link.ask(people.saveContact(jid, this.contacts.peek().get(jid)?.name, [...new Set(groups)]));
  }

  async remove(jid: string): Promise<void> {
    await this.session.link.ask(people.removeContact(jid)).catch((error) => {
      throw isRefusal(error, "not-allowed") ? new Problem(t("Colleagues stay in your contact list.")) : error;
    });
  }

  block(jid: string, isBlocked: boolean): Promise<void> {
    return this.session.link.ask(people.block(jid, isBlocked));
  }

  /** The contacts whose name or address has all words of a text. */
  matching(text: string): Person[] {
    const all = [...this.contacts.value.values()].map(({ jid, name }) => ({ jid, name: name ?? jid }));
    // Colleagues share the domain, so it counts only in an address.
    const found = all.filter(({ jid, name }) => matches(`${name === jid ? "" : name} ${text.includes("@") ? jid : localOf(jid)}`, text));
    return found.sort((one, other) => one.name.localeCompare(other.name)).slice(0, MAX_FOUND);
  }

  /** Asks the domain's user search, if it has one. */
  async search(text: string): Promise<Person[]> {
    const { link, services } = this.session;
    const service = text.length >= 2 && (await services.with(NS.search));
    const found = service ? await link.ask(people.searchUsers(service.jid, text)) : [];
    return found.filter((it) => it.jid !== link.account).map(({ jid, name }) => ({ jid, name: name ?? jid }));
  }

  takePresence(stanza: Xml): void {
    const { from, type } = stanza.attrs;
    if (!from) return;

    const jid = bareOf(from);
    if (type === "subscribe" || type === "unsubscribe") this.dropRequest(jid);
    if (type === "subscribe") this.requests.value = [...this.requests.peek(), jid];
    if (type && type !== "unavailable") return;

    const { [from]: _, ...others } = this.devicesOf(jid).peek();
    this.devicesOf(jid).value = type ? others : { ...others, [from]: people.statusOf(stanza) };
  }

  /** Takes a request of the user's own account, if it is about contacts or blocking. */
  takePush(request: Xml): boolean {
    const roster = child(request, "query", NS.roster);
    const block = child(request, "block", NS.blocking);
    const unblock = child(request, "unblock", NS.blocking);

    for (const contact of people.contactsIn(roster)) {
      const contacts = new Map(this.contacts.peek()).set(contact.jid, contact);
      if (contact.subscription === "remove") contacts.delete(contact.jid);
      if (contact.subscription === "from" || contact.subscription === "both") this.dropRequest(contact.jid);
      this.contacts.value = contacts;
    }

    const named = people.blockedIn(block ?? unblock);
    const others = this.blocked.peek().filter((it) => !named.includes(it));
    if (block) this.blocked.value = [...others, ...named];
    if (unblock) this.blocked.value = named.length > 0 ? others : [];
    return !!(roster ?? block ?? unblock);
  }

  private async lookUp(jid: string, profile: Signal<people.Profile | undefined>): Promise<void> {
    try {
      profile.value = people.profileOf(await this.card(jid));
    } catch (error) {
      if (error instanceof Lost) this.unasked.add(jid);
      else if (!(error instanceof Refusal)) throw error;
    }
  }

  private card(jid: string): Promise<Xml | undefined> {
    const { link } = this.session;
    const request = people.card(jid === link.account ? undefined : jid);
    return link.ask(request).catch((error) => (isRefusal(error, "item-not-found") ? undefined : Promise.reject(error)));
  }

  private dropRequest(jid: string): void {
    this.requests.value = this.requests.peek().filter((it) => it !== jid);
  }

  private devicesOf(jid: string): Signal<Devices> {
    const devices = this.devices.get(jid) ?? signal({});
    this.devices.set(jid, devices);
    return devices;
  }
}
