// Takes over what the page of 0.7.0 has stored, and then erases that. Drafts have the same keys and need nothing.

import { type IDBPDatabase, openDB } from "idb";
import { t } from "../locales";
import type { Action, Address, Content } from "../model/part";
import { type Kept, keeping, keyOf } from "./kept";
import type { Login } from "./login";
import type { Entry } from "./outbox";
import type { Session } from "./session";
import type { Change } from "./store";
import type { Key } from "./stream";
import type { Token } from "./tokens";

interface OldContent {
  readonly body?: string;
  readonly plaintext?: string;
  readonly oob_url?: string;
  readonly reply_to_id?: string;
  readonly is_spoiler?: boolean;
  readonly spoiler_hint?: string;
  readonly emojis?: string[];
  readonly reason?: string;
}

interface OldPart {
  readonly kind: string;
  readonly author: string;
  readonly id?: string;
  readonly originId?: string;
  readonly archiveId?: string;
  readonly target?: string;
  readonly time: string;
  /** False for a decrypted part, and absent for one that was never encrypted. */
  readonly isUnreadable?: boolean;
  readonly content: OldContent;
}

interface OldMessage extends OldContent {
  readonly type?: string;
  readonly from?: string;
  readonly nick?: string;
  readonly occupant_id?: string;
  readonly msgid?: string;
  readonly origin_id?: string;
  readonly time: string;
  /** As JSON. A message that 0.6.0 has stored lacks them. */
  readonly parts?: string;
}

