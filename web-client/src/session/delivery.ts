// Sends one entry of the outbox exactly once: after a break, it first finds out whether the server has it.

import { t } from "../locales";
import type { Action, Part } from "../model/part";
import { mentionsIn } from "../model/words";
import { isArchiving } from "../protocol/archive";
import { readRow } from "../protocol/incoming";
import { NS } from "../protocol/ns";
import { encryptedStanzaFor, stanzaFor } from "../protocol/outgoing";
import { child, type Xml } from "../protocol/xml";
import { isUnavailable } from "./archive";
import { upload } from "./files";
import type { Entry } from "./outbox";
import { Lost, Problem } from "./problems";
import type { Session } from "./session";
import { TIME_MARGIN } from "./timeline";
import { unlessAborted } from "./waiting";

/** Each wait ends with `signal`, so that a late step sends nothing. */
export async function deliver(session: Session, given: Entry, signal: AbortSignal): Promise<void> {
  const { link, outbox, rooms } = session;
  const update = async (changes: Partial<Entry>) => {
    const updated = await outbox.update(given.id, changes);
    if (!updated) throw new Lost();
    return updated;
  };

  // A correction would arrive as a new message, and its original could then follow it.
  const corrected = given.action.kind === "text" ? given.action.replaces : undefined;
  if (outbox.entries.peek().some((it) => it.id === corrected)) throw new Problem(t("Send the original of this correction first."));

  let entry = given;
  if (entry.chat.kind === "room") await unlessAborted(rooms.get(entry.chat.jid).entered(), signal);
  const isOpenText = !entry.isEncrypted && !entry.attempt && hasContent(entry);
  if (isOpenText && (await unlessAborted(session.conversations.get(entry.chat).mustEncrypt(), signal))) {
    entry = await update({ isEncrypted: true, stanza: undefined });
  }
  if (entry.hasFile) entry = await update(await uploaded(session, entry, signal));

  const verdict = entry.attempt ? await unlessAborted(hasArrived(session, entry, entry.attempt), signal) : false;
  if (verdict === undefined) {
    await update({ attempt: undefined });
    throw new Problem(t("The connection broke, and no archive shows whether it has arrived."));
  }

  if (!verdict) {
    const composed = entry.stanza ? { stanza: entry.stanza } : await unlessAborted(compose(session, entry), signal);
    const mark = crypto.randomUUID();
    entry = await update({ ...composed, attempt: { mark, time: link.now() } });
    signal.throwIfAborted();
    link.send(composed.stanza, mark);
    await answered(session, entry, mark, signal);
  }

  // The inbox takes errors and reflections first.
  await session.inbox.run(() => signal.throwIfAborted());
  await unlessAborted(show(session, entry, verdict), signal);
}

async function uploaded(session: Session, { id, action, isEncrypted }: Entry, signal: AbortSignal): Promise<Partial<Entry>> {
  const { store, outbox } = session;
  const file = await store.get<File>("files", id);
  if (!file || action.kind !== "text") throw new Problem(t("The page no longer has this file. Attach it again."));

  const report = (share: number) => {
    outbox.progress.value = new Map([...outbox.progress.peek(), [id, share]]);
  };
  try {
    const url = await upload(session, file, isEncrypted, report, signal);
    return { hasFile: false, action: { ...action, body: url, file: url } };
  } finally {
    outbox.progress.value = new Map([...outbox.progress.peek()].filter(([other]) => other !== id));
  }
}

async function compose(session: Session, entry: Entry): Promise<{ stanza: Xml; keptAs?: string }> {
  const { id, chat } = entry;
  const action = withMentions(session, entry);
  if (!hasSecret(entry)) return { stanza: stanzaFor(chat, id, action) };

  const omemo = await session.omemo();
  if (!omemo) throw new Problem(t("This page cannot encrypt messages."));

  const { sealed, keptAs } = await omemo.encrypt(chat, ownPart(session, entry), action, entry.keyless ?? []);
  return { stanza: encryptedStanzaFor(chat, id, action, sealed), keptAs };
}

