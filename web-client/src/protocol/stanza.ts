// Requests and their errors (RFC 6120).

import { NS } from "./ns";
import { child, childText, elements, type Xml, xml } from "./xml";

/** A request together with the way to read its answer. Without `to`, it goes to the user's account. */
export interface Request<Result> {
  readonly type: "get" | "set";
  readonly to?: string;
  readonly payload: Xml;
  readonly read: (payload: Xml | undefined) => Result;
}

export function get<Result>(to: string | undefined, payload: Xml, read: Request<Result>["read"]): Request<Result> {
  return { type: "get", to, payload, read };
}

export function set(to: string | undefined, payload: Xml): Request<void> {
  return { type: "set", to, payload, read: () => undefined };
}

export class Refusal extends Error {
  constructor(
    readonly condition: string,
    /** What the sender of the error has written for people. */
    readonly text?: string,
    /** Whether the same stanza can succeed later. */
    readonly isTemporary = false,
  ) {
    super(condition);
  }
}

export function refusalIn(stanza: Xml): Refusal {
  const error = child(stanza, "error");
  const condition = elements(error).find((it) => it.attrs.xmlns === NS.stanzas && it.name !== "text");
  return new Refusal(condition?.name ?? "undefined-condition", childText(error, "text", NS.stanzas), error?.attrs.type === "wait");
}

export function isRefusal(error: unknown, ...conditions: string[]): boolean {
  return error instanceof Refusal && conditions.includes(error.condition);
}

export function result({ attrs }: Xml, payload?: Xml): Xml {
  return xml("iq", { type: "result", id: attrs.id, to: attrs.from }, payload);
}

export function unsupported({ attrs }: Xml): Xml {
  const error = xml("error", { type: "cancel" }, xml("service-unavailable", { xmlns: NS.stanzas }));
  return xml("iq", { type: "error", id: attrs.id, to: attrs.from }, error);
}
