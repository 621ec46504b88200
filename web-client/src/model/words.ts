// Finds mentions, completions and matches in what people type.

import type { Mention } from "./part";

const EVERYBODY = ["@all", "@channel", "@here", "@everyone"];

/** As the server counts mentions: by a name as a word. */
export function mentions(text: string, names: readonly string[]): boolean {
  return [...names, ...EVERYBODY].some(
    (name) => name && new RegExp(`(?<![\\p{L}\\p{N}])${literal(name)}(?![\\p{L}\\p{N}])`, "iu").test(text),
  );
}

/** Each "@" with a nickname. `people` has their addresses by these. */
export function mentionsIn(text: string, people: ReadonlyMap<string, string>): Mention[] {
  // One nickname can begin with another.
  const nicks = [...people.keys()].filter((it) => text.includes(`@${it}`)).sort((one, other) => other.length - one.length);
  const pattern = new RegExp(`(?<!\\S)@(${nicks.map(literal).join("|")})(?![\\p{L}\\p{N}])`, "gu");

  return [...text.matchAll(pattern)].flatMap(({ 0: whole, 1: nick = "", index }) => {
    const jid = people.get(nick);
    const begin = [...text.slice(0, index)].length;
    return jid ? [{ begin, end: begin + [...whole].length, jid }] : [];
  });
}

export interface Completing {
  readonly kind: "mention" | "emoji";
  readonly typed: string;
  /** Where its "@" or ":" stands. */
  readonly start: number;
}

/** The mention or emoji that is being typed. Its mark must begin a word, so that no address or time offers one. */
export function completingAt(text: string, caret: number): Completing | undefined {
  const before = text.slice(Math.max(0, caret - 64), caret);
  const { mention, emoji } = /(?:^|\s)(?:@(?<mention>[^\s@]*)|:(?<emoji>[a-z+][\w+-]+))$/u.exec(before)?.groups ?? {};
  const typed = mention ?? emoji;
  return typed === undefined ? undefined : { kind: emoji ? "emoji" : "mention", typed, start: caret - typed.length - 1 };
}

/** Whether a text has all words of a query, whatever their case and accents. */
export function matches(text: string, query: string): boolean {
  const known = folded(text);
  return wordsOf(folded(query)).every((word) => known.includes(word));
}

/** Splits a text so that the pieces at odd positions are words of the query. */
export function splitAtMatches(text: string, query: string): string[] {
  const words = wordsOf(query).map(literal);
  return words.length > 0 ? text.split(new RegExp(`(${words.join("|")})`, "iu")) : [text];
}

export function folded(text: string): string {
  return text.normalize("NFKD").replace(/\p{M}/gu, "").toLowerCase();
}

function wordsOf(query: string): string[] {
  return query.split(/\s+/).filter(Boolean);
}

function literal(text: string): string {
  return text.replace(/[\\^$.*+?()[\]{}|]/g, "\\$&");
}
