// The list of emojis, which is loaded when it is first needed.

import type { Gemoji } from "gemoji";
import { downloaded } from "../downloads";
import { useLoaded } from "./hooks";

export function useEmojis(isNeeded: boolean): readonly Gemoji[] {
  return useLoaded(async () => (isNeeded ? downloaded(import("./emoji-data")) : undefined), [isNeeded]).value?.gemoji ?? [];
}

/** The best matches come first. */
export function findEmojis(all: readonly Gemoji[], typed: string): Gemoji[] {
  const word = typed.trim().toLowerCase();
  const exact = all.filter((it) => it.names.includes(word));
  const byName = all.filter((it) => it.names.some((name) => name.startsWith(word)));
  const others = all.filter((it) => [it.description, ...it.names, ...it.tags].some((text) => text.includes(word)));
  return [...new Set([...exact, ...byName, ...others])];
}
