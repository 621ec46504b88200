// What an account publishes (XEP-0163): bookmarks (XEP-0402), how far each chat is read (XEP-0490), and which are encrypted.

import { submitted, type Values } from "./forms";
import { NS } from "./ns";
import { get, type Request, set } from "./stanza";
import { child, children, childText, elements, isTrue, type Xml, xml } from "./xml";

export interface Bookmark {
  readonly jid: string;
  readonly name?: string;
  readonly nick?: string;
  readonly password?: string;
  readonly joins: boolean;
  readonly isMuted: boolean;
  /** What apps have stored in it. It is written back unchanged, apart from the muting. */
  readonly extensions: readonly Xml[];
}

export interface Notification {
  readonly node: string;
  readonly items: readonly Xml[];
  readonly retracted: readonly string[];
}

const PRIVATE = { persist_items: true, max_items: "max", send_last_published_item: "never", access_model: "whitelist" };

export function publish(node: string, id: string, payload: Xml, options: Values): Request<void> {
  const fields = Object.entries(options).map(([name, value]) => [`pubsub#${name}`, value]);
  const form = submitted({ FORM_TYPE: `${NS.pubsub}#publish-options`, ...Object.fromEntries(fields) });
  const item = xml("publish", { node }, xml("item", { id }, payload));
  return set(undefined, xml("pubsub", { xmlns: NS.pubsub }, item, xml("publish-options", {}, form)));
}

export function items(owner: string | undefined, node: string, id?: string): Request<Xml[]> {
  const request = xml("pubsub", { xmlns: NS.pubsub }, xml("items", { node }, id && xml("item", { id })));
  return get(owner, request, (answer) => children(child(answer, "items"), "item"));
}

export function notificationIn(message: Xml): Notification | undefined {
  const list = child(child(message, "event", NS.pubsubEvent), "items");
  if (!list?.attrs.node) return undefined;
  return { node: list.attrs.node, items: children(list, "item"), retracted: children(list, "retract").flatMap((it) => it.attrs.id ?? []) };
}

export function bookmarkOf(item: Xml): Bookmark {
  const conference = child(item, "conference", NS.bookmarks);
  const extensions = elements(child(conference, "extensions"));
  return {
    jid: item.attrs.id ?? "",
    name: conference?.attrs.name,
    nick: childText(conference, "nick"),
    password: childText(conference, "password"),
    joins: isTrue(conference?.attrs.autojoin),
    isMuted: extensions.some(isMuting),
    extensions,
  };
}

export function publishBookmark({ jid, name, nick, password, joins, isMuted, extensions }: Bookmark): Request<void> {
  // An unchanged choice keeps the finer settings of other apps (XEP-0492).
  const others = extensions.filter((it) => !isAboutNotifying(it));
  const changed = [...others, ...(isMuted ? [xml("notify", { xmlns: NS.notify }, xml("never"))] : [])];
  const stored = isMuted === extensions.some(isMuting) ? extensions : changed;

  const content = [
    nick && xml("nick", {}, nick),
    password && xml("password", {}, password),
    stored.length > 0 && xml("extensions", {}, stored),
  ];
  return publish(NS.bookmarks, jid, xml("conference", { xmlns: NS.bookmarks, name, autojoin: String(joins) }, content), PRIVATE);
}

/** Monal writes the earlier version. */
function isAboutNotifying({ attrs }: Xml): boolean {
  return attrs.xmlns === NS.notify || attrs.xmlns === NS.notify0;
}

function isMuting(extension: Xml): boolean {
  return isAboutNotifying(extension) && children(extension, "never").some((it) => !it.attrs["identity-category"]);
}

export function publishMarker(chat: string, archive: string, id: string): Request<void> {
  const marker = xml("displayed", { xmlns: NS.displayed }, xml("stanza-id", { xmlns: NS.stanzaId, by: archive, id }));
  return publish(NS.displayed, chat, marker, PRIVATE);
}

export function markerOf(item: Xml | undefined): string | undefined {
  return child(child(item, "displayed", NS.displayed), "stanza-id", NS.stanzaId)?.attrs.id;
}

export function publishLock(chat: string, isClosed: boolean): Request<void> {
  return publish(NS.locks, chat, xml("lock", { xmlns: NS.locks, closed: String(isClosed) }), PRIVATE);
}

export function lockOf(item: Xml): { jid: string; isClosed: boolean } {
  return { jid: item.attrs.id ?? "", isClosed: isTrue(child(item, "lock", NS.locks)?.attrs.closed) };
}
