// Loads libomemo.js, which has the ratchet. It is under the GPL, so it is installed separately and never bundled.

import { downloaded } from "../downloads";
import type { Bytes } from "../session/encoding";
import { settings } from "../session/settings";
import { pause } from "../session/waiting";

export interface KeyPair {
  readonly pubKey: ArrayBuffer;
  readonly privKey: ArrayBuffer;
}

export interface PreKey {
  readonly keyId: number;
  readonly keyPair: KeyPair;
}

export interface SignedPreKey extends PreKey {
  readonly signature: ArrayBuffer;
}

/** What begins a session with a device. */
export interface Offer {
  readonly registrationId: number;
  readonly identityKey: ArrayBuffer;
  readonly signedPreKey: { readonly keyId: number; readonly publicKey: ArrayBuffer; readonly signature: ArrayBuffer };
  readonly preKey: { readonly keyId: number; readonly publicKey: ArrayBuffer };
}

/** An address is a user's, followed by a dot and the id of a device. */
export interface RatchetStore {
  getIdentityKeyPair(): KeyPair;
  getLocalRegistrationId(): number;
  isTrustedIdentity(address: string, key: ArrayBuffer): Promise<boolean>;
  saveIdentity(address: string, key: ArrayBuffer): void;
  loadPreKey(id: number): PreKey | undefined;
  removePreKey(id: number): void;
  loadSignedPreKey(id: number): SignedPreKey;
  loadSession(address: string): Promise<string | undefined>;
  storeSession(address: string, record: string): void;
}

export interface Decrypted {
  readonly plaintext: ArrayBuffer;
  /** The sender's key for this turn, and how many messages it has sent with that before. */
  readonly ratchet: { readonly key: ArrayBuffer; readonly counter: number };
}

interface Cipher {
  /** The body has one character for each byte. The older version marks a key exchange by the type 3. */
  encrypt(secret: Bytes): Promise<{ body: string; type?: number; kex?: boolean }>;
  decryptWhisperMessage(message: ArrayBuffer, encoding: "binary"): Promise<Decrypted>;
  decryptPreKeyWhisperMessage(message: ArrayBuffer, encoding: "binary"): Promise<Decrypted>;
}

export interface Library {
  readonly KeyHelper: {
    generateIdentityKeyPair(): Promise<KeyPair>;
    generateSignedPreKey(identity: KeyPair, id: number, version: string): Promise<SignedPreKey>;
    generatePreKey(id: number): Promise<PreKey>;
  };
  readonly OMEMOAddress: new (jid: string, device: number) => object;
  readonly SessionBuilder: new (store: RatchetStore, address: object, version: string) => { processPreKey(offer: Offer): Promise<void> };
  readonly SessionCipher: new (store: RatchetStore, address: object, version: string) => Cipher;
  curvePubKeyToEd25519PubKey(key: ArrayBuffer): Promise<ArrayBuffer>;
  ed25519PubKeyToCurvePubKey(key: ArrayBuffer): Promise<ArrayBuffer>;
}

/** The sessions with one device, as libomemo.js stores them. It sends in the one that is not closed. */
interface SessionRecord {
  readonly sessions: Record<string, { readonly indexInfo: { readonly closed: number } }>;
}

const OPEN = -1;
// In milliseconds.
const RETRY = 3000;
const DOWNLOAD = 20_000;

export async function loadLibrary(): Promise<Library> {
  const folder = new URL(`${settings.version}/`, location.href);

  // It fetches its WebAssembly for each operation, and one failure would lose a decryption. The file's name becomes the fragment.
  const cipher = await persistently(async () => {
    const answer = await fetch(new URL("curve25519_compiled.wasm", folder), { signal: AbortSignal.timeout(DOWNLOAD) });
    return answer.ok ? answer.blob() : Promise.reject(new Error(answer.statusText));
  });
  Object.assign(globalThis, { __WASM_BASE__: `${URL.createObjectURL(cipher)}#` });

  // A browser remembers a failed import by its URL.
  return persistently((attempt) => import(new URL(`libomemo.esm.min.js?${attempt}`, folder).href));
}

/**
 * The record after a decryption, in which only the fitting session has moved on.
 *
 * libomemo.js tries each session with a device, and also stores the ratchet steps of those that have failed. Two devices that begin at
 * the same time have two sessions, and would destroy both.
 */
export function withoutFailedSteps(before: string, after: string): string {
  const earlier: SessionRecord = JSON.parse(before);
  const record: SessionRecord = JSON.parse(after);
  for (const [name, { indexInfo }] of Object.entries(record.sessions)) {
    if (indexInfo.closed !== OPEN) record.sessions[name] = { ...earlier.sessions[name], indexInfo };
  }
  return JSON.stringify(record);
}

async function persistently<Result>(download: (attempt: number) => Promise<Result>): Promise<Result> {
  for (let attempt = 0; ; attempt++) {
    const content = await downloaded(download(attempt));
    if (content) return content;
    await pause(RETRY);
  }
}
