// Keeps the reader's place while messages come and go above and below it, and loads more near either end.

import { useEffect, useLayoutEffect, useRef, useState } from "preact/hooks";
import { inBackground } from "../session/problems";
import type { Timeline } from "../session/timeline";

// In pixels.
const AT_END = 24;
const NEAR = 400;

/** A message and its distance from the top of the view. */
type Anchor = { key: string; offset: number } | "end";

/** `linked` is the key of a message to bring into view. */
export function useScrolling(timeline: Timeline, linked: string | undefined, canLoad: boolean) {
  const log = useRef<HTMLDivElement>(null);
  const anchor = useRef<Anchor>("end");
  const isLoading = useRef(false);
  /** Where the page itself has scrolled. Any other position is the reader's. */
  const restored = useRef(0);
  const [position, setPosition] = useState<{ isAtEnd: boolean; first?: string }>({ isAtEnd: true });

  const articles = () => [...(log.current?.querySelectorAll<HTMLElement>("article[data-key]") ?? [])];
  const find = (key: string) => articles().find((it) => it.dataset.key === key);
  const below = (it: HTMLElement) => it.scrollHeight - it.scrollTop - it.clientHeight;

  function restore() {
    const element = log.current;
    if (!element) return;

    const wanted = anchor.current;
    const article = wanted === "end" ? undefined : find(wanted.key);
    if (wanted === "end") element.scrollTop = element.scrollHeight;
    else if (article) element.scrollTop = article.offsetTop - wanted.offset;
    restored.current = element.scrollTop;
    observe(element);
  }

  function onScroll() {
    const element = log.current;
    if (!element || element.scrollTop === restored.current) return;

    const first = firstVisible(element);
    const isAtEnd = below(element) < AT_END && !timeline.history.peek().hasNewer;
    anchor.current = isAtEnd || !first ? "end" : { key: first.dataset.key ?? "", offset: first.offsetTop - element.scrollTop };
    restored.current = element.scrollTop;
    observe(element);
  }

  function firstVisible({ scrollTop }: HTMLElement) {
    return articles().find((it) => it.offsetTop + it.offsetHeight > scrollTop);
  }

  function observe(element: HTMLElement) {
    const now = { isAtEnd: below(element) < AT_END, first: firstVisible(element)?.dataset.key };
    if (now.isAtEnd && !timeline.history.peek().hasNewer && !isLoading.current) anchor.current = "end";
    setPosition((old) => (old.isAtEnd === now.isAtEnd && old.first === now.first ? old : now));

    const { hasOlder, hasNewer } = timeline.history.peek();
    const load = hasOlder && element.scrollTop < NEAR ? "older" : hasNewer && below(element) < NEAR ? "newer" : undefined;
    if (!load || isLoading.current || !latest.current.canLoad || !timeline.isLoaded.peek()) return;

    const before = timeline.history.peek();
    isLoading.current = true;
    const loading = timeline[load]().finally(() => {
      isLoading.current = false;
      // A page can consist of receipts, and so add nothing that fills the view.
      if (timeline.history.peek() !== before) requestAnimationFrame(latest.current.restore);
    });
    inBackground(loading);
  }

  function moveTo(wanted: Anchor) {
    anchor.current = wanted;
    restore();
  }
  const toMessage = (key: string) => moveTo({ key, offset: (log.current?.clientHeight ?? 0) / 3 });

  const latest = useRef({ restore, toMessage, canLoad });
  latest.current = { restore, toMessage, canLoad };

  // The reader may have scrolled since the last event, so the place is taken before each change.
  onScroll();
  useLayoutEffect(() => void (linked && latest.current.toMessage(linked)), [linked]);
  const messages = timeline.messages.value;
  useLayoutEffect(() => latest.current.restore(), [messages, canLoad, timeline.isLoaded.value]);

  // Pictures load, the field grows, and a phone shows its keyboard.
  useEffect(() => {
    const observer = new ResizeObserver(() => latest.current.restore());
    for (const element of [log.current, log.current?.firstElementChild]) if (element) observer.observe(element);
    return () => observer.disconnect();
  }, []);

  const indexOf = (key: string | undefined) => messages.findIndex((it) => it.key === key);
  return {
    attributes: { ref: log, onScroll },
    isAtEnd: position.isAtEnd,
    isAbove: (key: string) => indexOf(key) >= 0 && indexOf(key) < indexOf(position.first),
    toEnd: () => moveTo("end"),
    toMessage,
  };
}
