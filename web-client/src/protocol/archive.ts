// Queries of archives (XEP-0313), and the server's list of conversations.

import type { Address } from "../model/part";
import { submitted } from "./forms";
import type { Row } from "./incoming";
import { NS } from "./ns";
import { get, type Request } from "./stanza";
import { child, children, elements, isTrue, textOf, type Xml, xml } from "./xml";

export interface Query {
  /** Without it, the query covers all direct chats. */
  readonly chat?: Address;
  readonly max: number;
  /** An empty one selects the last page. */
  readonly before?: string;
  readonly after?: string;
  readonly id?: string;
  readonly since?: number;
  readonly words?: string;
}

/** Its result says whether the page is the last one in its direction. */
export function queryArchive(queryid: string, { chat, max, before, after, id, since, words }: Query): Request<boolean> {
  const form = submitted({
    FORM_TYPE: NS.mam,
    with: chat?.kind === "direct" ? chat.jid : undefined,
    start: since === undefined ? undefined : new Date(since).toISOString(),
    ids: id,
    "{urn:xmpp:fulltext:0}fulltext": words,
  });
  const limits = [xml("max", {}, String(max)), before !== undefined && xml("before", {}, before), after && xml("after", {}, after)];

  return {
    type: "set",
    to: chat?.kind === "room" ? chat.jid : undefined,
    payload: xml("query", { xmlns: NS.mam, queryid }, form, xml("set", { xmlns: NS.rsm }, limits)),
    read: (fin) => isTrue(fin?.attrs.complete),
  };
}

/** The row in a message that answers a query. The caller must check its sender. */
export function rowIn(message: Xml): { queryId: string; row: Row } | undefined {
  const result = child(message, "result", NS.mam);
  const forwarded = child(result, "forwarded", NS.forward);
  const stanza = child(forwarded, "message", NS.client);
  if (!stanza || !result?.attrs.id || !result.attrs.queryid) return undefined;

  const time = Date.parse(child(forwarded, "delay", NS.delay)?.attrs.stamp ?? "") || 0;
  const renamedTo = child(message, "renamed", NS.renamed)?.attrs.jid;
  return { queryId: result.attrs.queryid, row: { id: result.attrs.id, time, stanza, renamedTo } };
}

/** Whether the user's archive takes the messages to an address. Another app may have turned that off (XEP-0441). */
export function isArchiving(jid: string, isContact: boolean): Request<boolean> {
  return get(undefined, xml("prefs", { xmlns: NS.mam }), (prefs) => {
    const isIn = (list: string) => children(child(prefs, list), "jid").some((it) => textOf(it) === jid);
    const rule = prefs?.attrs.default;
    return !isIn("never") && (isIn("always") || rule === "always" || (rule === "roster" && isContact));
  });
}

export interface Listed {
  readonly chat: Address;
  readonly unread: number;
  readonly mentions: number;
  /** The archive's id of the newest message. */
  readonly last?: string;
  /** The addresses under which the archive has a renamed person, the latest first. */
  readonly former: readonly string[];
}

/** Newest first. */
export function listConversations(before?: string): Request<{ listed: Listed[]; next?: string }> {
  return get(undefined, xml("conversations", { xmlns: NS.conversations, before }), (list) => ({
    next: list?.attrs.next,
    listed: elements(list).map(({ name, attrs }) => ({
      chat: { kind: name === "room" ? "room" : "direct", jid: attrs.jid ?? "" },
      unread: Number(attrs.unread ?? 0),
      mentions: Number(attrs.mentions ?? 0),
      last: attrs.last,
      former: attrs.former?.split(" ") ?? [],
    })),
  }));
}
