// What one stanza means for a conversation. A message is computed from its parts.

/** A private chat with an occupant of a room has the occupant's full address. */
export interface Address {
  readonly kind: "room" | "direct";
  readonly jid: string;
}

/** Anybody can send a stanza that claims to come from a room, so the kind is part of the name. */
export function nameOfChat({ kind, jid }: Address): string {
  return `${kind} ${jid}`;
}

/** Its place counts code points. */
export interface Mention {
  readonly begin: number;
  readonly end: number;
  readonly jid: string;
}

export interface Text {
  readonly kind: "text";
  readonly body: string;
  /** The id of the message that this one corrects. */
  readonly replaces?: string;
  readonly replyTo?: string;
  /** Who has written that message. Only for other apps, some of which ignore a reply without it. */
  readonly replyAuthor?: string;
  /** The URL of an attached file. */
  readonly file?: string;
  /** The hint of a text that stays hidden until the reader asks for it. It may be empty. */
  readonly spoiler?: string;
  /** Only for other apps. This page finds mentions in the text. */
  readonly mentions?: readonly Mention[];
}

/** What the user can do to a conversation. */
export type Action =
  | Text
  | { readonly kind: "reaction"; readonly target: string; readonly emojis: readonly string[] }
  | { readonly kind: "retraction"; readonly target: string }
  | { readonly kind: "moderation"; readonly target: string; readonly reason?: string };

export interface Removal {
  /** That of the retraction. A message and its corrections leave one tombstone each, and only this id connects them. */
  readonly id?: string;
  readonly byModerator: boolean;
  readonly reason?: string;
}

/** How far a direct message has come, as its recipient's app reports it. */
export type Reach = "delivered" | "read";

export type Content =
  | Action
  | { readonly kind: "unreadable"; readonly replaces?: string }
  | { readonly kind: "tombstone"; readonly removal: Removal }
  | { readonly kind: "receipt"; readonly of: string; readonly reach: Reach }
  /** A row of the archive that shows nothing, such as a call. It still marks the end of a page. */
  | { readonly kind: "nothing" };

export interface Part {
  /** Who may change the message: a user's address, or the id that a room gives its occupant. */
  readonly author: string;
  readonly nick?: string;
  /** The author's real address, if it is known. */
  readonly jid?: string;
  /** Authors choose these two, and can reuse or forge them. */
  readonly id?: string;
  readonly originId?: string;
  readonly archiveId?: string;
  /** The id of a message without a text that has announced this file (XEP-0447). Apps refer to the file by that. */
  readonly attachedTo?: string;
  /** In milliseconds. Unless the part comes from the archive, this is an estimate. */
  readonly time: number;
  readonly isEncrypted?: boolean;
  readonly content: Content;
}

/** The id of the message that a part changes. */
export function targetOf(content: Content): string | undefined {
  if ("target" in content) return content.target;
  return "replaces" in content ? content.replaces : undefined;
}

/** Equal for the copies of a stanza that have no id of the archive in common. It covers the content, since ids can be reused. */
export function signatureOf({ author, id, originId, time, content }: Part): string {
  const said = content.kind === "text" ? content.body : content.kind === "reaction" ? content.emojis : undefined;
  return JSON.stringify([author, originId ?? id ?? time, content.kind, targetOf(content), said]);
}
