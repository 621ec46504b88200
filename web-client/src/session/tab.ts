// Carries state from this page to the next one in its tab.
//
// It is stored only while the page unloads. A duplicated tab would otherwise inherit the session, and the two would fight for it.

let isClosed = false;

export function keepOverReload(key: string, state: () => unknown): void {
  addEventListener("pagehide", () => isClosed || sessionStorage.setItem(key, JSON.stringify(state())));
}

export function takeFromReload<State>(key: string): State | undefined {
  const text = sessionStorage.getItem(key);
  sessionStorage.removeItem(key);
  return text ? JSON.parse(text) : undefined;
}

/** Starts the page anew, without anything of this session. */
export function restart(): void {
  isClosed = true;
  location.reload();
}
