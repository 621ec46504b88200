// Whether each chat is encrypted. The account stores the user's choices, so that all browsers obey them.
//
// What the server says can close a lock, but only the user opens one.

import { NS } from "../protocol/ns";
import { items, lockOf, type Notification, publishLock } from "../protocol/pubsub";
import { isUnavailable } from "./archive";
import type { Inbox } from "./inbox";
import type { Link } from "./link";
import type { Notes } from "./notes";
import { inBackground } from "./problems";

export class Locks {
  /** The chats for which the account has a choice. */
  private readonly shared = new Set<string>();

  constructor(
    private readonly link: Link,
    private readonly notes: Notes,
    private readonly inbox: Inbox,
  ) {}

  isClosed(jid: string): boolean {
    return this.notes.get("encrypts", jid) ?? false;
  }

  hasChoice(jid: string): boolean {
    return this.notes.peek("encrypts", jid) !== undefined;
  }

  choose(jid: string, isClosed: boolean): void {
    this.notes.set("encrypts", jid, isClosed);
    this.notes.set("unshared", jid, true);
    inBackground(this.share(jid));
  }

  /** Closes a lock because of an encrypted message. That must not undo a choice that the user has made in another browser. */
  follow(jid: string): void {
    if (this.shared.has(jid)) this.notes.set("encrypts", jid, true);
    else this.choose(jid, true);
  }

  /** Reads the account's choices, and adds those that only this browser has. Nothing is sent before it has ended. */
  async start(): Promise<void> {
    const stored = await this.link.ask(items(undefined, NS.locks)).catch((error) => (isUnavailable(error) ? [] : Promise.reject(error)));
    this.shared.clear();
    this.take({ items: stored });

    const missing = this.notes.names("encrypts").filter((it) => !this.shared.has(it) && this.isClosed(it));
    for (const jid of missing) this.notes.set("unshared", jid, true);
  }

  shareAll(): void {
    for (const jid of this.notes.names("unshared")) inBackground(this.share(jid));
  }

  take({ items }: Pick<Notification, "items">): void {
    for (const { jid, isClosed } of items.map(lockOf)) {
      this.shared.add(jid);
      const isOutdated = this.notes.peek("unshared", jid);
      if (isClosed && !isOutdated) this.notes.set("encrypts", jid, true);
    }
  }

  private async share(jid: string): Promise<void> {
    const isClosed = this.isClosed(jid);
    await this.link.ask(publishLock(jid, isClosed));

    // The notification of an earlier choice may still wait in the inbox.
    await this.inbox.run(() => this.isClosed(jid) === isClosed && this.notes.set("unshared", jid, undefined));
  }
}
