// The parts that only this browser has: decrypted ones, and those of chats without an archive.

import { type Address, nameOfChat, type Part } from "../model/part";
import type { Change, Store } from "./store";

export interface Kept extends Part {
  /** Its key in the store. */
  readonly key: string;
  /** A device cannot decrypt its own messages, so it keeps their content before it sends them. */
  readonly isUnsent?: boolean;
}

export function keyOf(chat: Address, name: string): string {
  return `${nameOfChat(chat)}\n${name}`;
}

export function chatOfKey(key: string): string {
  return key.split("\n")[0] ?? "";
}

export async function keptOf(store: Store, chat: Address): Promise<Kept[]> {
  const found = await store.entries<Kept>("kept", keyOf(chat, ""));
  return found.map(([, part]) => part).filter((it) => !it.isUnsent);
}

export function keeping(part: Kept): Change {
  return { table: "kept", key: part.key, value: part };
}

export function dropping(key: string): Change {
  return { table: "kept", key, value: undefined };
}
