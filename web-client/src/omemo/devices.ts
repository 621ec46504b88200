// Who has which devices, and which of them the user trusts.
//
// The devices with which a person is first seen are accepted. A later one is marked as new. It gets messages too, unless the user has
// verified a device of that person.

import { signal } from "@preact/signals";
import { items, publish } from "../protocol/pubsub";
import { isRefusal } from "../protocol/stanza";
import { child, children, type Xml, xml } from "../protocol/xml";
import { hex } from "../session/encoding";
import type { Session } from "../session/session";
import { type Identity, nameOf } from "./keys";
import { legacy } from "./legacy";
import type { Library, Offer } from "./library";
import { modern } from "./modern";
import { bufferOf, type Device, type Version } from "./version";

export type Trust = "accepted" | "new" | "verified" | "distrusted";

export interface Known extends Device {
  readonly fingerprint: string;
  readonly trust: Trust;
  readonly isUsed: boolean;
}

/** By fingerprint, since a server could give the id of a trusted device to another key. */
type Decisions = Readonly<Record<string, Trust>>;

/** The preferred one comes first. */
export const VERSIONS = [modern, legacy];

/** Only contacts announce their changes, so a list is fetched again after this time. In milliseconds. */
const FRESH = 60_000;

export class Devices {
  /** Changes whenever a list or a decision does. */
  readonly revision = signal(0);
  private readonly lists = new Map<string, { time: number; entries: readonly Xml[] }>();

  constructor(
    private readonly session: Session,
    private readonly library: Library,
    private readonly ownId: number,
  ) {
    session.store.follow((table, key) => table === "omemo" && key.startsWith("trust ") && this.revision.value++);
  }

  forget(): void {
    this.lists.clear();
  }

  takeList(jid: string, version: Version, item: Xml | undefined): void {
    this.remember(jid, version, item);
    this.revision.value++;
  }

  /** The devices of a person that have keys, apart from this browser. */
  async of(jid: string): Promise<Known[]> {
    const listed = new Map<number, Device>();
    for (const version of VERSIONS) {
      for (const { attrs } of await this.list(jid, version)) {
        const id = Number(attrs.id);
        const isThis = jid === this.session.link.account && id === this.ownId;
        if (id > 0 && !isThis && !listed.has(id)) listed.set(id, { jid, id, version });
      }
    }

    const found = await Promise.all([...listed.values()].map(async (it) => ({ ...it, fingerprint: await this.fingerprintOf(it) })));
    const devices = found.flatMap(({ fingerprint, ...it }) => (fingerprint ? [{ ...it, fingerprint }] : []));
    const decisions = await this.decide(jid, (known) => {
      const trust: Trust = Object.keys(known).length === 0 ? "accepted" : "new";
      return { ...Object.fromEntries(devices.map((it) => [it.fingerprint, trust])), ...known };
    });

    const isStrict = Object.values(decisions).includes("verified");
    return devices.map((device) => {
      const trust = decisions[device.fingerprint] ?? "new";
      return { ...device, trust, isUsed: trust !== "distrusted" && !(trust === "new" && isStrict) };
    });
  }

  async setTrust({ jid, fingerprint }: Known, trust: Trust): Promise<void> {
    await this.decide(jid, (known) => ({ ...known, [fingerprint]: trust }));
    this.revision.value++;
  }

  async isDistrusted({ jid, version }: Device, key: string): Promise<boolean> {
    const decisions = await this.session.store.get<Decisions>("omemo", `trust ${jid}`);
    return (
      !!decisions &&
      Object.values(decisions).includes("distrusted") &&
      decisions[await digitsOf(bufferOf(key), version, this.library)] === "distrusted"
    );
  }

  /** Undefined if the device has published no usable keys. */
  async offerOf({ jid, id, version }: Device): Promise<Offer | undefined> {
    const { node, item } = version.bundleAt(id);
    const published = await this.fetch(jid, node, item);
    try {
      return version.readBundle(published, id);
    } catch {
      return undefined;
    }
  }

  async publishBundles(identity: Identity): Promise<void> {
    for (const version of VERSIONS) {
      const { node, item } = version.bundleAt(identity.device);
      const options = { access_model: "open", ...(item && { max_items: "max" }) };
      await this.session.link.ask(publish(node, item ?? "current", await version.writeBundle(identity, this.library), options));
    }
  }

  /** Adds this browser to the user's lists, from which another app may also have removed it. */
  async announce(without?: Device): Promise<void> {
    const { link } = this.session;
    for (const version of VERSIONS) {
      const listed = await this.list(link.account, version);
      const kept = listed.filter((it) => Number(it.attrs.id) !== without?.id);
      const isListed = kept.some((it) => Number(it.attrs.id) === this.ownId);
      if (isListed && kept.length === listed.length) continue;

      const list = xml(version.listElement, { xmlns: version.namespace }, kept, !isListed && xml("device", { id: String(this.ownId) }));
      await link.ask(publish(version.listNode, "current", list, { access_model: "open" }));
    }
  }

  private async fingerprintOf(device: Device): Promise<string | undefined> {
    const pinned = await this.session.store.get<string>("omemo", nameOf("key", device));
    const key = pinned ? bufferOf(pinned) : (await this.offerOf(device))?.identityKey;
    return key && digitsOf(key, device.version, this.library).catch(() => undefined);
  }

  private async list(jid: string, version: Version): Promise<readonly Xml[]> {
    const known = this.lists.get(version.prefix + jid);
    const isFresh = known && known.entries.length > 0 && Date.now() < known.time + FRESH;
    return isFresh ? known.entries : this.remember(jid, version, await this.fetch(jid, version.listNode));
  }

  private remember(jid: string, version: Version, item: Xml | undefined): readonly Xml[] {
    const entries = children(child(item, version.listElement, version.namespace), "device");
    this.lists.set(version.prefix + jid, { time: Date.now(), entries });
    return entries;
  }

  private async fetch(jid: string, node: string, id?: string): Promise<Xml | undefined> {
    try {
      return (await this.session.link.ask(items(jid, node, id))).at(-1);
    } catch (error) {
      if (isRefusal(error, "item-not-found", "forbidden", "not-authorized", "service-unavailable")) return undefined;
      throw error;
    }
  }

  private decide(jid: string, change: (known: Decisions) => Decisions): Promise<Decisions> {
    const { store } = this.session;
    return store.locked("trust", async () => {
      const known = (await store.get<Decisions>("omemo", `trust ${jid}`)) ?? {};
      const value = change(known);
      const hasChanged = Object.entries(value).some(([fingerprint, trust]) => known[fingerprint] !== trust);
      if (hasChanged) await store.write({ table: "omemo", key: `trust ${jid}`, value });
      return value;
    });
  }
}

/** The fingerprint of a key, which is the same in both versions. */
export async function digitsOf(key: ArrayBuffer, version: Version, library: Library): Promise<string> {
  return hex(new Uint8Array(await version.curveKey(key, library)).slice(-32));
}
