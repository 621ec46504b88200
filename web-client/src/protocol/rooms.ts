// Rooms (XEP-0045).

import { type Form, formIn, submitted, type Values } from "./forms";
import { bareOf, resourceOf } from "./jid";
import { NS } from "./ns";
import { get, type Request, set } from "./stanza";
import { child, children, childText, textOf, type Xml, xml } from "./xml";

export type Affiliation = "owner" | "admin" | "member" | "none" | "outcast";
export type Role = "moderator" | "participant" | "visitor" | "none";

export interface Occupant {
  readonly nick: string;
  /** Equals the author of the occupant's messages. */
  readonly author: string;
  readonly jid?: string;
  readonly affiliation: Affiliation;
  readonly role: Role;
}

export interface RoomPresence {
  readonly occupant: Occupant;
  readonly isPresent: boolean;
  readonly isSelf: boolean;
  readonly isNewRoom: boolean;
  /** Why the occupant has gone. */
  readonly cause: "left" | "renamed" | "interrupted" | "stopped" | "kicked" | "banned" | "excluded" | "destroyed";
  readonly reason?: string;
}

export interface Invitation {
  readonly room: string;
  readonly inviter: string;
  readonly password?: string;
  /** The room has sent it, and so vouches for the inviter. */
  readonly isMediated: boolean;
}

/** By their status codes. Code 333 can accompany that of a kick, and so comes first. */
const CAUSES = [
  ["303", "renamed"],
  ["333", "interrupted"],
  ["301", "banned"],
  ["307", "kicked"],
  ["321", "excluded"],
  ["322", "excluded"],
  ["332", "stopped"],
] as const;

export function joinPresence(room: string, nick: string, password: string | undefined, history: number): Xml {
  const options = [xml("history", { maxstanzas: String(history) }), password && xml("password", {}, password)];
  return xml("presence", { to: `${room}/${nick}` }, xml("x", { xmlns: NS.muc }, options));
}

export function occupantPresence(room: string, nick: string, type?: "unavailable"): Xml {
  return xml("presence", { to: `${room}/${nick}`, type });
}

export function reserveNick(room: string, nick: string): Request<void> {
  return set(room, xml("query", { xmlns: NS.register }, submitted({ FORM_TYPE: NS.mucRegister, "muc#register_roomnick": nick })));
}

export function occupantIdIn(stanza: Xml): string | undefined {
  return children(stanza, "occupant-id", NS.occupantId).at(-1)?.attrs.id;
}

export function readRoomPresence(stanza: Xml, hasOccupantIds: boolean): RoomPresence | undefined {
  const { from = "", type } = stanza.attrs;
  const details = children(stanza, "x", NS.mucUser).at(-1);
  const nick = resourceOf(from);
  if (!details || !nick) return undefined;

  const item = child(details, "item");
  const destroy = child(details, "destroy");
  const codes = children(details, "status").map((it) => it.attrs.code);
  const id = hasOccupantIds ? occupantIdIn(stanza) : undefined;
  const { jid, affiliation = "none", role = "none" } = item?.attrs ?? {};

  return {
    occupant: { nick, author: id ?? from, jid: jid && bareOf(jid), affiliation: affiliation as Affiliation, role: role as Role },
    isPresent: type !== "unavailable",
    isSelf: codes.includes("110") || !!destroy,
    isNewRoom: codes.includes("201"),
    cause: destroy ? "destroyed" : (CAUSES.find(([code]) => codes.includes(code))?.[1] ?? "left"),
    reason: childText(destroy ?? item, "reason"),
  };
}

/** What a message says about its room. Of these, an occupant can send only the subject. */
export function roomNewsIn(message: Xml): { subject?: string; hasChanged: boolean; wasErased: boolean } {
  const { from = "", type } = message.attrs;
  const isFromRoom = resourceOf(from) === undefined;
  const subject = type === "groupchat" && !child(message, "body") ? child(message, "subject") : undefined;
  const details = child(message, "x", NS.mucUser);

  return {
    subject: subject && textOf(subject),
    hasChanged: isFromRoom && !!(child(details, "status") ?? child(details, "item")),
    wasErased: isFromRoom && !!child(message, "erased", NS.erased),
  };
}

export function invitationIn(message: Xml): Invitation | undefined {
  const { from = "", type } = message.attrs;
  if (type === "error" || type === "groupchat") return undefined;

  const details = child(message, "x", NS.mucUser);
  const inviter = child(details, "invite")?.attrs.from;
  if (inviter && !resourceOf(from)) return { room: from, inviter, password: childText(details, "password"), isMediated: true };

  const { jid, password } = child(message, "x", NS.conference)?.attrs ?? {};
  return jid ? { room: bareOf(jid), inviter: from, password, isMediated: false } : undefined;
}

/** It goes through the room, which also makes the person a member of a private one. */
export function invitation(room: string, id: string, to: string): Xml {
  return xml("message", { to: room, id }, xml("x", { xmlns: NS.mucUser }, xml("invite", { to })));
}

export function subjectChange(room: string, id: string, subject: string): Xml {
  return xml("message", { to: room, id, type: "groupchat" }, xml("subject", {}, subject));
}

export function configuration(room: string): Request<Form> {
  return get(room, xml("query", { xmlns: NS.mucOwner }), formIn);
}

export function configure(room: string, values: Values): Request<void> {
  return set(room, xml("query", { xmlns: NS.mucOwner }, submitted({ FORM_TYPE: `${NS.muc}#roomconfig`, ...values })));
}

export function destroy(room: string): Request<void> {
  return set(room, xml("query", { xmlns: NS.mucOwner }, xml("destroy")));
}

export function affiliated(room: string, affiliation: Affiliation): Request<string[]> {
  const query = xml("query", { xmlns: NS.mucAdmin }, xml("item", { affiliation }));
  return get(room, query, (answer) => children(answer, "item").flatMap((it) => it.attrs.jid ?? []));
}

export function changeRights(
  room: string,
  change: { jid: string; affiliation: Affiliation } | { nick: string; role: Role },
): Request<void> {
  return set(room, xml("query", { xmlns: NS.mucAdmin }, xml("item", change)));
}
