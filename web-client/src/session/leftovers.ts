// What a revoked login has left unsent in this browser. The account gets it back, also under a new name, until anybody logs out.

import type { Login } from "./login";
import { Notes } from "./notes";
import type { Entry } from "./outbox";
import type { Session } from "./session";
import { type Change, Store } from "./store";

type Holder = Pick<Login, "jid" | "stays">;

export function hasLeftovers(): boolean {
  return revoked().length > 0;
}

/** Moves what the account with this id has left under an earlier address, or in the storage of the other kind of login. */
export async function adoptLeftovers({ account, notes, store }: Session, id: string): Promise<void> {
  const isElsewhere = ({ jid, stays }: Holder) => jid !== account.login.jid || stays !== account.login.stays;
  for (const holder of revoked().filter((it) => it.id === id && isElsewhere(it))) {
    await copyOutbox(new Store(holder), store);
    // A draft must not lose its closed lock.
    notes.copy(new Notes(holder), "draft", "encrypts");
    await erase(holder);
  }
}

/** Saves the outbox of an earlier holder of the address. Without an address, it waits under the id of that account. */
export async function setAside({ account, store }: Session, id: string): Promise<void> {
  const holder = { jid: id, stays: account.login.stays };
  new Notes(holder).set("owner", "", { id, isInDoubt: true, isRevoked: true });
  await copyOutbox(store, new Store(holder));
}

export async function eraseLeftovers(): Promise<void> {
  await Promise.all(revoked().map(erase));
}

async function copyOutbox(from: Store, to: Store): Promise<void> {
  const changes: Change[] = [];
  for (const [key, entry] of await from.entries<Entry>("outbox")) {
    // An encrypted stanza names its author, so it is composed again.
    const value: Entry = { ...entry, stanza: undefined, keptAs: undefined };
    changes.push({ table: "outbox", key, value }, { table: "files", key, value: await from.get("files", key) });
  }
  await to.write(...changes);
}

async function erase(holder: Holder): Promise<void> {
  await new Store(holder).erase("outbox", "files");

  const notes = new Notes(holder);
  notes.erase("draft");
  notes.set("owner", "", { id: notes.peek("owner", "")?.id, isInDoubt: true });
}

function revoked(): (Holder & { id?: string })[] {
  return [true, false].flatMap((stays) =>
    Notes.owners(stays).flatMap(([jid, { id, isRevoked }]) => (isRevoked ? [{ jid, stays, id }] : [])),
  );
}
