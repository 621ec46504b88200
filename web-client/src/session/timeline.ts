// Loads the messages of one conversation, and keeps them equal to its archive.

import { computed, signal } from "@preact/signals";
import {
  EMPTY,
  type History,
  MAX_ROWS,
  type Page,
  partsOf,
  withLive,
  withMiddle,
  withNewer,
  withNewest,
  withOlder,
} from "../model/history";
import { messagesOf, tombstonesFor } from "../model/messages";
import { type Address, type Part, signatureOf } from "../model/part";
import type { Query } from "../protocol/archive";
import { readRow } from "../protocol/incoming";
import { isRefusal } from "../protocol/stanza";
import { isUnavailable } from "./archive";
import { base64, sha256 } from "./encoding";
import { dropping, type Kept, keeping, keptOf, keyOf } from "./kept";
import { explain, inBackground, Lost } from "./problems";
import type { Session } from "./session";
import { batched, pause, Queue } from "./waiting";

const PAGE = 50;
/** How many pages back the original of a reply is sought. */
const MAX_SEARCHED_PAGES = 200;
/** With more live parts than this, the next query takes their place. */
const MAX_LIVE_PARTS = 200;
/** The store erases in the background. In milliseconds. */
const ERASURE_DELAYS = [0, 2000, 10_000];
/** By how much the page's estimate of a row's time may be wrong, in milliseconds. */
export const TIME_MARGIN = 300_000;

export class Timeline {
  readonly history = signal<History>(EMPTY);
  readonly isLoaded = signal(false);
  readonly failure = signal<string | undefined>(undefined);
  /** The row around which it was last loaded, whether or not the archive still has that. */
  readonly reached = signal<string | undefined>(undefined);
  /** Only an open timeline asks the archive. */
  isOpen = false;

  private wanted?: string;
  private readonly kept = signal<readonly Kept[]>([]);
  private readonly queries = new Queue();
  private readonly allParts = computed(() => partsOf(this.history.value, this.kept.value));

  readonly parts = computed(() => {
    const bounced = new Set<string | undefined>(this.session.outbox.bouncedIn(this.chat));
    return this.allParts.value.filter((it) => it.author !== this.session.link.account || !bounced.has(it.originId));
  });

  readonly messages = computed(() => {
    const pending = this.session.outbox.pendingIn(this.chat);
    return messagesOf(this.parts.value, { isFromStart: !this.history.value.hasOlder, self: this.session.selfIn(this.chat), pending });
  });

  readonly catchUpSoon = batched(300, () => this.isOpen && this.catchUp());
  readonly readKeptSoon = batched(100, () => this.isOpen && inBackground(this.readKept()));

  constructor(
    private readonly session: Session,
    private readonly chat: Address,
  ) {}

  /** Shows the newest messages, or those around a row. */
  open(row?: string): Promise<void> {
    this.isOpen = true;
    this.wanted = row;
    this.reached.value = undefined;
    return this.reopen();
  }

  /** Asks for what the user wanted to see, which may have failed for lack of a connection. */
  reopen(): Promise<void> {
    return this.load(() => (this.wanted ? this.loadAround(this.wanted) : this.loadNewest()));
  }

  /** Keeps the last page, to show it at once when the user returns. */
  close(): void {
    const { rows, hasOlder, hasNewer, live } = this.history.peek();
    this.isOpen = false;
    this.reached.value = undefined;
    this.history.value = hasNewer
      ? { ...EMPTY, live }
      : { ...EMPTY, live, rows: rows.slice(-PAGE), hasOlder: hasOlder || rows.length > PAGE };
    if (hasNewer) this.isLoaded.value = false;
  }

  catchUp(): Promise<void> {
    return this.load(async () => {
      if (this.history.peek().hasNewer) return;
      if (!this.isLoaded.peek() && this.wanted) return this.loadAround(this.wanted);

      // Beginning anew takes away what the user is reading, so it is only for a gap that would displace all rows anyway.
      await this.loadNewer(MAX_ROWS / PAGE);
      if (this.history.peek().hasNewer) await this.loadNewest();
    });
  }

  older(): Promise<void> {
    return this.load(async () => {
      const before = this.history.peek().rows[0]?.archiveId;
      if (!before) return this.loadNewest();
      if (!this.history.peek().hasOlder) return;

      const page = await this.page({ before });
      // Closing the timeline drops rows.
      if (this.history.peek().rows[0]?.archiveId === before) this.history.value = withOlder(this.history.peek(), page);
    });
  }

  newer(): Promise<void> {
    return this.load(() => this.loadNewer());
  }

  /** The row of the earlier message that a reply names. In a direct chat that is its author's id, for which the archive has no query. */
  async rowOf(id: string): Promise<string | undefined> {
    const { archive, context } = this.session;
    if (this.chat.kind === "room") return id;

    let before = this.history.peek().rows[0]?.archiveId;
    for (let pages = 0; before && pages < MAX_SEARCHED_PAGES; pages++) {
      const { rows } = await archive.query({ chat: this.chat, max: PAGE, before });
      const found = rows.map((it) => readRow(it, this.chat, context)).findLast((it) => it.id === id || it.originId === id);
      if (found) return found.archiveId;
      before = rows[0]?.id;
    }
    return undefined;
  }

