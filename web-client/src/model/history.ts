// The part of a conversation's archive that the page has loaded, and what has arrived since.

import { type Part, signatureOf, targetOf } from "./part";

export interface History {
  /** Consecutive rows of the archive, oldest first. */
  readonly rows: readonly Part[];
  readonly hasOlder: boolean;
  readonly hasNewer: boolean;
  /** Changes of older messages, from newer rows that were dropped to save memory. */
  readonly beyond: readonly Part[];
  /** Stanzas that the archive has too, in their order of arrival. */
  readonly live: readonly Part[];
}

export interface Page {
  readonly rows: readonly Part[];
  /** Whether the archive ends here, in the direction of the query. */
  readonly isComplete: boolean;
}

export const EMPTY: History = { rows: [], hasOlder: true, hasNewer: false, beyond: [], live: [] };
export const MAX_ROWS = 500;

export function withLive(history: History, part: Part): History {
  return { ...history, live: [...history.live, part] };
}

/**
 * Begins anew with the last page, so that what the archive has erased is gone.
 * `settled` are the live parts from before the query. The archive knew them, so it has the last word on them.
 */
export function withNewest(history: History, page: Page, settled: readonly Part[]): History {
  return { rows: page.rows, hasOlder: !page.isComplete, hasNewer: false, beyond: [], live: without(history.live, settled) };
}

/** Begins anew at some row, such as a hit of a search. */
export function withMiddle(history: History, rows: readonly Part[]): History {
  return { ...history, rows, hasOlder: true, hasNewer: true, beyond: [] };
}

export function withOlder(history: History, page: Page, most = MAX_ROWS): History {
  const all = [...page.rows, ...history.rows];
  const dropped = all.slice(most);
  const names = new Set(dropped.flatMap((it) => (targetOf(it.content) ? [] : [it.archiveId, it.originId, it.id])));
  const isForOlder = ({ content }: Part) => targetOf(content) !== undefined && !names.has(targetOf(content));

  return {
    ...history,
    rows: all.slice(0, most),
    hasOlder: !page.isComplete,
    hasNewer: history.hasNewer || dropped.length > 0,
    beyond: [...dropped, ...history.beyond].filter(isForOlder),
  };
}

export function withNewer(history: History, page: Page, settled: readonly Part[], most = MAX_ROWS): History {
  // A tombstone does not say which message it has corrected, so an earlier row of its author could keep a removed text.
  const authors = new Set(history.rows.filter((it) => it.content.kind !== "tombstone").map((it) => it.author));
  const isOutdated = page.rows.some(
    ({ author, content: { kind } }) => kind === "moderation" || (kind === "tombstone" && authors.has(author)),
  );
  const all = isOutdated ? page.rows : [...history.rows, ...page.rows];
  const loaded = new Set(page.rows.map((it) => it.archiveId));

  return {
    rows: all.slice(-most),
    hasOlder: history.hasOlder || isOutdated || all.length > most,
    hasNewer: !page.isComplete,
    beyond: page.isComplete ? [] : history.beyond.filter((it) => !loaded.has(it.archiveId)),
    live: page.isComplete ? without(history.live, settled) : history.live,
  };
}

/**
 * Each stanza once, in the order of the conversation.
 * `kept` are the parts that only this browser can read. Those without a row in the archive take their place by time.
 */
export function partsOf({ rows, hasOlder, hasNewer, beyond, live }: History, kept: readonly Part[]): Part[] {
  const isChange = (part: Part) => targetOf(part.content) !== undefined;
  const ordered = [...rows, ...beyond, ...(hasNewer ? live.filter(isChange) : live)];

  const isCopy = copyFinder();
  const known = ordered.map(readableWith(kept)).filter((it) => !isCopy(it));

  const start = hasOlder ? (rows[0]?.time ?? -Infinity) : -Infinity;
  const end = hasNewer ? (rows.at(-1)?.time ?? Infinity) : Infinity;
  const others = kept.filter((it) => it.time >= start && (it.time <= end || isChange(it)) && !isCopy(it));
  return mergeByTime(
    known,
    others.sort((one, other) => one.time - other.time),
  );
}

/** Returns a function that gives an encrypted part the content of its kept copy. */
function readableWith(kept: readonly Part[]): (part: Part) => Part {
  const origin = ({ author, originId }: Part) => originId && JSON.stringify([author, originId]);
  const decrypted = new Map(kept.filter((it) => it.isEncrypted).map((it) => [it.archiveId ?? origin(it) ?? "", it.content]));

  return (part) => {
    const isOpaque = part.content.kind === "unreadable" || part.content.kind === "nothing";
    const name = isOpaque && [part.archiveId, origin(part)].find((it) => it && decrypted.has(it));
    const content = name && decrypted.get(name);
    return content ? { ...part, content, isEncrypted: true } : part;
  };
}

/** Returns a function that says whether it has seen a copy of a part before. */
function copyFinder(): (part: Part) => boolean {
  const rows = new Set<string>();
  const signatures = new Set<string>();
  const removed = new Set<string>();

  return (part) => {
    const { archiveId, originId, author, content } = part;
    const signature = signatureOf(part);
    const origin = JSON.stringify([author, originId]);

    // Some apps count their ids from the start in each session, so only an origin-id makes two rows one stanza.
    const isRepeated = signatures.has(signature) && (!archiveId || !!originId);
    const isKnown = archiveId ? rows.has(archiveId) : !!originId && removed.has(origin);

    if (archiveId) rows.add(archiveId);
    if (content.kind === "tombstone") removed.add(origin);
    signatures.add(signature);
    return isKnown || isRepeated;
  };
}

/** Keeps the order of both lists, even where the times in `main` go backwards. */
function mergeByTime(main: readonly Part[], others: readonly Part[]): Part[] {
  const merged: Part[] = [];
  let next = 0;
  for (const part of main) {
    for (let other = others[next]; other && other.time < part.time; other = others[++next]) merged.push(other);
    merged.push(part);
  }
  return [...merged, ...others.slice(next)];
}

function without(parts: readonly Part[], gone: readonly Part[]): Part[] {
  const set = new Set(gone);
  return parts.filter((it) => !set.has(it));
}
