// Reads a message stanza. It is strict about who may say what: a sender controls all that its server or room does not replace.

import type { Address, Content, Part, Text } from "../model/part";
import { bareOf, resourceOf } from "./jid";
import { NS } from "./ns";
import { occupantIdIn } from "./rooms";
import { child, children, childText, elements, textOf, type Xml } from "./xml";

export interface Context {
  /** The user's bare address. */
  readonly account: string;
  readonly isRoom: (jid: string) => boolean;
  /** A room that lacks XEP-0421 passes on the ids that its occupants forge. */
  readonly hasOccupantIds: (room: string) => boolean;
}

/** A row of an archive, as the answer to a query has it. */
export interface Row {
  readonly id: string;
  readonly time: number;
  readonly stanza: Xml;
  /** The present address of a renamed author. */
  readonly renamedTo?: string;
}

export interface Said {
  readonly chat: Address;
  readonly part: Part;
  /** It has waited somewhere, so its place is uncertain. */
  readonly isDelayed: boolean;
  readonly isTyping: boolean;
  readonly wantsReceipt: boolean;
}

const MAX_REACTIONS = 20;
const MAX_EMOJI_LENGTH = 32;

/** The message that a carbon copy (XEP-0280) carries, or else the stanza itself. Only the account sends such copies. */
export function unwrapped(stanza: Xml, account: string): Xml {
  const carbon = child(stanza, "sent", NS.carbons) ?? child(stanza, "received", NS.carbons);
  const inner = child(child(carbon, "forwarded", NS.forward), "message", NS.client);
  return inner && (stanza.attrs.from ?? account) === account ? inner : stanza;
}

export function readLive(stanza: Xml, now: number, context: Context): Said | undefined {
  const chat = chatOf(stanza, context);
  if (!chat) return undefined;

  const archive = chat.kind === "room" ? chat.jid : context.account;
  const archiveId = children(stanza, "stanza-id", NS.stanzaId).find((it) => it.attrs.by === archive)?.attrs.id;
  const stamp = Date.parse(child(stanza, "delay", NS.delay)?.attrs.stamp ?? "");
  const time = Math.min(stamp || now, now);

  const part = { ...headOf(stanza, chat, context), archiveId, time, content: contentOf(stanza, chat) };
  const isTyping = !!child(stanza, "composing", NS.chatStates);
  return { chat, part, isDelayed: !Number.isNaN(stamp), isTyping, wantsReceipt: !!child(stanza, "request", NS.receipts) };
}

export function readRow({ id, time, stanza, renamedTo }: Row, chat: Address, context: Context): Part {
  const head = headOf(stanza, chat, context);

  // A query for a room's address also finds the private messages of its occupants.
  const own = chatOf(stanza, context);
  const isOfChat = own?.jid === chat.jid && own.kind === chat.kind;
  const content: Content = isOfChat ? (tombstoneOf(stanza) ?? contentOf(stanza, chat)) : { kind: "nothing" };

  // Only the archive of a room vouches for this element.
  const real = chat.kind === "room" ? child(children(stanza, "x", NS.mucUser).at(-1), "item")?.attrs.jid : undefined;
  return { ...head, jid: renamedTo ?? (real ? bareOf(real) : head.jid), archiveId: id, time, content };
}

export function chatOf(stanza: Xml, { account, isRoom }: Context): Address | undefined {
  const { type, from = account, to = account } = stanza.attrs;
  if (type === "error") return undefined;
  if (type === "groupchat") return { kind: "room", jid: bareOf(from) };

  const peer = bareOf(from) === account ? to : from;
  const isOfRoom = isRoom(bareOf(peer)) || !!child(stanza, "x", NS.mucUser);
  if (!isOfRoom) return { kind: "direct", jid: bareOf(peer) };
  return resourceOf(peer) ? { kind: "direct", jid: peer } : undefined;
}

function headOf(stanza: Xml, chat: Address, { account, hasOccupantIds }: Context): Omit<Part, "time" | "content"> {
  const { id, from = account } = stanza.attrs;
  const attachedTo = child(stanza, "sources", NS.sfs) && child(stanza, "attach-to", NS.attach)?.attrs.id;
  const ids = { id, originId: child(stanza, "origin-id", NS.stanzaId)?.attrs.id, ...(attachedTo && { attachedTo }) };

  if (chat.kind === "room") {
    const occupantId = hasOccupantIds(chat.jid) ? occupantIdIn(stanza) : undefined;
    return { ...ids, author: occupantId ?? from, nick: resourceOf(from) };
  }
  if (bareOf(from) === account) return { ...ids, author: account, jid: account };

  const nick = resourceOf(chat.jid);
  return { ...ids, author: chat.jid, ...(nick ? { nick } : { jid: chat.jid }) };
}

