/// <reference types="vite/client" />

import { expect, test } from "vitest";

const catalogues = import.meta.glob<Record<string, string>>("../src/locales/*.json", { eager: true, import: "default" });
const sources = import.meta.glob<string>("../src/**/*.{ts,tsx}", { eager: true, query: "?raw", import: "default" });

const used = Object.values(sources).flatMap((source) => [...source.matchAll(/\bt\(\s*"([^"]+)"/g)].map(([, text]) => text));
const placeholders = (text: string) => text.match(/\{\w+\}/g)?.sort();

test.each(Object.entries(catalogues))("%s has exactly the texts in use, with their placeholders", (_, catalogue) => {
  expect(new Set(Object.keys(catalogue))).toEqual(new Set(used));
  for (const [english, translated] of Object.entries(catalogue)) expect(placeholders(translated)).toEqual(placeholders(english));
});
