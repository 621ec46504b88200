// The services that the user's domain lists (XEP-0030).

import { domainOf } from "../protocol/jid";
import { type Info, info, listItems } from "../protocol/services";
import { Refusal } from "../protocol/stanza";
import type { Link } from "./link";

export interface Service extends Info {
  readonly jid: string;
}

export class Services {
  private known?: Promise<Service[]>;

  constructor(private readonly link: Link) {}

  /** An administrator can add a service at any time, so the lack of one is never remembered. */
  async with(feature: string): Promise<Service | undefined> {
    const find = async () => (await this.all()).find((it) => it.features.has(feature));
    const wasKnown = !!this.known;
    const found = await find();
    if (found || !wasKnown) return found;

    this.forget();
    return find();
  }

  all(): Promise<Service[]> {
    this.known ??= this.ask().catch((error) => {
      this.forget();
      throw error;
    });
    return this.known;
  }

  forget(): void {
    this.known = undefined;
  }

  private async ask(): Promise<Service[]> {
    const domain = domainOf(this.link.account);
    const { items } = await this.link.ask(listItems(domain));

    const describe = async (jid: string) => {
      try {
        return [{ jid, ...(await this.link.ask(info(jid))) }];
      } catch (error) {
        if (error instanceof Refusal) return [];
        throw error;
      }
    };
    return (await Promise.all([...items.map((it) => it.jid), domain].map(describe))).flat();
  }
}
