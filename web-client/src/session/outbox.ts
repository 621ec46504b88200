// Keeps each action of the user until the server confirms it. The actions of a chat are sent one at a time, by one tab.

import { signal } from "@preact/signals";
import { t } from "../locales";
import type { Pending } from "../model/messages";
import { type Action, type Address, nameOfChat, targetOf } from "../model/part";
import { bareOf, domainOf } from "../protocol/jid";
import { stanzaFor } from "../protocol/outgoing";
import { refusalIn } from "../protocol/stanza";
import type { Xml } from "../protocol/xml";
import { deliver } from "./delivery";
import { dropping } from "./kept";
import { checkSendable } from "./link";
import { explain, inBackground, Lost, MissingKeys } from "./problems";
import type { Session } from "./session";
import type { Change } from "./store";
import { batched } from "./waiting";

export interface Entry extends Pending {
  readonly chat: Address;
  readonly order: number;
  /** The file waits in the store. Until it is uploaded, the text of the action is its name. */
  readonly hasFile?: boolean;
  /** The same in all attempts, once it is composed. */
  readonly stanza?: Xml;
  /** The key under which the content of an encrypted stanza is kept. */
  readonly keptAs?: string;
  /** One that may have reached the server. */
  readonly attempt?: { readonly mark: string; readonly time: number };
  readonly wasRefused?: boolean;
  /** Why it waits for the user. */
  readonly failure?: string;
  /** Those who could not read it. If the user sends it again, it goes to the others. */
  readonly keyless?: readonly string[];
}

const MAX_RECENT_ENTRIES = 100;
/** How long another tab leaves an entry to its own, in milliseconds. */
const HANDOVER = 3000;

export class Outbox {
  /** Oldest first. */
  readonly entries = signal<readonly Entry[]>([]);
  /** How much of each file is uploaded, from 0 to 1. */
  readonly progress = signal<ReadonlyMap<string, number>>(new Map());

  /** Entries that have left. Another server can still bounce them. */
  private recent: Entry[] = [];
  private readonly turns = new Map<string, AbortController>();
  private order = 0;

  constructor(private readonly session: Session) {
    // That tab may be closed before it has sent all entries.
    const takeOver = batched(HANDOVER, () => this.sendAll());
    session.store.follow((table) => table === "outbox" && inBackground(this.read().then(takeOver)));
  }

  pendingIn(chat: Address): Entry[] {
    return this.entries.value.filter((it) => nameOfChat(it.chat) === nameOfChat(chat) && !it.failure);
  }

  failedIn(chat: Address): Entry[] {
    return this.entries.value.filter((it) => nameOfChat(it.chat) === nameOfChat(chat) && it.failure);
  }

  /** The ids of the user's actions that the recipient lacks, although the user's own archive has them. */
  bouncedIn(chat: Address): string[] {
    const waiting = this.entries.value.filter((it) => it.chat.jid === chat.jid && hasBounced(it)).map((it) => it.id);
    return [...waiting, ...(this.session.notes.get("bounced", chat.jid) ?? [])];
  }

  /** Returns when the action is stored. */
  async add(chat: Address, action: Action, isEncrypted: boolean, file?: File): Promise<void> {
    const id = crypto.randomUUID();
    checkSendable(stanzaFor(chat, id, action));

    this.order = Math.max(Date.now(), this.order + 1, (this.entries.peek().at(-1)?.order ?? 0) + 1);
    const entry: Entry = { id, chat, action, isEncrypted, order: this.order, time: this.session.link.now(), hasFile: !!file };
    await this.session.store.write({ table: "outbox", key: id, value: entry }, { table: "files", key: id, value: file });
    await this.read();
    this.sendAll();
  }

  async retry({ id, chat, keptAs, wasRefused, attempt }: Entry): Promise<void> {
    // Readers and trust may have changed since a refused stanza was encrypted. The user's own archive can have a copy of that.
    const isStale = keptAs && wasRefused && !attempt;
    const anew = isStale ? { stanza: undefined, keptAs: undefined } : {};
    await this.update(id, { failure: undefined, ...anew }, ...(isStale && chat.kind === "room" ? [dropping(keptAs)] : []));
    this.sendAll();
  }