function contentOf(stanza: Xml, chat: Address): Content {
  const isFromRoom = chat.kind === "room" && stanza.attrs.from === chat.jid;
  const retract = child(stanza, "retract", NS.retract);
  const fastened = child(stanza, "apply-to", NS.fasten);
  const oldModeration = child(fastened, "moderated", NS.moderate0);

  if (retract || oldModeration || child(fastened, "retract", NS.retract0)) {
    const target = (retract ?? fastened)?.attrs.id;
    if (!target) return { kind: "nothing" };
    if (!isFromRoom) return { kind: "retraction", target };
    return { kind: "moderation", target, reason: childText(retract, "reason") ?? childText(oldModeration, "reason") };
  }

  const receipt = chat.kind === "direct" && !child(stanza, "body") && receiptOf(stanza);
  if (receipt) return receipt;

  // An encrypted stanza has a body only for apps that cannot read it.
  const replaces = child(stanza, "replace", NS.correct)?.attrs.id;
  if (!isEncrypted(stanza)) return payloadOf(stanza, replaces);

  const oldPayload = child(child(stanza, "encrypted", NS.omemo1), "payload");
  return child(stanza, "body") || oldPayload ? { kind: "unreadable", replaces } : { kind: "nothing" };
}

/** XEP-0184 and XEP-0333. */
function receiptOf(stanza: Xml): Content | undefined {
  const displayed = child(stanza, "displayed", NS.markers);
  const of = (displayed ?? child(stanza, "received", NS.receipts))?.attrs.id;
  return of ? { kind: "receipt", of, reach: displayed ? "read" : "delivered" } : undefined;
}

function isEncrypted(stanza: Xml): boolean {
  return elements(stanza).some((it) => it.name === "encrypted" || it.attrs.xmlns === NS.encryption);
}

/** The text or reaction in a stanza, or in the decrypted content of one. */
export function payloadOf(parent: Xml, replaces: string | undefined): Content {
  const reactions = child(parent, "reactions", NS.reactions);
  if (reactions?.attrs.id) {
    const emojis = children(reactions, "reaction").map(textOf);
    const plausible = emojis.filter((it) => it && it.length <= MAX_EMOJI_LENGTH);
    return { kind: "reaction", target: reactions.attrs.id, emojis: plausible.slice(0, MAX_REACTIONS).map(qualified) };
  }

  const replyTo = child(parent, "reply", NS.reply)?.attrs.id;
  const whole = textOf(child(parent, "body", NS.client));
  const body = replyTo ? withoutQuote(whole, parent) : whole;
  const file = childText(child(parent, "x", NS.oob), "url") ?? (/^aesgcm:\/\/\S+$/.test(body) ? body : undefined);
  const spoiler = child(parent, "spoiler", NS.spoiler);

  const text: Text = { kind: "text", body: body || (file ?? ""), replaces, replyTo, file, spoiler: spoiler && textOf(spoiler) };
  return text.body ? text : { kind: "nothing" };
}

/** Apps differ in whether they mark a single character as an emoji, and both forms are one reaction. */
function qualified(emoji: string): string {
  const picture = /^(\p{Extended_Pictographic})\uFE0F?$/u.exec(emoji)?.[1];
  if (!picture) return emoji;
  return /\p{Emoji_Presentation}/u.test(picture) ? picture : `${picture}\uFE0F`;
}

/** Other apps copy the original into a reply (XEP-0461). That copy would outlive a retraction, and its sender could have changed it. */
function withoutQuote(body: string, parent: Xml): string {
  const fallback = children(parent, "fallback", NS.fallback).find((it) => it.attrs.for === NS.reply);
  const { start, end } = child(fallback, "body")?.attrs ?? {};
  const characters = [...body];

  // Anything but a quote stays, so that a sender cannot show other apps more than this page.
  const quote = characters.slice(0, Number(end)).join("").trimEnd();
  const isQuote = Number(start) === 0 && quote.split("\n").every((line) => line.startsWith(">"));
  return (isQuote && characters.slice(Number(end)).join("")) || body;
}

function tombstoneOf(stanza: Xml): Content | undefined {
  const retracted = child(stanza, "retracted", NS.retract) ?? child(stanza, "retracted", NS.retract0);
  const moderated = child(retracted, "moderated", NS.moderate) ?? child(stanza, "moderated", NS.moderate0);
  if (child(stanza, "body") || !(retracted || moderated)) return undefined;

  const reason = childText(retracted, "reason") ?? childText(moderated, "reason");
  return { kind: "tombstone", removal: { id: retracted?.attrs.id, byModerator: !!moderated, reason } };
}
