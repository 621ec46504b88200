// Loads the files that the page needs only later. An upgrade of the server replaces them while the page is open.

import { signal } from "@preact/signals";

/** Only a reload helps: the file may be gone, and a browser remembers a failed import. */
export const needsReload = signal(false);

/** Undefined if it has failed. */
export async function downloaded<Content>(download: Promise<Content>): Promise<Content | undefined> {
  const content = await download.catch(() => undefined);
  needsReload.value = content === undefined;
  return content;
}

/** Whether a reload would get the page. A node that waits for a restore does not serve it. */
export async function isPageServed(): Promise<boolean> {
  const page = await fetch(location.pathname, { method: "HEAD", cache: "no-store" }).catch(() => undefined);
  return !!page?.ok && !!page.headers.get("content-type")?.startsWith("text/html");
}
