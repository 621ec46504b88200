// Takes over what the page of 0.7.0 has stored, and then erases that.

import { t } from "../locales";
import type { Action, Address } from "../model/part";
import { NS } from "../protocol/ns";
import { dropping, type Kept, keeping, keyOf } from "./kept";
import type { Login } from "./login";
import type { Draft } from "./notes";
import { type OldChat, type OldContent, OldData, type OldDraft, type OldEntry, type OldMessage, type OldPart } from "./old-page";
import type { Entry } from "./outbox";
import type { Room } from "./room";
import type { Session } from "./session";
import type { Change } from "./store";
import type { Key } from "./stream";
import type { Token } from "./tokens";

/** A room gives its messages ids even without an archive. These wait under this prefix until the page knows whether it has one. */
const UNDECIDED = "undecided\n";

export async function inheritedLogin(keep: (login: Login) => Login): Promise<Login | undefined> {
  type OldToken = Token & { isSingleSignOn?: boolean };
  const ofTab: { jid: string; token?: OldToken; key?: Key } | null = JSON.parse(sessionStorage.getItem("login-of-tab") ?? "null");
  const token: OldToken | undefined = (ofTab ? ofTab.token : JSON.parse(localStorage.getItem("login-token") ?? "null")) ?? undefined;
  const jid = ofTab?.jid ?? token?.jid ?? localStorage.getItem("conversejs-session-jid");
  if (!jid) return undefined;

  const stored = ofTab || token ? [] : (await OldData.read({ jid, stays: true })).models<{ scram_keys?: Key }>("scram-keys");
  const key = token ? undefined : (ofTab?.key ?? stored.find(([, it]) => it.scram_keys)?.[1].scram_keys);
  const login = token || key ? keep({ jid, stays: !ofTab, key, token, isSingleSignOn: token?.isSingleSignOn }) : undefined;

  // They must not bring the login back after a logout.
  sessionStorage.removeItem("login-of-tab");
  for (const name of ofTab ? [] : ["login-token", "conversejs-session-jid"]) localStorage.removeItem(name);
  return login;
}

export function inherit({ store, notes, account }: Session): Promise<void> {
  const { jid, stays, token } = account.login;

  return store.locked("inheritance", async () => {
    const old = await OldData.read(account.login);
    // A tab can have models even if another one has taken the data of the browser.
    if (old.isEmpty) return old.erase();

    for (const [, id] of old.notes<string>("account")) notes.set("owner", "", { id, isInDoubt: true });
    for (const [, choices] of old.models<Record<string, unknown>>("omemo-active-states")) {
      for (const [chat, isOn] of Object.entries(choices)) if (typeof isOn === "boolean") notes.set("encrypts", chat, isOn);
    }

    const changes = old.notes<OldEntry>("outbox").flatMap(([, it]) => entryOf(it, jid));
    const messages = old.models<OldMessage>("messages");
    const undecided = new Map<string, Kept[]>();
    for (const [name, message] of messages) {
      const end = name.indexOf(`-${jid}-`);
      const chat: Address = { kind: message.type === "groupchat" ? "room" : "direct", jid: name.slice(0, end) };
      const kept = end > 0 ? keptIn(partsOf(message, chat), chat, name, message.nick) : [];
      if (chat.kind === "direct" && kept.some((it) => !it.archiveId)) notes.set("unlisted", chat.jid, chat);

      for (const part of kept) {
        const mayBeArchived = !!part.archiveId && !part.isEncrypted;
        if (!mayBeArchived) changes.push(keeping(part));
        else if (chat.kind === "room") undecided.set(chat.jid, [...(undecided.get(chat.jid) ?? []), part]);
      }
    }
    for (const [room, value] of undecided) changes.push({ table: "kept", key: UNDECIDED + room, value });
    for (const [name, chat] of old.models<OldChat>("chatboxes")) changes.push(...orphansIn(chat, name).map(keeping));

    for (const [chat, draft] of old.notes<OldDraft>("draft")) {
      const ofChat = messages.flatMap(([name, it]) => (name.startsWith(`${chat}-${jid}-`) ? [it] : []));
      notes.set("draft", chat, { draft: draft.draft, refers: referenceOf(draft, ofChat) });
    }

    // Reading these needs the library of OMEMO, which may not be installed now.
    const keys = [...old.models("omemosession"), ...old.models("devicelist")];
    if (keys.length > 0) changes.push({ table: "omemo", key: "inherited", value: keys });
    await store.write(...changes);

    // An open tab of the old page would go on with its own copy of the ratchets, and make messages unreadable for both sides.
    // It can only be ended by a logout, which revokes a token. Without keys, it does no harm that would justify a new login.
    if (stays && (!token || keys.length > 0)) account.replaceOldTabs();
    await old.erase();
  });
}

