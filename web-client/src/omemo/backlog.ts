// Decrypts what has arrived while the page had no session, also in chats that the user does not open.
//
// All chats share one ratchet with each device, and it keeps the keys of skipped messages only for ten turns. So a conversation in one
// chat would make the unread messages of another unreadable.

import type { Address } from "../model/part";
import { chatOf, readRow } from "../protocol/incoming";
import { isUnavailable } from "../session/archive";
import type { Session } from "../session/session";
import { TIME_MARGIN } from "../session/timeline";

/** The key of the time before which nothing waits for this device. */
export const BACKLOG_START = "backlog start";

export class Backlog {
  /** The rooms that are still to be read. They stay after a break, since a resumed session does not enter them again. */
  private readonly due = new Set<string>();

  constructor(private readonly session: Session) {}

  async connected(): Promise<void> {
    await this.read(undefined);
    for (const jid of this.due) await this.entered(jid);
  }

  async entered(jid: string): Promise<void> {
    this.due.add(jid);
    await this.read({ kind: "room", jid });
    this.due.delete(jid);
  }

  /** Without `room`, it reads all direct chats. */
  private read(room: Address | undefined): Promise<void> {
    const { archive, context, store } = this.session;
    const key = `backlog of ${room?.jid ?? "direct chats"}`;

    return store.locked("backlog", async () => {
      let reached = (await store.get<number>("omemo", key)) ?? (await this.start());
      try {
        for await (const row of archive.since(room, reached - TIME_MARGIN)) {
          const chat = room ?? chatOf(row.stanza, context);
          if (chat) await this.session.decrypt(row.stanza, chat, readRow(row, chat, context));
          reached = Math.max(reached, row.time);
        }
      } catch (error) {
        if (!isUnavailable(error)) throw error;
      } finally {
        await store.write({ table: "omemo", key, value: reached });
      }
    });
  }

  private async start(): Promise<number> {
    const { link, store } = this.session;
    const value = (await store.get<number>("omemo", BACKLOG_START)) ?? link.now();
    await store.write({ table: "omemo", key: BACKLOG_START, value });
    return value;
  }
}