interface OldEntry {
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

export async function inheritedLogin(keep: (login: Login) => Login): Promise<Login | undefined> {
  type OldToken = Token & { isSingleSignOn?: boolean };
  const ofTab: { jid: string; token?: OldToken; key?: Key } | null = JSON.parse(sessionStorage.getItem("login-of-tab") ?? "null");
  const token: OldToken | undefined = (ofTab ? ofTab.token : JSON.parse(localStorage.getItem("login-token") ?? "null")) ?? undefined;
  const jid = ofTab?.jid ?? token?.jid ?? localStorage.getItem("conversejs-session-jid");
  if (!jid) return undefined;

  const stored = ofTab || token ? [] : await oldValues<{ scram_keys?: Key }>(jid, "converse.scram-keys-");
  const key = token ? undefined : (ofTab?.key ?? stored.find(([, it]) => it.scram_keys)?.[1].scram_keys);
  const login = token || key ? keep({ jid, stays: !ofTab, key, token, isSingleSignOn: token?.isSingleSignOn }) : undefined;

  // They must not bring the login back after a logout.
  sessionStorage.removeItem("login-of-tab");
  for (const name of ofTab ? [] : ["login-token", "conversejs-session-jid"]) localStorage.removeItem(name);
  return login;
}

export function inherit({ store, notes, account }: Session): Promise<void> {
  const { jid, stays } = account.login;
  const storage = stays ? localStorage : sessionStorage;
  const values = <Value>(prefix: string) => (stays ? oldValues<Value>(jid, prefix) : Promise.resolve([]));

  return store.locked("inheritance", async () => {
    const owner = storage.getItem(`account ${jid} id`);
    if (owner) notes.set("owner", "", { id: JSON.parse(owner), isInDoubt: true });

    for (const [, choices] of await values<Record<string, unknown>>("converse.omemo-active-states-")) {
      for (const [chat, isOn] of Object.entries(choices)) if (typeof isOn === "boolean") notes.set("encrypts", chat, isOn);
    }

    const outbox = Object.entries(storage).filter(([key]) => key.startsWith(`outbox ${jid} `));
    const changes = outbox.flatMap(([, text]) => entryOf(JSON.parse(text), jid));
    for (const [key, message] of await values<OldMessage>("converse.messages-")) {
      const end = key.indexOf(`-${jid}-`);
      const chat: Address = { kind: message.type === "groupchat" ? "room" : "direct", jid: key.slice("converse.messages-".length, end) };
      const kept = end > 0 ? keptIn(message, chat, key) : [];
      if (chat.kind === "direct" && kept.some((it) => !it.archiveId)) notes.set("unlisted", chat.jid, chat);
      changes.push(...kept.map(keeping));
    }

    // Reading these needs the library of OMEMO, which may not be installed now.
    const keys = [...(await values("converse.omemosession-")), ...(await values("converse.devicelist-"))];
    if (keys.length > 0) changes.push({ table: "omemo", key: "inherited", value: keys });
    if (changes.length > 0) await store.write(...changes);

    if (stays) await withOldTable(jid, (database) => database.clear(jid));
    for (const key of [`account ${jid} id`, ...outbox.map(([key]) => key)]) storage.removeItem(key);
  });
}

function entryOf(old: OldEntry, account: string): Change[] {
  const { id, order, isEncrypted, wasRefused } = old;
  const chat: Address = { kind: old.isRoom ? "room" : "direct", jid: old.jid };
  const action = actionOf(old.kind, old.target, { ...old.details, body: old.text });
  if (!action) return [];

  // A private message names only its room, and must not go to all occupants.
  if (old.kind === "private") {
    const failure = t("This was a private message. Copy it, and send it to its recipient.");
    const value: Entry = { id, order, isEncrypted, action, chat: { kind: "direct", jid: account }, time: Date.now(), failure };
    return [{ table: "outbox", key: id, value }];
  }

  const attempt = old.attempt && { mark: id, time: Date.parse(old.attempt.time) };
  const value: Entry = { id, order, isEncrypted, action, chat, time: Date.now(), attempt, wasRefused, failure: old.failure };
  return [{ table: "outbox", key: id, value }];
}

/** The parts of a message that the archive cannot give again. */
function keptIn(message: OldMessage, chat: Address, name: string): Kept[] {
  const { from = "", occupant_id, msgid, origin_id, time, plaintext, nick } = message;
  const author = chat.kind === "room" ? (occupant_id ?? from) : (from.split("/")[0] ?? "");
  const whole = { kind: "text", author, id: msgid, originId: origin_id, time, isUnreadable: false, content: message };
  const parts: OldPart[] = message.parts ? JSON.parse(message.parts) : plaintext ? [whole] : [];

  return parts.flatMap((part, at) => {
    const { author, id, originId, archiveId, isUnreadable } = part;
    const isDecrypted = isUnreadable === false && (!!part.content.plaintext || part.kind === "reaction");
    const content: Content | undefined = actionOf(part.kind, part.target, part.content);
    if (!content || isUnreadable || (archiveId && !isDecrypted)) return [];

    const person = chat.kind === "direct" ? { jid: author } : { nick: author === parts[0]?.author ? nick : undefined };
    const ids = { id, originId, archiveId, key: keyOf(chat, `${name} ${at}`) };
    return [{ ...person, ...ids, author, time: Date.parse(part.time) || Date.parse(time), isEncrypted: isDecrypted, content }];
  });
}

function actionOf(kind: string, target: string | undefined, old: OldContent): Action | undefined {
  if (kind === "reaction") return target && old.emojis ? { kind, target, emojis: old.emojis } : undefined;
  if (kind === "retraction") return target ? { kind, target } : undefined;
  if (kind === "moderation") return target ? { kind, target, reason: old.reason } : undefined;

  const body = old.plaintext ?? old.body;
  const spoiler = old.is_spoiler ? (old.spoiler_hint ?? "") : undefined;
  return body ? { kind: "text", body, replaces: target, replyTo: old.reply_to_id, file: old.oob_url, spoiler } : undefined;
}

async function oldValues<Value>(jid: string, prefix: string): Promise<[string, Value][]> {
  const range = IDBKeyRange.bound(prefix, `${prefix}\uffff`);
  const found = await withOldTable(jid, (it) => Promise.all([it.getAllKeys(jid, range), it.getAll(jid, range)]));
  const [keys, values] = found ?? [[], []];

  // A collection also stores the list of its keys.
  return keys.flatMap((key, at) => (values[at] && !Array.isArray(values[at]) ? [[String(key), values[at]]] : []));
}

/** Each account has its own table. Opening a database that does not exist would create it. */
async function withOldTable<Result>(jid: string, step: (database: IDBPDatabase) => Promise<Result>): Promise<Result | undefined> {
  if (!(await indexedDB.databases()).some((it) => it.name === DATABASE)) return undefined;

  const database = await openDB(DATABASE);
  try {
    return database.objectStoreNames.contains(jid) ? await step(database) : undefined;
  } finally {
    database.close();
  }
}
