import * as fc from "fast-check";
import { expect, test } from "vitest";
import { type Block, blocksOf, endsInCode, FENCE, type Span } from "../src/model/styling";
import { completingAt, matches, mentions } from "../src/model/words";

function spanSource(span: Span): string {
  const mark = "mark" in span ? span.mark : "";
  return mark + ("spans" in span ? span.spans.map(spanSource).join("") : span.text) + mark;
}

function source(block: Block): string[] {
  if (block.kind === "code") return [FENCE + block.language, ...block.lines, ...(block.isClosed ? [FENCE] : [])];
  return block.lines.map((line) => line.prefix + line.spans.map(spanSource).join(""));
}

function decorated(text: string): string[] {
  const spans = blocksOf(text).flatMap((block) => (block.kind === "code" ? [] : block.lines.flatMap((line) => line.spans)));
  return spans.filter((it) => it.kind !== "plain").map((it) => `${it.kind} ${spanSource(it)}`);
}

test("the pieces of any text add up to that text", async () => {
  const piece = fc.constantFrom(..."*_~`>@(). \n\nab😀", "```", "**", "> ", "https://a.test/", "xmpp:", "\u202e");
  const text = fc.oneof(fc.string({ unit: piece, size: "medium" }), fc.string({ unit: "binary" }));
  const property = fc.property(text, (it) => blocksOf(it).flatMap(source).join("\n") === it);
  await fc.assert(property, { numRuns: 3000 });
});

test.each([
  ["2001:db8:100::1 (see step 8) D: 3c:ab:cd", []],
  ["2*3*4, snake_case_name, rm *.a *.b and ann@example.test", []],
  ["javascript:alert(1) <b>bold</b>", []],
  ["*a* **b c** _d_ ~e~", ["strong *a*", "strong **b c**", "emphasis _d_", "strike ~e~"]],
  ["`*a* @b` @cyd.c.", ["code `*a* @b`", "mention @cyd.c"]],
  ["(https://a.test/_x_). https://a.test/A_(b)", ["link https://a.test/_x_", "link https://a.test/A_(b)"]],
  ["[https://a.test/a] https://a.test/?b[]", ["link https://a.test/a", "link https://a.test/?b[]"]],
  ["「https://a.test/a」 https://a.test/b。次", ["link https://a.test/a", "link https://a.test/b"]],
])("%s has the right decorations", (text, expected) => {
  expect(decorated(text)).toEqual(expected);
});

test("a huge text gets a limited number of decorations and blocks", () => {
  expect(decorated("*a* ".repeat(60_000)).length).toBeLessThanOrEqual(1000);
  expect(blocksOf("> a\nb\n".repeat(40_000)).length).toBeLessThanOrEqual(1001);
  expect(decorated(" *a".repeat(80_000))).toEqual([]);
});

test("a block of code lasts until its closing line", () => {
  expect(blocksOf("```js\n*a*\n```")).toEqual([{ kind: "code", language: "js", lines: ["*a*"], isClosed: true }]);
  expect(["```", "```\na", "```\na\n```", "```a``` b"].map(endsInCode)).toEqual([true, true, false, false]);
});

test("only a mark at the start of a word offers a completion", () => {
  const at = (text: string) => completingAt(text, text.length);
  expect(at("hi @bo")).toEqual({ kind: "mention", typed: "bo", start: 3 });
  expect(at(":thu")).toEqual({ kind: "emoji", typed: "thu", start: 0 });
  for (const text of ["2001:db8", "ann@ex", "so :D", "port :80", "12:30"]) expect(at(text)).toBeUndefined();
});

test("a mention is a whole word, and a match ignores accents", () => {
  expect(["Ann, look", "@all look", "annual", "a.n"].map((it) => mentions(it, ["ann", "a+n"]))).toEqual([true, true, false, false]);
  expect(matches("Zoë Café", "cafe zo")).toBe(true);
});
