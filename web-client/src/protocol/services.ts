// Small requests to the server and its services.

import { type Field, type Form, formIn, submitted, type Values } from "./forms";
import { NS } from "./ns";
import { get, type Request, set } from "./stanza";
import { child, children, childText, textOf, type Xml, xml } from "./xml";

export interface Info {
  readonly name?: string;
  readonly features: ReadonlySet<string>;
  readonly fields: readonly Field[];
}

export interface Item {
  readonly jid: string;
  readonly name?: string;
  readonly node?: string;
}

export interface Slot {
  readonly put: string;
  readonly get: string;
  readonly headers: readonly (readonly [string, string])[];
}

/** One stage of a command (XEP-0050). */
export interface Stage {
  readonly session?: string;
  readonly isDone: boolean;
  readonly notes: readonly string[];
  readonly form: Form;
}

const SOFTWARE = "xmpp-web-client";

export function info(to: string): Request<Info> {
  return get(to, xml("query", { xmlns: NS.discoInfo }), (answer) => ({
    name: child(answer, "identity")?.attrs.name,
    features: new Set(children(answer, "feature").flatMap((it) => it.attrs.var ?? [])),
    fields: formIn(answer).fields,
  }));
}

export function listItems(to: string, node?: string, after?: string): Request<{ items: Item[]; last?: string }> {
  const page = after && xml("set", { xmlns: NS.rsm }, xml("after", {}, after));
  return get(to, xml("query", { xmlns: NS.discoItems, node }, page), (answer) => ({
    items: children(answer, "item").map(({ attrs }) => ({ jid: attrs.jid ?? "", name: attrs.name, node: attrs.node })),
    last: childText(child(answer, "set", NS.rsm), "last"),
  }));
}

/** What the page says of itself (XEP-0030), and the text whose hash stands for that (XEP-0115). */
export function ownInfo(features: readonly string[], node?: string): { answer: Xml; summary: string } {
  const sorted = features.toSorted();
  const identity = xml("identity", { category: "client", type: "web", name: SOFTWARE });
  const list = sorted.map((it) => xml("feature", { var: it }));
  return { answer: xml("query", { xmlns: NS.discoInfo, node }, identity, list), summary: `client/web//${SOFTWARE}<${sorted.join("<")}<` };
}

export function capabilities(hash: string): Xml {
  return xml("c", { xmlns: NS.caps, hash: "sha-1", node: NS.account, ver: hash });
}

export const enableCarbons = set(undefined, xml("enable", { xmlns: NS.carbons }));

export function ping(to: string): Request<void> {
  return get(to, xml("ping", { xmlns: NS.ping }), () => undefined);
}

export function time(domain: string): Request<number> {
  return get(domain, xml("time", { xmlns: NS.time }), (answer) => Date.parse(childText(answer, "utc") ?? ""));
}

export function uploadSlot(service: string, filename: string, size: number, type: string): Request<Slot> {
  return get(service, xml("request", { xmlns: NS.upload, filename, size: String(size), "content-type": type }), (slot) => ({
    put: child(slot, "put")?.attrs.url ?? "",
    get: child(slot, "get")?.attrs.url ?? "",
    headers: children(child(slot, "put"), "header").map((it) => [it.attrs.name ?? "", textOf(it)]),
  }));
}

export function changePassword(domain: string, user: string, password: string): Request<void> {
  return set(domain, xml("query", { xmlns: NS.register }, xml("username", {}, user), xml("password", {}, password)));
}

/** A random id in the account's private storage (XEP-0049). It follows a rename, and the next holder of the name has another. */
export const accountId = get(undefined, xml("query", { xmlns: NS.private }, xml("account", { xmlns: NS.account })), (answer) => {
  return child(answer, "account", NS.account)?.attrs.id;
});

export function saveAccountId(id: string): Request<void> {
  return set(undefined, xml("query", { xmlns: NS.private }, xml("account", { xmlns: NS.account, id })));
}

export function runCommand({ jid, node }: Item, sessionid?: string, values?: Values): Request<Stage> {
  return {
    ...set(jid, xml("command", { xmlns: NS.commands, node, sessionid, action: "execute" }, values && submitted(values))),
    read: (command) => ({
      session: command?.attrs.sessionid,
      isDone: command?.attrs.status !== "executing",
      notes: children(command, "note").map(textOf),
      form: formIn(command),
    }),
  };
}
