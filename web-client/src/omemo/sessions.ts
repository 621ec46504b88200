// Begins the sessions with other devices, and keeps them healthy with empty messages (XEP-0384, 6).

import { t } from "../locales";
import { emptyStanzaFor } from "../protocol/outgoing";
import { base64 } from "../session/encoding";
import { inBackground, Problem } from "../session/problems";
import type { Session } from "../session/session";
import { type Devices, digitsOf, type Known } from "./devices";
import { Keys, nameOf } from "./keys";
import { legacy } from "./legacy";
import { type Decrypted, type Library, type Offer, withoutFailedSteps } from "./library";
import { bufferOf, type Device, type Sealed, type WrappedKey } from "./version";

/** The type of a key exchange in the older version. */
const EXCHANGE = 3;
/** After so many messages without an answer, the sender's ratchet needs a turn. */
const HEARTBEAT = 53;

export class Sessions {
  /** What this page has already answered with an empty message. One is enough, however many messages ask for it. */
  private readonly answered = new Set<string>();

  constructor(
    private readonly session: Session,
    private readonly library: Library,
    private readonly devices: Devices,
  ) {}

  /** Fetches keys before the lock is taken, so that a slow server does not hold up decryption. */
  async offersFor(devices: readonly Known[]): Promise<Map<Known, Offer | undefined>> {
    const offers = devices.map(async (it) => [it, (await this.exists(it)) ? undefined : await this.devices.offerOf(it)] as const);
    return new Map(await Promise.all(offers));
  }

  /** Returns whether there now is a session. */
  async ensure(keys: Keys, device: Known, offer: Offer | undefined): Promise<boolean> {
    return !!(await keys.get(nameOf("session", device))) || this.begin(keys, device, offer);
  }

  async wrap(keys: Keys, { secret }: Sealed, device: Device): Promise<WrappedKey> {
    const { body, type, kex } = await this.cipher(keys, device).encrypt(secret);
    return { text: btoa(body), isExchange: device.version === legacy ? type === EXCHANGE : !!kex };
  }

  async unwrap(keys: Keys, { text, isExchange }: WrappedKey, sender: Device): Promise<Decrypted> {
    const cipher = this.cipher(keys, sender);
    if (isExchange) return cipher.decryptPreKeyWhisperMessage(bufferOf(text), "binary");

    const name = nameOf("session", sender);
    const before = await keys.get<string>(name);
    const decrypted = await cipher.decryptWhisperMessage(bufferOf(text), "binary");
    const after = await keys.get<string>(name);
    if (before && after) keys.set(name, withoutFailedSteps(before, after));
    return decrypted;
  }

  /** Without an answer, a sender repeats its key exchange, never renews its keys, and may give this device up as unused. */
  confirm(sender: Device, { isExchange }: WrappedKey, { ratchet }: Decrypted): void {
    if (!isExchange && ratchet.counter < HEARTBEAT) return;

    this.once(base64(ratchet.key), () => Keys.use(this.session.store, this.library, (keys) => this.sendEmpty(keys, sender)));
  }

  /** A sender whose first message has failed would never be readable. An existing session stays, since a repeated message fails too. */
  repair(sender: Device): void {
    this.once(`repair ${nameOf("session", sender)}`, async () => {
      if (await this.exists(sender)) return;

      const known = (await this.devices.of(sender.jid)).find((it) => it.id === sender.id && it.isUsed);
      if (known) await this.renew({ ...known, version: sender.version });
    });
  }

  /** Makes both sides use a new session. Messages that are under way in the old one stay readable. */
  async renew(device: Known): Promise<void> {
    const offer = await this.devices.offerOf(device);
    await Keys.use(this.session.store, this.library, async (keys) => {
      if (!(await this.begin(keys, device, offer))) throw new Problem(t("This device has published no usable keys."));
      await this.sendEmpty(keys, device);
    });
  }

  private async begin(keys: Keys, { jid, id, version, fingerprint }: Known, offer: Offer | undefined): Promise<boolean> {
    try {
      // The user's trust is in the key that was fetched before.
      if (!offer || (await digitsOf(offer.identityKey, version, this.library)) !== fingerprint) return false;

      const address = new this.library.OMEMOAddress(jid, id);
      await new this.library.SessionBuilder(keys.ratchetStore(version), address, version.namespace).processPreKey(offer);
      return true;
    } catch (error) {
      console.warn(`device ${id} of ${jid} has unusable keys`, error);
      return false;
    }
  }

  private async sendEmpty(keys: Keys, device: Device): Promise<void> {
    const empty = device.version.empty();
    const element = empty.element(keys.identity.device, [[device, await this.wrap(keys, empty, device)]]);
    keys.whenStored(() => this.session.link.send(emptyStanzaFor(device.jid, element)));
  }

  /** A step that fails is tried again with the next message that asks for it. */
  private once(reason: string, step: () => Promise<void>): void {
    if (this.answered.has(reason)) return;

    this.answered.add(reason);
    inBackground(
      step().catch((error) => {
        this.answered.delete(reason);
        throw error;
      }),
    );
  }

  private async exists(device: Device): Promise<boolean> {
    return !!(await this.session.store.get("omemo", nameOf("session", device)));
  }

  private cipher(keys: Keys, { jid, id, version }: Device) {
    return new this.library.SessionCipher(keys.ratchetStore(version), new this.library.OMEMOAddress(jid, id), version.namespace);
  }
}
