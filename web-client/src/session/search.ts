// Searches the archives (XEP-0431), and merges their hits by time.

import type { Address, Part } from "../model/part";
import { chatOf, readRow } from "../protocol/incoming";
import { NS } from "../protocol/ns";
import { isUnavailable } from "./archive";
import type { Session } from "./session";

export interface Hit {
  readonly chat: Address;
  readonly part: Part;
  readonly text: string;
}

/** One archive. Without `chat`, it is that of all direct chats. */
interface Source {
  readonly chat?: Address;
  /** Loaded but not yet shown, newest first. */
  hits: Hit[];
  /** Undefined once the archive has no more. */
  before?: string;
}

const PAGE = 20;
const AT_ONCE = 4;

export class Search {
  private sources?: Source[];

  constructor(
    private readonly session: Session,
    readonly words: string,
    private readonly only?: Address,
  ) {}

  get hasMore(): boolean {
    return this.sources?.some((it) => it.before !== undefined || it.hits.length > 0) ?? true;
  }

  /** The next hits, newest first. */
  async next(): Promise<Hit[]> {
    this.sources ??= (await this.chats()).map((chat) => ({ chat, hits: [], before: "" }));

    const hits: Hit[] = [];
    while (hits.length < PAGE && this.hasMore) {
      const empty = this.sources.filter((it) => it.hits.length === 0 && it.before !== undefined);
      if (empty.length > 0) {
        await Promise.all(empty.slice(0, AT_ONCE).map((it) => this.fill(it)));
        continue;
      }

      const timeOf = (source: Source) => source.hits[0]?.part.time ?? -1;
      const newest = this.sources.reduce((one, other) => (timeOf(other) > timeOf(one) ? other : one));
      hits.push(...newest.hits.splice(0, 1));
    }
    return hits;
  }

  /** Other servers do not learn the words, unless the user searches in their room. */
  private async chats(): Promise<(Address | undefined)[]> {
    if (this.only) return [this.only];

    const { rooms } = this.session;
    const chats: Address[] = [];
    for (const room of rooms.all.peek().values()) {
      if (room.has(NS.mam) && room.isListed.peek() && (await rooms.isOwn(room.jid))) chats.push({ kind: "room", jid: room.jid });
    }
    return [undefined, ...chats];
  }

  private async fill(source: Source): Promise<void> {
    const { archive, context } = this.session;
    const query = archive.query({ chat: source.chat, words: this.words, before: source.before, max: PAGE });
    const { rows, isComplete } = await query.catch((error) =>
      isUnavailable(error) ? { rows: [], isComplete: true } : Promise.reject(error),
    );

    source.before = isComplete ? undefined : rows[0]?.id;
    source.hits = rows.toReversed().flatMap((row) => {
      const chat = source.chat ?? chatOf(row.stanza, context);
      const part = chat && readRow(row, chat, context);
      return chat && part?.content.kind === "text" ? [{ chat, part, text: part.content.body }] : [];
    });
  }
}
