// Stores what the server cannot give again: the outbox with its files, keys, and texts that only this browser can read.

import { type IDBPDatabase, openDB } from "idb";
import type { Login } from "./login";

export type Table = "outbox" | "files" | "kept" | "omemo";

/** An undefined value removes its key. */
export interface Change {
  readonly table: Table;
  readonly key: string;
  readonly value: unknown;
}

interface Backend {
  get(key: string): Promise<unknown>;
  /** Those whose key begins with a prefix. */
  entries(prefix: string): Promise<[string, unknown][]>;
  /** Makes all changes or none. */
  write(changes: readonly [string, unknown][]): Promise<void>;
}

/** The data of one account, which its tabs share. */
export class Store {
  /** Also names the locks of these data. */
  readonly name: string;
  private readonly backend: Backend;
  private readonly tabs: BroadcastChannel;
  private readonly listeners: ((table: Table, key: string) => void)[] = [];
  private isClosed = false;

  constructor({ jid, stays }: Pick<Login, "jid" | "stays">) {
    this.name = stays ? `chat ${jid}` : `chat ${jid} ${crypto.randomUUID()}`;
    this.backend = stays ? new Database(this.name) : new TabStorage(`store ${jid} `);
    this.tabs = new BroadcastChannel(this.name);
    this.tabs.onmessage = ({ data }: MessageEvent<[Table, string][]>) => {
      for (const [table, key] of data) for (const listener of this.listeners) listener(table, key);
    };
  }

  async get<Value>(table: Table, key: string): Promise<Value | undefined> {
    return (await this.backend.get(`${table} ${key}`)) as Value | undefined;
  }

  async entries<Value>(table: Table, prefix = ""): Promise<[string, Value][]> {
    const found = await this.backend.entries(`${table} ${prefix}`);
    return found.map(([key, value]) => [key.slice(table.length + 1), value as Value]);
  }

  async write(...changes: Change[]): Promise<void> {
    if (this.isClosed) return;

    await this.backend.write(changes.map(({ table, key, value }) => [`${table} ${key}`, value]));
    this.tabs.postMessage(changes.map(({ table, key }) => [table, key]));
  }

  async erase(...tables: Table[]): Promise<void> {
    const found = await Promise.all(tables.map((table) => this.backend.entries(`${table} `)));
    await this.backend.write(found.flat().map(([key]) => [key, undefined]));
  }

  /** Keeps late steps from writing what a logout has erased. */
  close(): void {
    this.isClosed = true;
  }

  /** Tells of the changes by other tabs. */
  follow(listener: (table: Table, key: string) => void): void {
    this.listeners.push(listener);
  }

  /** Runs a step while no other one with this name runs, in any tab. */
  async locked<Result>(name: string, step: () => Promise<Result>): Promise<Result> {
    return await navigator.locks.request(`${this.name} ${name}`, step);
  }
}

class Database implements Backend {
  private database: Promise<IDBPDatabase>;

  constructor(private readonly name: string) {
    this.database = this.open();
  }

  /** A browser can close the connection, as Safari does in a background tab. */
  private open(): Promise<IDBPDatabase> {
    const terminated = () => {
      this.database = this.open();
    };
    return openDB(this.name, 1, { upgrade: (it) => it.createObjectStore("values"), terminated });
  }

  async get(key: string): Promise<unknown> {
    return (await this.database).get("values", key);
  }

  async entries(prefix: string): Promise<[string, unknown][]> {
    const range = IDBKeyRange.bound(prefix, `${prefix}\uffff`);
    const { store } = (await this.database).transaction("values");
    const [keys, values] = await Promise.all([store.getAllKeys(range), store.getAll(range)]);
    return keys.map((key, at) => [String(key), values[at]]);
  }

  async write(changes: readonly [string, unknown][]): Promise<void> {
    const { store, done } = (await this.database).transaction("values", "readwrite");
    await Promise.all([done, ...changes.map(([key, value]) => (value === undefined ? store.delete(key) : store.put(value, key)))]);
  }
}

/** Lasts as long as the tab. Files last only until a reload, since this storage takes only text. */
class TabStorage implements Backend {
  private readonly files = new Map<string, Blob>();

  constructor(private readonly prefix: string) {}

  async get(key: string): Promise<unknown> {
    return this.files.get(key) ?? JSON.parse(sessionStorage.getItem(this.prefix + key) ?? "null") ?? undefined;
  }

  async entries(prefix: string): Promise<[string, unknown][]> {
    const found = Object.entries(sessionStorage).filter(([key]) => key.startsWith(this.prefix + prefix));
    return found.map(([key, text]) => [key.slice(this.prefix.length), JSON.parse(text)]);
  }

  async write(changes: readonly [string, unknown][]): Promise<void> {
    for (const [key, value] of changes) {
      this.files.delete(key);
      if (value instanceof Blob) this.files.set(key, value);
      else if (value === undefined) sessionStorage.removeItem(this.prefix + key);
      else sessionStorage.setItem(this.prefix + key, JSON.stringify(value));
    }
  }
}
