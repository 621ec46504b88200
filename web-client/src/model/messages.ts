// Computes the messages of a conversation from its parts. Only an author or a moderator can change a message.

import { type Action, type Part, type Reach, type Removal, signatureOf, type Text, targetOf } from "./part";

export interface Message {
  /** Stays the same while a message moves from the outbox to the archive. */
  readonly key: string;
  /** The part that gives the message its place, author and ids. */
  readonly original: Part;
  /** The original and its corrections. */
  readonly versions: readonly Part[];
  /** The newest version. It is absent if the message is removed or unreadable. */
  readonly text?: Text;
  readonly isEncrypted: boolean;
  readonly removal?: Removal;
  /** The last reaction of each person. */
  readonly reactions: ReadonlyMap<string, Part>;
  /** The message that this one answers, if it is loaded. */
  readonly answers?: Message;
  readonly reach?: Reach;
  /** The ids of the actions on it that the server has not confirmed. */
  readonly pending: readonly string[];
}

/** An action in the outbox. */
export interface Pending {
  readonly id: string;
  readonly time: number;
  readonly isEncrypted: boolean;
  readonly action: Action;
}

export interface Options {
  /** Whether the parts begin where the conversation does. The original of a correction can then no longer be loaded. */
  readonly isFromStart: boolean;
  /** The user, as the author of the pending actions. */
  readonly self?: Pick<Part, "author" | "nick" | "jid">;
  readonly pending?: readonly Pending[];
}

type Draft = { -readonly [Name in keyof Message]: Message[Name] };

export function messagesOf(parts: readonly Part[], { isFromStart, self, pending = [] }: Options): Message[] {
  const fold = new Fold(isFromStart);
  for (const part of parts) fold.add(part);

  if (self) {
    // Before the join, only the real address tells which rows of a room are the user's.
    const own = parts.filter((it) => it.author === self.author || (it.jid && it.jid === self.jid));
    const confirmed = new Set(own.map((it) => it.originId));
    for (const { id, time, isEncrypted, action } of pending.filter((it) => !confirmed.has(it.id))) {
      const message = fold.add({ ...self, id, originId: id, time, isEncrypted, content: action });
      if (message) message.pending = [...message.pending, id];
    }
  }
  return withoutTwins(fold.messages);
}

/** Each emoji with the reactions that contain it. */
export function reactionsOf({ reactions }: Message): Map<string, Part[]> {
  const byEmoji = new Map<string, Part[]>();
  for (const part of reactions.values()) {
    const emojis = part.content.kind === "reaction" ? part.content.emojis : [];
    for (const emoji of new Set(emojis)) byEmoji.set(emoji, [...(byEmoji.get(emoji) ?? []), part]);
  }
  return byEmoji;
}

/** The archive's id of the newest message. `listed` is the one that the server has named, which can be older than the loaded ones. */
export function newestRow(messages: readonly Message[], listed: string | undefined): string | undefined {
  const rows = messages.filter((it) => !it.removal).flatMap((it) => it.original.archiveId ?? []);
  return listed === undefined || rows.includes(listed) ? rows.at(-1) : listed;
}

/** Of the hits of a search, newest first, keeps the newest version of each message. */
export function newestVersions<Hit extends { readonly part: Part }>(hits: readonly Hit[]): Hit[] {
  const corrected = new Set<string>();
  return hits.filter(({ part: { author, id, content } }) => {
    const replaces = targetOf(content);
    const [name, original] = [JSON.stringify([author, id]), JSON.stringify([author, replaces])];

    // An id can be reused, so a correction hides only the latest message that had it.
    const isOutdated = corrected.delete(name) || corrected.has(original);
    if (replaces) corrected.add(original);
    return !isOutdated;
  });
}

/** What replaces the kept texts whose message is removed. That a row is missing proves nothing, since a restore can have lost it. */
export function tombstonesFor<Kept extends Part>(kept: readonly Kept[], messages: readonly Message[]): Kept[] {
  const removals = new Map<string, Removal>();
  const namesOf = (part: Part) => [
    part.archiveId ?? signatureOf(part),
    ...(part.originId ? [JSON.stringify([part.author, part.originId])] : []),
  ];
  for (const { removal, versions } of messages) {
    if (removal) for (const name of versions.flatMap(namesOf)) removals.set(name, removal);
  }

  return kept.flatMap((part) => {
    const names = part.archiveId ? [part.archiveId] : namesOf(part);
    const removal = names.map((it) => removals.get(it)).find(Boolean);
    return removal && part.content.kind === "text" ? [{ ...part, content: { kind: "tombstone", removal } }] : [];
  });
}

