// Contacts and presence (RFC 6121), blocking (XEP-0191), profiles (XEP-0054) and the search for users (XEP-0055).

import { fieldsOf, fieldValue, submitted } from "./forms";
import { NS } from "./ns";
import { get, type Request, set } from "./stanza";
import { type Child, child, children, childText, elements, textOf, type Xml, xml } from "./xml";

export interface Contact {
  readonly jid: string;
  readonly name?: string;
  readonly groups: readonly string[];
  readonly subscription: string;
  /** The user has asked to see the contact's presence, and has no answer yet. */
  readonly isAsked: boolean;
}

export type Availability = "online" | "away" | "busy" | "offline";

export interface Status {
  readonly availability: Availability;
  readonly text?: string;
}

export interface Profile {
  readonly name?: string;
  readonly role?: string;
  readonly email?: string;
  readonly picture?: { readonly type: string; readonly base64: string };
}

export function contactsIn(query: Xml | undefined): Contact[] {
  return children(query, "item").map((item) => ({
    jid: item.attrs.jid ?? "",
    name: item.attrs.name,
    groups: children(item, "group").map(textOf),
    subscription: item.attrs.subscription ?? "none",
    isAsked: item.attrs.ask === "subscribe",
  }));
}

export const roster = get(undefined, xml("query", { xmlns: NS.roster }), contactsIn);

export function saveContact(jid: string, name: string | undefined, groups: readonly string[]): Request<void> {
  const content = groups.map((it) => xml("group", {}, it));
  return set(undefined, xml("query", { xmlns: NS.roster }, xml("item", { jid, name }, content)));
}

export function removeContact(jid: string): Request<void> {
  return set(undefined, xml("query", { xmlns: NS.roster }, xml("item", { jid, subscription: "remove" })));
}

export function subscription(to: string, type: "subscribe" | "subscribed" | "unsubscribed"): Xml {
  return xml("presence", { to, type });
}

export function presence({ availability, text }: Status, capabilities: Child): Xml {
  const show = { online: undefined, offline: undefined, away: "away", busy: "dnd" }[availability];
  return xml("presence", {}, show && xml("show", {}, show), text && xml("status", {}, text), capabilities);
}

export function statusOf(stanza: Xml): Status {
  if (stanza.attrs.type) return { availability: "offline" };

  const show = childText(stanza, "show");
  const availability = show === "dnd" ? "busy" : show === "away" || show === "xa" ? "away" : "online";
  return { availability, text: childText(stanza, "status") };
}

export function blockedIn(list: Xml | undefined): string[] {
  return children(list, "item").flatMap((it) => it.attrs.jid ?? []);
}

export const blocklist = get(undefined, xml("blocklist", { xmlns: NS.blocking }), blockedIn);

export function block(jid: string, isBlocked: boolean): Request<void> {
  return set(undefined, xml(isBlocked ? "block" : "unblock", { xmlns: NS.blocking }, xml("item", { jid })));
}

export function card(jid: string | undefined): Request<Xml | undefined> {
  return get(jid, xml("vCard", { xmlns: NS.vcard }), (answer) => answer);
}

export function profileOf(card: Xml | undefined): Profile {
  const photo = child(card, "PHOTO");
  const type = childText(photo, "TYPE")?.trim() ?? "";
  const base64 = childText(photo, "BINVAL")?.replace(/\s/g, "");

  return {
    name: childText(card, "FN") ?? childText(card, "NICKNAME"),
    role: childText(card, "ROLE"),
    email: childText(child(card, "EMAIL"), "USERID"),
    picture: base64 && /^image\/(png|jpeg|gif|webp)$/.test(type) ? { type, base64 } : undefined,
  };
}

/** Changes only what differs from the stored card, since other apps keep more in it. */
export function saveProfile(stored: Xml | undefined, profile: Profile): Request<void> {
  const { name, role, email, picture } = profile;
  const known = profileOf(stored);
  const changes = new Map<string, Child>();

  if (name !== known.name) changes.set("FN", name);
  if (role !== known.role) changes.set("ROLE", role);
  if (email !== known.email) changes.set("EMAIL", email && [xml("INTERNET"), xml("USERID", {}, email)]);
  if (picture?.base64 !== known.picture?.base64) {
    changes.set("PHOTO", picture && [xml("TYPE", {}, picture.type), xml("BINVAL", {}, picture.base64)]);
  }

  const unchanged = elements(stored).filter((it) => !changes.has(it.name));
  const changed = [...changes].map(([field, content]) => content && xml(field, {}, content));
  return set(undefined, xml("vCard", { xmlns: NS.vcard }, unchanged, changed));
}

export function searchUsers(service: string, text: string): Request<{ jid: string; name?: string }[]> {
  return {
    ...set(service, xml("query", { xmlns: NS.search }, submitted({ FORM_TYPE: NS.search, search: text }))),
    read: (answer) => {
      const rows = children(child(answer, "x", NS.form), "item").map(fieldsOf);
      return rows.map((fields) => ({ jid: fieldValue(fields, "jid") ?? "", name: fieldValue(fields, "fn") }));
    },
  };
}
