// The list of emojis, which is loaded when it is first needed.

import type { Gemoji } from "gemoji";
import { useLoaded } from "./hooks";

export function useEmojis(isNeeded: boolean): readonly Gemoji[] {
  // Without a connection there are no suggestions, and the next use tries again.
  const load = () =>
    import("./emoji-data").then(
      (it) => it.gemoji,
      () => [],
    );
  return useLoaded(async () => (isNeeded ? load() : []), [isNeeded]).value ?? [];
}

/** The best matches come first. */
export function findEmojis(all: readonly Gemoji[], typed: string): Gemoji[] {
  const word = typed.trim().toLowerCase();
  const exact = all.filter((it) => it.names.includes(word));
  const byName = all.filter((it) => it.names.some((name) => name.startsWith(word)));
  const others = all.filter((it) => [it.description, ...it.names, ...it.tags].some((text) => text.includes(word)));
  return [...new Set([...exact, ...byName, ...others])];
}