  /** Takes a stanza that has just arrived, or that the server has just confirmed. Unless it is to be kept, the next query decides. */
  async add(part: Part | Kept, keeps: boolean): Promise<void> {
    if (keeps) {
      await this.keep(part);
    } else {
      const history = withLive(this.history.peek(), part);
      this.history.value = this.isOpen ? history : { ...history, live: history.live.slice(-MAX_LIVE_PARTS) };
      if (history.live.length > MAX_LIVE_PARTS) this.catchUpSoon();
    }

    const isRemoval = part.content.kind === "retraction" || part.content.kind === "moderation";
    if (isRemoval) await this.readKept();
  }

  /** The room has said that it has erased messages. That makes a missing row evidence enough to drop its kept text. */
  async followErasure(): Promise<void> {
    const candidates = await keptOf(this.session.store, this.chat);
    for (const delay of ERASURE_DELAYS) {
      await pause(delay);
      await this.dropErased(candidates);
      await this.reopen();
    }
  }

  private async dropErased(candidates: readonly Kept[]): Promise<void> {
    if (candidates.length === 0) return;

    const oldest = candidates.reduce((time, it) => Math.min(time, it.time), Infinity);
    const present = new Set<string | undefined>();
    try {
      for await (const row of this.session.archive.since(this.chat, oldest - TIME_MARGIN)) present.add(row.id);
    } catch (error) {
      if (!isRefusal(error, "gone", "item-not-found")) throw error;
    }

    const erased = candidates.filter((it) => it.archiveId && !present.has(it.archiveId));
    await this.session.store.write(...erased.map((it) => dropping(it.key)));
  }

  private async keep(part: Part | Kept): Promise<void> {
    // The key outlasts a retraction, so it must not contain the text.
    const key = "key" in part ? part.key : keyOf(this.chat, base64(await sha256(signatureOf(part))));
    const known = this.kept.peek().find((it) => it.key === key) ?? (await this.session.store.get<Kept>("kept", key));
    const kept = known && !known.isUnsent ? known : { ...part, key };

    // It is shown even if the storage is full.
    this.kept.value = [...this.kept.peek().filter((it) => it.key !== key), kept];
    await this.session.store.write(keeping(kept));
    if (this.chat.kind === "direct") this.session.notes.set("unlisted", this.chat.jid, this.chat);
  }

  /** Also erases the texts of the messages that are removed. */
  private async readKept(): Promise<void> {
    const { store } = this.session;
    const kept = await keptOf(store, this.chat);
    const everything = partsOf({ ...this.history.peek(), hasOlder: false }, kept);
    const tombstones = tombstonesFor(kept, messagesOf(everything, { isFromStart: true }));

    const replaced = new Map(tombstones.map((it) => [it.key, it]));
    this.kept.value = kept.map((it) => replaced.get(it.key) ?? it);
    if (tombstones.length > 0) await store.write(...tombstones.map(keeping));
  }

  private load(step: () => Promise<void>): Promise<void> {
    return this.queries.run(async () => {
      try {
        // A row that has expired cannot begin a page.
        await step().catch((error) => (isRefusal(error, "item-not-found") ? this.loadNewest() : Promise.reject(error)));
        this.failure.value = undefined;
        this.isLoaded.value = true;
      } catch (error) {
        if (isUnavailable(error)) {
          this.history.value = { ...EMPTY, hasOlder: false, live: this.history.peek().live };
          this.isLoaded.value = true;
        } else if (!(error instanceof Lost)) {
          this.failure.value = explain(error);
        }
      }
      await this.readKept();
    });
  }

  private async loadNewest(): Promise<void> {
    const settled = await this.settled();
    const page = await this.page({ before: "" });
    this.history.value = withNewest(this.history.peek(), page, settled);
  }

  private async loadNewer(maxPages = 1): Promise<void> {
    const after = this.history.peek().rows.at(-1)?.archiveId;
    if (!after) return this.loadNewest();

    const settled = await this.settled();
    let page = await this.page({ after });
    for (let pages = 1; pages < maxPages && !page.isComplete; pages++) {
      const next = await this.page({ after: page.rows.at(-1)?.archiveId });
      page = { ...next, rows: [...page.rows, ...next.rows] };
    }
    if (this.history.peek().rows.at(-1)?.archiveId === after) this.history.value = withNewer(this.history.peek(), page, settled);
  }

  private async loadAround(id: string): Promise<void> {
    const settled = await this.settled();
    try {
      const [older, own, newer] = await Promise.all([this.page({ before: id }), this.page({ id }), this.page({ after: id })]);
      const middle = withMiddle(this.history.peek(), [...own.rows, ...newer.rows]);
      this.history.value = withNewer(withOlder(middle, older), { rows: [], isComplete: newer.isComplete }, settled);
    } catch (error) {
      if (!isRefusal(error, "item-not-found", "bad-request")) throw error;
      await this.loadNewest();
    }
    this.reached.value = id;
  }

  /** The live parts so far, including those that are still being decrypted. */
  private settled(): Promise<readonly Part[]> {
    return this.session.inbox.run(() => this.history.peek().live);
  }

  private async page(query: Omit<Query, "chat" | "max">): Promise<Page> {
    const { archive, context } = this.session;
    const { rows, isComplete } = await archive.query({ chat: this.chat, max: PAGE, ...query });

    const parts: Part[] = [];
    for (const row of rows) parts.push(await this.session.decrypt(row.stanza, this.chat, readRow(row, this.chat, context)));
    return { rows: parts, isComplete };
  }
}
