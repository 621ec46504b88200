// The keys and sessions of this browser, which its tabs share.
//
// Each key works once. So a step runs under a lock, and its changes are stored together with the text that it has decrypted, or not at all.

import { base64, randomBytes } from "../session/encoding";
import type { Change, Store } from "../session/store";
import { legacy } from "./legacy";
import type { KeyPair, Library, PreKey, RatchetStore, SignedPreKey } from "./library";
import { modern } from "./modern";
import type { Device, Version } from "./version";

/** The versions sign different encodings of a key. */
interface Signed {
  readonly legacy: SignedPreKey;
  readonly modern: SignedPreKey;
}

export interface Identity {
  readonly device: number;
  readonly keyPair: KeyPair;
  readonly signed: Signed;
  /** An inherited key has no known age. */
  readonly signedAt?: number;
  /** Senders may have fetched it before it was replaced. */
  readonly formerSigned?: Signed;
  readonly preKeys: readonly PreKey[];
  /** The last used prekeys. Two senders can choose the same one while this browser is closed. */
  readonly retired: readonly PreKey[];
}

const PRE_KEYS = 100;
const MAX_RETIRED = 20;
/** How long a signed prekey is published, in milliseconds. */
const SIGNED_LIFE = 30 * 86_400_000;

export class Keys {
  private readonly changes = new Map<string, unknown>();
  private readonly others: Change[] = [];
  private readonly sequels: (() => void)[] = [];

  private constructor(
    private readonly store: Store,
    public identity: Identity,
  ) {}

  static use<Result>(store: Store, library: Library, step: (keys: Keys) => Promise<Result>): Promise<Result> {
    return store.locked("omemo", async () => {
      const stored = await store.get<Identity>("omemo", "identity");
      const keys = new Keys(store, stored ?? (await newIdentity(library)));
      const outcome = await step(keys);

      if (keys.identity !== stored) keys.set("identity", await refilled(keys.identity, library));
      const own = [...keys.changes].map(([key, value]): Change => ({ table: "omemo", key, value }));
      if (own.length + keys.others.length > 0) await store.write(...own, ...keys.others);
      for (const sequel of keys.sequels) sequel();
      return outcome;
    });
  }

  /** The identity, after its signed prekey is replaced if that is due. */
  static current(store: Store, library: Library): Promise<Identity> {
    return Keys.use(store, library, async (keys) => {
      const { keyPair, signed, signedAt = 0 } = keys.identity;
      if (Date.now() > signedAt + SIGNED_LIFE) {
        const id = Math.max(signed.legacy.keyId, signed.modern.keyId) + 1;
        keys.identity = { ...keys.identity, ...(await newSigned(library, keyPair, id)), formerSigned: signed };
      }
      return keys.identity;
    });
  }

  async get<Value>(key: string): Promise<Value | undefined> {
    return this.changes.has(key) ? (this.changes.get(key) as Value) : this.store.get("omemo", key);
  }

  set(key: string, value: unknown): void {
    this.changes.set(key, value);
  }

  alsoStore(change: Change): void {
    this.others.push(change);
  }

  /** Nothing may leave the page before the key that it has used is stored as used. */
  whenStored(sequel: () => void): void {
    this.sequels.push(sequel);
  }

  /** What libomemo.js reads and writes. */
  ratchetStore(version: Version): RatchetStore {
    const { prefix } = version;
    return {
      getIdentityKeyPair: () => this.identity.keyPair,
      getLocalRegistrationId: () => this.identity.device,
      // A device keeps the key with which it was first seen.
      isTrustedIdentity: async (address, key) => [undefined, base64(key)].includes(await this.get<string>(`key ${prefix}${address}`)),
      saveIdentity: (address, key) => this.set(`key ${prefix}${address}`, base64(key)),
      loadPreKey: (id) => [...this.identity.preKeys, ...this.identity.retired].find((it) => it.keyId === id),
      removePreKey: (id) => this.retire(id),
      loadSignedPreKey: (id) => this.signedPreKey(version === legacy ? "legacy" : "modern", id),
      loadSession: (address) => this.get(`session ${prefix}${address}`),
      storeSession: (address, record) => this.set(`session ${prefix}${address}`, record),
    };
  }

  private signedPreKey(version: keyof Signed, id: number): SignedPreKey {
    const former = this.identity.formerSigned?.[version];
    return former?.keyId === id ? former : this.identity.signed[version];
  }

  private retire(id: number): void {
    const { preKeys, retired } = this.identity;
    const used = preKeys.filter((it) => it.keyId === id);
    this.identity = {
      ...this.identity,
      preKeys: preKeys.filter((it) => it.keyId !== id),
      retired: [...retired, ...used].slice(-MAX_RETIRED),
    };
  }
}

/** The name under which the key or the session of a device is stored. */
export function nameOf(what: "key" | "session", { jid, id, version }: Device): string {
  return `${what} ${version.prefix}${jid}.${id}`;
}

async function newIdentity(library: Library): Promise<Identity> {
  const keyPair = await library.KeyHelper.generateIdentityKeyPair();
  const device = new DataView(randomBytes(4).buffer).getUint32(0) >>> 1 || 1;
  return { device, keyPair, ...(await newSigned(library, keyPair, 1)), preKeys: [], retired: [] };
}

async function newSigned(library: Library, keyPair: KeyPair, id: number): Promise<Pick<Identity, "signed" | "signedAt">> {
  const sign = ({ namespace }: Version) => library.KeyHelper.generateSignedPreKey(keyPair, id, namespace);
  return { signed: { legacy: await sign(legacy), modern: await sign(modern) }, signedAt: Date.now() };
}

async function refilled(identity: Identity, library: Library): Promise<Identity> {
  const preKeys = [...identity.preKeys];
  let keyId = Math.max(0, ...[...preKeys, ...identity.retired].map((it) => it.keyId));
  while (preKeys.length < PRE_KEYS) preKeys.push(await library.KeyHelper.generatePreKey(++keyId));
  return { ...identity, preKeys };
}