/** The page knows the occupants only once it is in the room, which can be long after the user has written. */
function withMentions({ rooms }: Session, { chat, action }: Entry): Action {
  if (chat.kind !== "room" || action.kind !== "text") return action;

  const occupants = [...rooms.get(chat.jid).occupants.peek().values()];
  const people = new Map(occupants.map(({ nick, jid }) => [nick, jid ?? `${chat.jid}/${nick}`]));
  return { ...action, mentions: mentionsIn(action.body, people) };
}

function hasContent({ action }: Entry): boolean {
  return action.kind === "text" || action.kind === "reaction";
}

function hasSecret(entry: Entry): boolean {
  return entry.isEncrypted && hasContent(entry);
}

async function answered({ link }: Session, { id, chat }: Entry, mark: string, signal: AbortSignal): Promise<void> {
  if (chat.kind === "room") {
    await link.next((it) => it.attrs.id === id || child(it, "origin-id", NS.stanzaId)?.attrs.id === id, signal);
  } else {
    await Promise.all([unlessAborted(link.fence(), signal), link.acknowledged(mark, signal)]);
  }
}

/** Undefined if nobody can tell. */
async function hasArrived(session: Session, entry: Entry, { mark, time }: NonNullable<Entry["attempt"]>): Promise<boolean | undefined> {
  const isReceived = session.link.hasReceived(mark);
  if (isReceived === false || (isReceived && entry.chat.kind === "direct")) return isReceived;

  // The archive of a user also has what has bounced.
  if (entry.wasRefused && entry.chat.kind === "direct") return undefined;

  // Only a room's archive shows that the room has accepted a stanza.
  return (await isArchived(session, entry, time)) ?? isReceived;
}

async function isArchived(session: Session, { id, chat, action }: Entry, since: number): Promise<boolean | undefined> {
  const self = session.selfIn(chat);
  let isUnclear = false;

  try {
    for await (const row of session.archive.since(chat, since - TIME_MARGIN)) {
      const { content, nick, ...part } = readRow(row, chat, session.context);
      const isSameModeration = action.kind === "moderation" && content.kind === "moderation" && content.target === action.target;
      if (part.id === id || part.originId === id || isSameModeration) return true;

      // The tombstone that a moderator leaves has no ids of the author.
      isUnclear ||= action.kind === "text" && content.kind === "tombstone" && content.removal.byModerator && nick === self.nick;
    }
  } catch (error) {
    if (isUnavailable(error)) return undefined;
    throw error;
  }
  return !isUnclear && (await hasArchive(session, { chat })) ? false : undefined;
}

async function hasArchive({ rooms, link, people }: Session, { chat }: Pick<Entry, "chat">): Promise<boolean> {
  if (chat.kind === "room") return rooms.get(chat.jid).has(NS.mam);

  const isContact = people.contacts.peek().get(chat.jid)?.subscription === "both";
  return link.ask(isArchiving(chat.jid, isContact)).catch((error) => (isUnavailable(error) ? false : Promise.reject(error)));
}

/** The message must be in its conversation before it leaves the outbox. */
async function show(session: Session, entry: Entry, isOld: boolean): Promise<void> {
  const { chat, keptAs } = entry;
  const conversation = session.conversations.get(chat);
  const isReflected = chat.kind === "room";
  if (isReflected && !isOld) return;

  conversation.touch();
  const isInArchive = await hasArchive(session, entry);
  const part = { ...ownPart(session, entry), ...(keptAs && { key: keptAs }) };
  // The page of 0.7.0, or an earlier address of the user, may have encrypted it.
  const isOnlyReadableCopy = hasSecret(entry) && !keptAs;
  const isMissingInArchive = !isInArchive && !isReflected;
  if (isOnlyReadableCopy || isMissingInArchive) await conversation.timeline.add(part, true);
  if (!isMissingInArchive && conversation.timeline.isOpen) await conversation.timeline.catchUp();
}

function ownPart(session: Session, { id, chat, action, isEncrypted, attempt, time }: Entry): Part {
  const self = session.selfIn(chat);
  return { ...self, id, originId: id, time: attempt?.time ?? time, isEncrypted, content: action };
}
