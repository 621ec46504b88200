// What the page of 0.7.0 has stored, and where: its own notes in the Web Storage, and the models of Converse.js.

import { type IDBPDatabase, openDB } from "idb";
import type { Login } from "./login";

export interface OldContent {
  readonly body?: string;
  readonly plaintext?: string;
  readonly oob_url?: string;
  readonly reply_to_id?: string;
  readonly is_spoiler?: boolean;
  readonly spoiler_hint?: string;
  readonly emojis?: string[];
  readonly reason?: string;
}

export interface OldPart {
  readonly kind: string;
  readonly author: string;
  readonly id?: string;
  readonly originId?: string;
  readonly archiveId?: string;
  readonly target?: string;
  readonly time: string;
  /** Whether it has come from a query of the archive. */
  readonly isArchived?: boolean;
  /** False for a decrypted part, and absent for one that was never encrypted. */
  readonly isUnreadable?: boolean;
  readonly content: OldContent;
}

export interface OldMessage extends OldContent {
  /** The key in its chat. */
  readonly id: string;
  readonly type?: string;
  readonly is_encrypted?: boolean;
  readonly from?: string;
  readonly nick?: string;
  readonly occupant_id?: string;
  readonly msgid?: string;
  readonly origin_id?: string;
  readonly time: string;
  /** As JSON. A message that 0.6.0 has stored lacks them. */
  readonly parts?: string;
}

export interface OldChat {
  readonly jid: string;
  readonly type?: string;
  /** Decrypted changes of messages that were not loaded, as JSON. */
  readonly orphans?: string;
}

export interface OldDraft {
  readonly draft: string;
  /** The `id` of an `OldMessage`. */
  readonly correcting?: string;
  readonly reply_to_id?: string;
}

export interface OldEntry {
  readonly id: string;
  readonly kind: string;
  readonly jid: string;
  readonly isRoom: boolean;
  readonly order: number;
  readonly isEncrypted: boolean;
  readonly text: string;
  readonly target?: string;
  readonly details?: OldContent;
  readonly attempt?: { readonly time: string };
  readonly failure?: string;
  readonly wasRefused?: boolean;
}

const DATABASE = "converse-persistent";
/** Begins the keys of the models that last as long as the tab. */
const OF_TAB = "converse-session/";

/** The data of one account, as they were when they were read. */
export class OldData {
  private constructor(
    private readonly login: Pick<Login, "jid" | "stays">,
    private readonly allNotes: readonly [string, string][],
    private readonly allModels: readonly [string, unknown][],
  ) {}

  static async read(login: Pick<Login, "jid" | "stays">): Promise<OldData> {
    const models = login.stays ? await modelsOfBrowser(login.jid) : modelsOfTab(login.jid);
    const isNote = (key: string) => ["account", "draft", "outbox"].some((kind) => key.startsWith(`${kind} ${login.jid} `));
    const notes = Object.entries(login.stays ? localStorage : sessionStorage).filter(([key]) => isNote(key));

    // A collection also stores the list of its keys.
    return new OldData(
      login,
      notes,
      models.filter(([, it]) => it && !Array.isArray(it)),
    );
  }

  get isEmpty(): boolean {
    return this.allNotes.length + this.allModels.length === 0;
  }

  /** By their names. */
  notes<Value>(kind: "account" | "draft" | "outbox"): [string, Value][] {
    const prefix = `${kind} ${this.login.jid} `;
    return this.allNotes.flatMap(([key, text]) => (key.startsWith(prefix) ? [[key.slice(prefix.length), JSON.parse(text)]] : []));
  }

  /** By the rest of their keys. */
  models<Value>(kind: string): [string, Value][] {
    const prefix = `converse.${kind}-`;
    return this.allModels.flatMap(([key, value]) => (key.startsWith(prefix) ? [[key.slice(prefix.length), value as Value]] : []));
  }

  async erase(): Promise<void> {
    const { jid, stays } = this.login;
    for (const [key] of this.allNotes) (stays ? localStorage : sessionStorage).removeItem(key);
    for (const key of Object.keys(sessionStorage)) if (key.startsWith(OF_TAB)) sessionStorage.removeItem(key);
    if (stays && this.allModels.length > 0) await withTable(jid, (it) => it.clear(jid));
  }
}

function modelsOfTab(jid: string): [string, unknown][] {
  const own = Object.entries(sessionStorage).filter(([key]) => key.startsWith(OF_TAB) && key.includes(`-${jid}`));
  return own.map(([key, text]) => [key.slice(OF_TAB.length), JSON.parse(text)]);
}

async function modelsOfBrowser(jid: string): Promise<[string, unknown][]> {
  const found = await withTable(jid, (database) => {
    const { store } = database.transaction(jid);
    return Promise.all([store.getAllKeys(), store.getAll()]);
  });
  const [keys, values] = found ?? [[], []];
  return keys.map((key, at) => [String(key), values[at]]);
}

/** Each account has its own table. Opening a database that does not exist would create it. */
async function withTable<Result>(jid: string, step: (database: IDBPDatabase) => Promise<Result>): Promise<Result | undefined> {
  if (!(await indexedDB.databases()).some((it) => it.name === DATABASE)) return undefined;

  const database = await openDB(DATABASE);
  try {
    return database.objectStoreNames.contains(jid) ? await step(database) : undefined;
  } finally {
    database.close();
  }
}
