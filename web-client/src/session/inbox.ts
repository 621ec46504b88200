// Handles the received stanzas in their order, although decrypting and storing them takes time.

import type { Xml } from "../protocol/xml";
import type { Notes } from "./notes";
import { inBackground } from "./problems";
import { Queue } from "./waiting";

export interface Arrival {
  readonly stanza: Xml;
  readonly time: number;
}

export interface Handler {
  handle(arrival: Arrival): Promise<void>;
  /** Whether the stanza is a message that no archive can give again. */
  isOnlyCopy(arrival: Arrival): boolean;
}

export class Inbox extends Queue {
  private readonly waiting = new Set<Arrival>();

  constructor(
    private readonly notes: Notes,
    private readonly handler: Handler,
  ) {
    super();

    // The server counts a stanza as delivered once it has arrived. Unlike the store, a note can be written while the page unloads.
    addEventListener("pagehide", () => {
      const unhandled = [...this.waiting].filter((it) => handler.isOnlyCopy(it));
      if (unhandled.length > 0) notes.set("unhandled", crypto.randomUUID(), unhandled);
    });
  }

  add(arrival: Arrival): void {
    this.waiting.add(arrival);
    inBackground(this.run(() => this.handler.handle(arrival)).finally(() => this.waiting.delete(arrival)));
  }

  /** Continues with the messages that earlier pages have not finished. Handling one twice does no harm. */
  resume(): void {
    const unhandled = this.notes.all("unhandled").flat();
    this.notes.erase("unhandled");
    for (const arrival of unhandled) this.add(arrival);
  }
}
