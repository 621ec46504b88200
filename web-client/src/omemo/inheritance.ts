// Takes over the identity, the sessions and the trust that the page of 0.7.0 has stored.

import type { Change, Store } from "../session/store";
import { BACKLOG_START } from "./backlog";
import { digitsOf, type Trust } from "./devices";
import type { Identity } from "./keys";
import { legacy } from "./legacy";
import type { KeyPair, Library, SignedPreKey } from "./library";
import { modern } from "./modern";
import { bufferOf } from "./version";

interface OldPair {
  readonly pubKey: string;
  readonly privKey: string;
}

interface OldSigned extends OldPair {
  readonly id: number;
  readonly signature: string;
}

/** The page's own keys, or the record of a device. */
interface Old {
  readonly device_id?: string;
  readonly identity_keypair?: OldPair;
  readonly signed_prekey?: OldSigned;
  readonly signed_prekey_omemo2?: OldSigned;
  readonly prekeys?: Record<string, OldPair>;
  readonly jid?: string;
  readonly trusted?: number;
  readonly bundle?: { readonly identity_key?: string };
}

const ED25519_BYTES = 32;
/** The old page has not noted when it was last open. In milliseconds. */
const ASSUMED_ABSENCE = 30 * 86_400_000;

export function inheritKeys(store: Store, library: Library): Promise<void> {
  return store.locked("omemo", async () => {
    const old = (await store.get<[string, Old][]>("omemo", "inherited"))?.map(([, it]) => it);
    if (!old) return;

    // A tab of the old page can store its keys again after they have moved on here.
    const own = (await store.get("omemo", "identity")) ? undefined : old.find((it) => it.identity_keypair);
    const values = own ? [...keysIn(own), ...(await trustIn(old, library))] : [];
    await store.write(...[...values, ["inherited", undefined] as const].map(([key, value]): Change => ({ table: "omemo", key, value })));
  });
}

function keysIn(old: Old): [string, unknown][] {
  const { device_id, identity_keypair, signed_prekey, signed_prekey_omemo2, prekeys = {} } = old;
  if (!identity_keypair || !signed_prekey || !signed_prekey_omemo2) return [];

  const pair = ({ pubKey, privKey }: OldPair): KeyPair => ({ pubKey: bufferOf(pubKey), privKey: bufferOf(privKey) });
  const signed = (it: OldSigned): SignedPreKey => ({ keyId: it.id, keyPair: pair(it), signature: bufferOf(it.signature) });
  const identity: Identity = {
    device: Number(device_id),
    keyPair: pair(identity_keypair),
    signed: { legacy: signed(signed_prekey), modern: signed(signed_prekey_omemo2) },
    preKeys: Object.entries(prekeys).flatMap(([id, it]) => (id === "0" ? [] : [{ keyId: Number(id), keyPair: pair(it) }])),
    retired: [],
  };

  const perDevice = Object.entries(old).flatMap(([name, value]): [string, unknown][] => {
    const [, what, address] = /^(session|identity_key)(.+@.+)$/.exec(name) ?? [];
    return address ? [[`${what === "session" ? "session" : "key"} ${address}`, value]] : [];
  });
  return [["identity", identity], [BACKLOG_START, Date.now() - ASSUMED_ABSENCE], ...perDevice];
}

async function trustIn(devices: readonly Old[], library: Library): Promise<[string, unknown][]> {
  const decisions = new Map<string, Record<string, Trust>>();
  for (const { jid, trusted, bundle } of devices) {
    if (!jid || !bundle?.identity_key) continue;

    const key = bufferOf(bundle.identity_key);
    const fingerprint = await digitsOf(key, key.byteLength === ED25519_BYTES ? modern : legacy, library).catch(() => undefined);
    const known = decisions.get(`trust ${jid}`) ?? {};
    const chosen = trusted === 1 ? "verified" : trusted === -1 ? "distrusted" : undefined;

    // A device has a record for each version, and the user may have decided in either.
    if (fingerprint && known[fingerprint] !== "distrusted") known[fingerprint] = chosen ?? known[fingerprint] ?? "accepted";
    decisions.set(`trust ${jid}`, known);
  }
  return [...decisions];
}
