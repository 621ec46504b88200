// The links to conversations and messages within the page.

import type { Address } from "../model/part";

export interface Place {
  readonly chat: Address;
  /** The archive's id of a message. */
  readonly row?: string;
}

export function pathOf({ kind, jid }: Address, row?: string): string {
  const steps = [kind, jid, ...(row ? [row] : [])];
  return `#/${steps.map((it) => encodeURIComponent(it).replaceAll("%40", "@")).join("/")}`;
}

export function placeAt(hash: string): Place | undefined {
  const [, kind, jid, row] = hash.split("/").map(decoded);
  return (kind === "room" || kind === "direct") && jid ? { chat: { kind, jid }, row } : undefined;
}

/** The path for a link to a person or a room (RFC 5122). */
export function pathOfUri(uri: string): string | undefined {
  const [, jid, query] = /^xmpp:([^?#/]+)(?:\?(\w+))?/.exec(uri) ?? [];
  const address = jid && decoded(jid)?.toLowerCase();
  return address ? pathOf({ kind: query === "join" ? "room" : "direct", jid: address }) : undefined;
}

function decoded(text: string): string | undefined {
  try {
    return decodeURIComponent(text);
  } catch {
    return undefined;
  }
}
