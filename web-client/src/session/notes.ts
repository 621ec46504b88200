// Small values of an account, such as drafts. They are written at once, so that a reload cannot lose the last key stroke.

import { type Signal, signal } from "@preact/signals";
import type { Address } from "../model/part";
import type { Status } from "../protocol/people";
import type { Arrival } from "./inbox";
import type { Login } from "./login";

export interface Draft {
  readonly draft: string;
  /** The message that the text answers or corrects. */
  readonly refers?: {
    readonly as: "reply" | "correction";
    readonly id: string;
    readonly key: string;
    readonly isEncrypted: boolean;
    /** A correction replaces the whole message, so it repeats what that has answered. */
    readonly replyTo?: string;
    readonly replyAuthor?: string;
  };
  /** The draft that a correction has displaced. */
  readonly displaced?: string;
}

interface Kinds {
  draft: Draft;
  /** The user's choice for a chat. */
  encrypts: boolean;
  /** The account lacks that choice. */
  unshared: true;
  /** A chat that the server does not list, since it has no archive. */
  unlisted: Address;
  /** The address that the other person had before a rename. */
  former: string;
  /** A room that had no archive when it was last asked. */
  unarchived: true;
  /** The last message of a chat when the user closed it. */
  closed: string;
  /** The ids of the direct messages that have bounced, and that the user has then discarded. */
  bounced: readonly string[];
  /** The messages that a page had received but not yet stored when it ended. */
  unhandled: readonly Arrival[];
  status: Status;
  /** Whose data these are. After a login has ended, the address may pass to somebody else. */
  owner: { readonly id?: string; readonly isInDoubt: boolean; readonly isRevoked?: boolean };
}

export const KINDS = [
  "draft",
  "encrypts",
  "unshared",
  "unlisted",
  "former",
  "unarchived",
  "closed",
  "bounced",
  "unhandled",
  "status",
  "owner",
] as const satisfies (keyof Kinds)[];

/** Keeps them apart from the notes of 0.7.0, which a tab of that release can still erase. */
const PREFIX = "note ";

export class Notes {
  private readonly storage: Storage;
  private readonly versions = new Map<string, Signal<number>>();
  private isClosed = false;

  constructor(private readonly login: Pick<Login, "jid" | "stays">) {
    this.storage = login.stays ? localStorage : sessionStorage;
    addEventListener("storage", ({ key }) => key && this.changed(key));
  }

  /** The addresses that have notes in this browser, or else in this tab. */
  static owners(stays: boolean): [string, Kinds["owner"]][] {
    const found = Object.entries(stays ? localStorage : sessionStorage).filter(([key]) => key.startsWith(`${PREFIX}owner `));
    return found.map(([key, text]) => [key.slice(`${PREFIX}owner `.length).trimEnd(), JSON.parse(text)]);
  }

  /** A view that calls it is drawn again when the note changes, in any tab. */
  get<Kind extends keyof Kinds>(kind: Kind, name = ""): Kinds[Kind] | undefined {
    const key = this.keyOf(kind, name);
    const version = this.versions.get(key) ?? signal(0);
    this.versions.set(key, version);
    void version.value;
    return this.peek(kind, name);
  }

  peek<Kind extends keyof Kinds>(kind: Kind, name: string): Kinds[Kind] | undefined {
    return JSON.parse(this.storage.getItem(this.keyOf(kind, name)) ?? "null") ?? undefined;
  }

  all<Kind extends keyof Kinds>(kind: Kind): Kinds[Kind][] {
    return this.keysOf(kind).map((key) => JSON.parse(this.storage.getItem(key) ?? "null"));
  }

  names(kind: keyof Kinds): string[] {
    return this.keysOf(kind).map((key) => key.slice(this.keyOf(kind, "").length));
  }

  set<Kind extends keyof Kinds>(kind: Kind, name: string, value: Kinds[Kind] | undefined): void {
    if (this.isClosed) return;

    const key = this.keyOf(kind, name);
    if (value === undefined) this.storage.removeItem(key);
    else this.storage.setItem(key, JSON.stringify(value));
    this.changed(key);
  }

  /** A note that exists here stays. */
  copy(from: Notes, ...kinds: (keyof Kinds)[]): void {
    for (const kind of kinds) {
      for (const name of from.names(kind)) this.set(kind, name, this.peek(kind, name) ?? from.peek(kind, name));
    }
  }

  erase(...kinds: (keyof Kinds)[]): void {
    for (const key of kinds.flatMap((it) => this.keysOf(it))) this.storage.removeItem(key);
  }

  /** Keeps late steps from writing what a logout has erased. */
  close(): void {
    this.isClosed = true;
  }

  private changed(key: string): void {
    const version = this.versions.get(key);
    if (version) version.value = version.peek() + 1;
  }

  private keyOf(kind: string, name: string): string {
    return `${PREFIX}${kind} ${this.login.jid} ${name}`;
  }

  private keysOf(kind: string): string[] {
    return Object.keys(this.storage).filter((key) => key.startsWith(this.keyOf(kind, "")));
  }
}