/** Applies parts in their order. A reused id names the latest message that had it at that point. */
class Fold {
  readonly messages: Draft[] = [];
  private readonly keys = new Set<string>();
  private readonly byRow = new Map<string, Draft>();
  private readonly byAuthorsId = new Map<string, Draft>();
  private readonly byAnyId = new Map<string, Draft>();
  /** Anybody can claim such an id, so it counts only if no message has it. */
  private readonly byAnnouncement = new Map<string, Draft>();
  /** The nicknames of authors whom a moderator has left a tombstone. It lacks the ids that corrections name. */
  private readonly moderated = new Set<string | undefined>();

  constructor(private readonly isFromStart: boolean) {}

  /** Returns the message that the part has created or changed. */
  add(part: Part): Draft | undefined {
    const { content, author } = part;
    switch (content.kind) {
      case "text":
      case "unreadable":
        return content.replaces ? this.correct(part, content.replaces) : this.create(part);
      case "tombstone":
        if (content.removal.byModerator) this.moderated.add(part.nick);
        return remove(this.create(part), content.removal);
      case "retraction":
        return remove(this.ownedBy(author, content.target), { id: part.id, byModerator: false });
      case "moderation":
        return remove(this.byRow.get(content.target) ?? this.byAnnouncement.get(content.target), {
          id: part.id,
          byModerator: true,
          reason: content.reason,
        });
      case "reaction":
        return react(this.named(content.target), part);
      case "receipt":
        return acknowledge(this.byAnyId.get(content.of), author, content.reach);
      case "nothing":
        return undefined;
    }
  }

  private create(part: Part): Draft {
    const { author, originId, archiveId, id, time, content } = part;
    const wanted = originId ? `${author} ${originId}` : (archiveId ?? `${author} ${id} ${time}`);
    const key = this.keys.has(wanted) ? `${wanted} ${archiveId ?? this.messages.length}` : wanted;
    const answers = content.kind === "text" && content.replyTo ? this.named(content.replyTo) : undefined;

    const message: Draft = { key, original: part, versions: [], isEncrypted: false, reactions: new Map(), answers, pending: [] };
    this.keys.add(key);
    this.messages.push(message);
    return this.addVersion(message, part);
  }

  private correct(part: Part, target: string): Draft | undefined {
    const known = this.ownedBy(part.author, target);
    if (known) return this.addVersion(known, part);
    if (!this.isFromStart || this.moderated.has(part.nick)) return undefined;

    // The original has expired, or is somebody else's. Later corrections name it too.
    const message = this.create(part);
    this.byAuthorsId.set(JSON.stringify([part.author, target]), message);
    return message;
  }

  private addVersion(message: Draft, part: Part): Draft {
    message.versions = [...message.versions, part];
    message.isEncrypted = !!part.isEncrypted || part.content.kind === "unreadable";
    message.text = part.content.kind === "text" && !message.removal ? part.content : undefined;

    if (part.archiveId) this.byRow.set(part.archiveId, message);
    if (part.attachedTo && !this.byAnnouncement.has(part.attachedTo)) this.byAnnouncement.set(part.attachedTo, message);
    for (const id of [part.id, part.originId]) {
      if (!id) continue;
      this.byAuthorsId.set(JSON.stringify([part.author, id]), message);
      this.byAnyId.set(id, message);
    }
    return message;
  }

  /** The archive's id comes first. An author could choose the same one, to divert reactions. */
  private named(id: string): Draft | undefined {
    return this.byRow.get(id) ?? this.byAnyId.get(id) ?? this.byAnnouncement.get(id);
  }

  private ownedBy(author: string, id: string): Draft | undefined {
    const row = this.byRow.get(id) ?? this.byAnnouncement.get(id);
    return row?.original.author === author ? row : this.byAuthorsId.get(JSON.stringify([author, id]));
  }
}

function remove(message: Draft | undefined, removal: Removal): Draft | undefined {
  if (!message) return undefined;

  message.removal ??= removal;
  message.text = undefined;
  message.answers = undefined;
  message.reactions = new Map();
  return message;
}

function react(message: Draft | undefined, part: Part): Draft | undefined {
  if (!message || message.removal) return undefined;

  message.reactions = new Map(message.reactions).set(part.author, part);
  return message;
}

/** A second device can report the delivery after the first one has shown the message. */
function acknowledge(message: Draft | undefined, reporter: string, reach: Reach): Draft | undefined {
  if (!message || message.original.author === reporter || message.reach === "read") return undefined;

  message.reach = reach;
  return message;
}

/** Joins the tombstones of a message's corrections to the first one. */
function withoutTwins(messages: readonly Draft[]): Message[] {
  const firsts = new Map<string, Draft>();
  return messages.filter((message) => {
    const { removal, original } = message;
    if (!removal?.id) return true;

    const name = JSON.stringify([original.nick ?? original.author, removal.id]);
    const first = firsts.get(name);
    if (first) first.versions = [...first.versions, ...message.versions];
    else firsts.set(name, message);
    return !first;
  });
}
