// Asks archives for pages.

import { type Query, queryArchive, rowIn } from "../protocol/archive";
import type { Row } from "../protocol/incoming";
import { isRefusal } from "../protocol/stanza";
import type { Xml } from "../protocol/xml";
import type { Link } from "./link";
import { pause, unlessAborted } from "./waiting";

export interface Rows {
  readonly rows: readonly Row[];
  readonly isComplete: boolean;
}

const RETRIES = 3;
const RETRY_DELAY = 2000;

export class Archive {
  private readonly open = new Map<string, { from: string; rows: Row[] }>();

  constructor(private readonly link: Link) {}

  /** Takes a message if it answers a query. */
  take(message: Xml): boolean {
    const found = rowIn(message);
    const query = found && this.open.get(found.queryId);
    if (!found || query?.from !== (message.attrs.from ?? this.link.account)) return false;

    query.rows.push(found.row);
    return true;
  }

  /** Oldest first. */
  async query(query: Query, retries = RETRIES): Promise<Rows> {
    const id = crypto.randomUUID();
    const request = queryArchive(id, query);
    const rows: Row[] = [];

    this.open.set(id, { from: request.to ?? this.link.account, rows });
    try {
      const isComplete = await this.link.ask(request);
      return { rows, isComplete: isComplete || rows.length === 0 };
    } catch (error) {
      if (retries === 0 || !isRefusal(error, "resource-constraint", "internal-server-error")) throw error;
      await unlessAborted(pause(RETRY_DELAY), this.link.signal);
      return this.query(query, retries - 1);
    } finally {
      this.open.delete(id);
    }
  }

  /** All rows from a time on. */
  async *since(chat: Query["chat"], since: number): AsyncGenerator<Row> {
    for (let after: string | undefined; ;) {
      const { rows, isComplete } = await this.query({ chat, since, after, max: 100 });
      yield* rows;
      if (isComplete || after === rows.at(-1)?.id) return;
      after = rows.at(-1)?.id;
    }
  }
}

export function isUnavailable(error: unknown): boolean {
  return isRefusal(error, "feature-not-implemented", "service-unavailable", "forbidden", "not-allowed", "item-not-found", "gone");
}