/** Keeps the old page's plain texts of a room if it has no archive, and otherwise drops them. */
export async function inheritTexts({ store, conversations }: Session, room: Room): Promise<void> {
  const parts = await store.get<Kept[]>("kept", UNDECIDED + room.jid);
  if (!parts) return;

  await store.write(dropping(UNDECIDED + room.jid), ...(room.has(NS.mam) ? [] : parts.map(keeping)));
  conversations.get({ kind: "room", jid: room.jid }).timeline.readKeptSoon();
}

function referenceOf({ correcting, reply_to_id }: OldDraft, messages: readonly OldMessage[]): Draft["refers"] {
  // Both pages build the key of a message from its author and origin-id.
  const corrected = messages.find((it) => it.id === correcting);
  if (corrected?.msgid) {
    return {
      as: "correction",
      id: corrected.msgid,
      key: corrected.id,
      isEncrypted: !!corrected.is_encrypted,
      replyTo: corrected.reply_to_id,
    };
  }
  if (!reply_to_id) return undefined;

  const answered = messages.find((it) => Object.values(it).includes(reply_to_id) && it.reply_to_id !== reply_to_id);
  return { as: "reply", id: reply_to_id, key: answered?.id ?? reply_to_id, isEncrypted: !!answered?.is_encrypted };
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

function partsOf(message: OldMessage, chat: Address): OldPart[] {
  const { from = "", occupant_id, msgid, origin_id, time, plaintext, parts } = message;
  if (parts) return JSON.parse(parts);

  const author = chat.kind === "room" ? (occupant_id ?? from) : (from.split("/")[0] ?? "");
  return plaintext ? [{ kind: "text", author, id: msgid, originId: origin_id, time, isUnreadable: false, content: message }] : [];
}

function orphansIn({ jid, type, orphans }: OldChat, name: string): Kept[] {
  const chat: Address = { kind: type === "chatroom" ? "room" : "direct", jid };
  const found: { part: OldPart; heading: { nick?: string } }[] = JSON.parse(orphans ?? "[]");
  return found.flatMap(({ part, heading }, at) => keptIn([part], chat, `${name} ${at}`, heading.nick));
}

/** The parts that the archive may not give again. `nick` is that of the first one's author. */
function keptIn(parts: readonly OldPart[], chat: Address, name: string, nick: string | undefined): Kept[] {
  const times = parts.map((it) => Date.parse(it.time));

  return parts.flatMap((part, at) => {
    const { author, id, originId, archiveId, isArchived, isUnreadable } = part;
    const isDecrypted = isUnreadable === false && (!!part.content.plaintext || part.kind === "reaction");
    const content = actionOf(part.kind, part.target, part.content);
    if (!content || isUnreadable || (isArchived && !isDecrypted)) return [];

    const person = chat.kind === "direct" ? { jid: author } : { nick: author === parts[0]?.author ? nick : undefined };
    const ids = { id, originId, archiveId, key: keyOf(chat, `${name} ${at}`) };
    // A reaction from before 0.7.0 has no time.
    const time = times[at] || (times.findLast(Boolean) ?? 0);
    return [{ ...person, ...ids, author, time, isEncrypted: isDecrypted, content }];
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