  async discard(entry: Entry): Promise<void> {
    const { id, chat, keptAs, attempt } = entry;
    const { notes } = this.session;
    if (hasBounced(entry)) notes.set("bounced", chat.jid, [...(notes.peek("bounced", chat.jid) ?? []), id]);

    // Without its original, a correction would arrive as a new message.
    const changes = attempt ? [] : this.entries.peek().filter((it) => targetOf(it.action) === id);
    for (const change of changes) await this.discard(change);

    // The content of a stanza that may have arrived is its only readable copy.
    await this.remove(id, ...(keptAs && !attempt ? [dropping(keptAs)] : []));
  }

  /** Makes entries wait for the user. They must not be sent by surprise weeks later. */
  async hold(isAffected: (entry: Entry) => boolean, failure: string): Promise<void> {
    for (const { id } of this.entries.peek().filter((it) => !it.failure && isAffected(it))) await this.update(id, { failure });
  }

  /** Returns undefined if the entry is gone. */
  async update(id: string, changes: Partial<Entry>, ...others: Change[]): Promise<Entry | undefined> {
    const { store } = this.session;
    const entry = await store.locked("outbox", async () => {
      const stored = await store.get<Entry>("outbox", id);
      const value = stored && { ...stored, ...changes };
      if (value) await store.write({ table: "outbox", key: id, value }, ...others);
      return value;
    });
    await this.read();
    return entry;
  }

  async remove(key: string, ...others: Change[]): Promise<void> {
    const { store } = this.session;
    const changes: Change[] = [{ table: "outbox", key, value: undefined }, { table: "files", key, value: undefined }, ...others];
    await store.locked("outbox", () => store.write(...changes));
    await this.read();
  }

  /** Takes an error that the server, a room or a recipient has sent. */
  async refused(stanza: Xml): Promise<void> {
    const { store, link } = this.session;
    const entry = [...this.entries.peek(), ...this.recent].find((it) => it.id === stanza.attrs.id);
    if (!entry) return;

    // All occupants of a room know the id, and could answer it.
    const { jid, kind } = entry.chat;
    const from = stanza.attrs.from ?? jid;
    const senders = [jid, bareOf(jid), domainOf(jid), link.account, domainOf(link.account)];
    if (!senders.includes(kind === "room" ? from : bareOf(from))) return;

    const changes = { failure: explain(refusalIn(stanza)), wasRefused: true, attempt: undefined };
    if (await this.update(entry.id, changes)) return;

    await store.write({ table: "outbox", key: entry.id, value: { ...entry, ...changes } });
    await this.read();
  }

  async read(): Promise<void> {
    const found = await this.session.store.entries<Entry>("outbox");
    const entries = found.map(([, entry]) => entry).sort((one, other) => one.order - other.order);
    const gone = this.entries.peek().filter(({ id }) => !entries.some((it) => it.id === id));

    this.recent = [...this.recent, ...gone].slice(-MAX_RECENT_ENTRIES);
    this.entries.value = entries;
    for (const [id, turn] of this.turns) if (!entries.some((it) => it.id === id && !it.failure)) turn.abort(new Lost());
  }

  sendAll(): void {
    for (const jid of new Set(this.entries.peek().map((it) => it.chat.jid))) {
      inBackground(this.session.store.locked(`outbox ${jid}`, () => this.sendChat(jid)));
    }
  }

  private async sendChat(jid: string): Promise<void> {
    for (;;) {
      await this.read();
      const entry = this.entries.peek().find((it) => it.chat.jid === jid && !it.failure);
      if (!entry || !this.session.isReady.peek()) return;

      const turn = new AbortController();
      this.turns.set(entry.id, turn);
      try {
        await deliver(this.session, entry, AbortSignal.any([turn.signal, this.session.link.signal]));
        // An error for the stanza may still wait in the inbox.
        await this.session.inbox.run(() => (turn.signal.aborted ? undefined : this.remove(entry.id)));
      } catch (error) {
        if (error instanceof Lost) continue;

        const keyless = error instanceof MissingKeys ? { keyless: error.jids } : {};
        await this.update(entry.id, { failure: explain(error), ...keyless });
      } finally {
        this.turns.delete(entry.id);
      }
    }
  }
}

function hasBounced({ chat, wasRefused }: Entry): boolean {
  return chat.kind === "direct" && !!wasRefused;
}

/** What an entry is, for the list of those that were not sent. */
export function summaryOf({ action }: Entry): string {
  switch (action.kind) {
    case "text":
      return action.body;
    case "reaction":
      return `${t("Reaction")} ${action.emojis.join(" ")}`;
    case "retraction":
    case "moderation":
      return t("Deletion of a message");
  }
}
