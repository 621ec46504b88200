// What many views share.

import { signal } from "@preact/signals";
import { createContext } from "preact";
import { useContext, useEffect, useState } from "preact/hooks";
import { placeAt } from "../session/paths";
import { explain } from "../session/problems";
import type { Session } from "../session/session";

export const SessionContext = createContext<Session | undefined>(undefined);

export function useSession(): Session {
  const session = useContext(SessionContext);
  if (!session) throw new Error("this view needs a login");
  return session;
}

/** The conversation that the address of the page names. */
export const place = signal(placeAt(location.hash));
addEventListener("hashchange", () => {
  place.value = placeAt(location.hash);
});

export const hasFocus = signal(document.hasFocus());
for (const event of ["focus", "blur", "visibilitychange"]) {
  addEventListener(event, () => {
    hasFocus.value = document.hasFocus() && !document.hidden;
  });
}

export interface Loaded<Value> {
  readonly value?: Value;
  readonly problem?: string;
}

/** Loads a value whenever one of `inputs` changes. Until then it keeps the earlier one. A `delay` waits for more typing. */
export function useLoaded<Value>(load: () => Promise<Value>, inputs: unknown[], delay = 0): Loaded<Value> {
  const [loaded, setLoaded] = useState<Loaded<Value>>({});

  useEffect(() => {
    let isCurrent = true;
    const run = async () => {
      const outcome = await load().then(
        (value) => ({ value }),
        (error) => ({ problem: explain(error) }),
      );
      if (isCurrent) setLoaded(outcome);
    };

    const timer = setTimeout(run, delay);
    return () => {
      isCurrent = false;
      clearTimeout(timer);
    };
  }, inputs);
  return loaded;
}

export const NO_CHOICE = -1;

/** The chosen entry of a list that the arrow keys move through while the focus stays in a field. */
export function useChoice(count: number, query: string, first = 0) {
  const [state, setState] = useState({ query, at: first });
  if (state.query !== query) setState({ query, at: first });
  const chosen = state.query === query ? Math.min(state.at, count - 1) : first;

  /** Returns whether it has taken the key. */
  function move(event: KeyboardEvent): boolean {
    const step = { ArrowDown: 1, ArrowUp: -1 }[event.key];
    if (!step || count === 0 || event.altKey) return false;

    event.preventDefault();
    setState({ query, at: chosen === NO_CHOICE ? 0 : (chosen + step + count) % count });
    return true;
  }
  return { chosen, move };
}
