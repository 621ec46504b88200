// The words of the page in the user's language. An English text is its own key, and each catalogue has all of them.

import { downloaded } from "../downloads";
import type german from "./de.json";

export type Text = keyof typeof german;

const CATALOGUES: Record<string, () => Promise<{ default: Record<Text, string> }>> = {
  de: () => import("./de.json"),
  es: () => import("./es.json"),
  fr: () => import("./fr.json"),
  pt: () => import("./pt.json"),
};
const DAY = 86_400_000;

let locale = "en";
let catalogue: Record<Text, string> | undefined;

/** Takes the first of the browser's languages that the page speaks. If its catalogue cannot be loaded, the page stays English. */
export async function loadLanguage(): Promise<void> {
  const languageOf = (tag: string) => tag.split("-")[0] ?? "";
  const wanted = navigator.languages.find((it) => ["en", ...Object.keys(CATALOGUES)].includes(languageOf(it))) ?? "en";
  const load = CATALOGUES[languageOf(wanted)];
  catalogue = load && (await downloaded(load()))?.default;

  // Chromium on Linux can report a tag that its own `Intl` refuses.
  if (catalogue || languageOf(wanted) === "en") locale = wanted.replace(/@.*/, "");
  document.documentElement.lang = locale;
}

/** Replaces each `{name}` in the text by that value. */
export function t(text: Text, values: Record<string, string | number> = {}): string {
  return (catalogue?.[text] ?? text).replace(/\{(\w+)\}/g, (_, name) => String(values[name]));
}

const formats = new Map<string, Intl.DateTimeFormat>();

/** Making a format takes a hundred times as long as using one. */
function format(time: number, options: Intl.DateTimeFormatOptions): string {
  const key = JSON.stringify(options);
  const known = formats.get(key) ?? new Intl.DateTimeFormat(locale, options);
  formats.set(key, known);
  return known.format(time);
}

export function formatTime(time: number): string {
  return format(time, { timeStyle: "short" });
}

export function formatMoment(time: number): string {
  return format(time, { dateStyle: "medium", timeStyle: "short" });
}

export function dayOf(time: number): number {
  return new Date(time).setHours(0, 0, 0, 0);
}

export function formatDay(time: number): string {
  const days = Math.round((dayOf(Date.now()) - dayOf(time)) / DAY);
  return days === 0 ? t("Today") : days === 1 ? t("Yesterday") : format(time, { dateStyle: "full" });
}

export function formatSize(bytes: number): string {
  const [unit, value] = bytes < 1e6 ? ["kilobyte", bytes / 1e3] : ["megabyte", bytes / 1e6];
  return new Intl.NumberFormat(locale, { style: "unit", unit, maximumFractionDigits: 1 }).format(value);
}

export function formatList(names: readonly string[]): string {
  return new Intl.ListFormat(locale).format(names);
}
