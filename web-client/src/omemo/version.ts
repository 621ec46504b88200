// What differs between the two versions of OMEMO (XEP-0384): the elements, and the cipher for the payload.

import type { Action, Address } from "../model/part";
import type { Xml } from "../protocol/xml";
import { type Bytes, fromBase64 } from "../session/encoding";
import type { Identity } from "./keys";
import type { Library, Offer } from "./library";

export interface Device {
  readonly jid: string;
  readonly id: number;
  readonly version: Version;
}

/** The secret of a payload, encrypted for one device. */
export interface WrappedKey {
  readonly text: string;
  readonly isExchange: boolean;
}

export interface Sealed {
  readonly secret: Bytes;
  element(sender: number, keys: readonly (readonly [Device, WrappedKey])[]): Xml;
}

export interface Version {
  readonly namespace: string;
  /** Keeps the sessions of the versions apart in the store. */
  readonly prefix: string;
  readonly listNode: string;
  readonly listElement: string;

  bundleAt(device: number): { node: string; item?: string };
  writeBundle(identity: Identity, library: Library): Promise<Xml>;
  readBundle(item: Xml | undefined, device: number): Offer | undefined;
  /** The key in the form whose digits users compare. */
  curveKey(key: ArrayBuffer, library: Library): Promise<ArrayBuffer>;

  /** Undefined if the version cannot express the action. */
  seal(action: Action, from: string, chat: Address): Promise<Sealed | undefined>;
  /** A message without a payload, which only moves the ratchet. */
  empty(): Sealed;
  keyIn(encrypted: Xml, jid: string, device: number): WrappedKey | undefined;
  /** The elements that the payload contains. */
  open(encrypted: Xml, secret: Bytes, route: { from: string; account: string; chat: Address }): Promise<Xml[]>;
}

export function bufferOf(text: string): ArrayBuffer {
  return fromBase64(text).buffer;
}

/** libomemo.js takes the id 0 for the lack of a prekey, which would make the first messages unreadable. */
export function anyPreKey(keys: readonly Offer["preKey"][]): Offer["preKey"] | undefined {
  const usable = keys.filter((it) => it.keyId > 0);
  return usable[Math.floor(Math.random() * usable.length)];
}
