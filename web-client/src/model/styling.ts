// Finds the code, quotes, emphasis (XEP-0393), links and mentions of a text. It only decorates: the pieces add up to the text.

export type Span =
  | { readonly kind: "plain" | "mention" | "link"; readonly text: string }
  | { readonly kind: "code"; readonly mark: string; readonly text: string }
  | { readonly kind: "strong" | "emphasis" | "strike"; readonly mark: string; readonly spans: readonly Span[] };

export type Block =
  | { readonly kind: "lines" | "quote"; readonly lines: readonly Line[] }
  | { readonly kind: "code"; readonly language: string; readonly lines: readonly string[]; readonly isClosed: boolean };

export interface Line {
  /** The mark of a quote. */
  readonly prefix: string;
  readonly spans: readonly Span[];
}

export const FENCE = "```";

/** More spans than this would block the page, so the rest of such a text stays plain. */
const MAX_SPANS = 1000;
const OPENING_FENCE = /^```([\w+#-]{0,20})$/;
const BRACKETS = { "(": ")", "[": "]", "（": "）", "「": "」" };
const STYLES = { "*": "strong", "**": "strong", _: "emphasis", "~": "strike" } as const;

// All repetitions that can fail are bounded, so the time is linear in the length of the text.
const SPAN = new RegExp(
  [
    /(?<!`)(?<ticks>`{1,3})(?<code>[^`]{1,1000})\k<ticks>(?!`)/,
    /(?<![\p{L}\p{N}])(?<link>(?:https?:\/\/|xmpp:|mailto:|geo:)[^\s<>"`。、，！？\p{Bidi_Control}]+)/u,
    /(?<![^\s(])(?<mention>@[\p{L}\p{N}_-]+(?:\.[\p{L}\p{N}_-]+)*)/u,
    /(?<![^\s(])(?<mark>\*\*|[*_~])(?!\k<mark>)(?<styled>\S(?:.{0,300}?\S)??)\k<mark>(?![\p{L}\p{N}])/u,
  ]
    .map((it) => it.source)
    .join("|"),
  "gu",
);

export function blocksOf(text: string): Block[] {
  const budget = { spans: MAX_SPANS };
  const blocks: Block[] = [];
  const lines = text.split("\n");

  for (let at = 0; at < lines.length;) {
    const first = lines[at] ?? "";
    const canSplit = budget.spans-- > 0;
    const language = canSplit ? OPENING_FENCE.exec(first)?.[1] : undefined;

    if (language !== undefined) {
      const closing = lines.indexOf(FENCE, at + 1);
      const end = closing < 0 ? lines.length : closing;
      blocks.push({ kind: "code", language, lines: lines.slice(at + 1, end), isClosed: closing >= 0 });
      at = end + 1;
      continue;
    }

    const isQuote = canSplit && quotePrefix(first) !== "";
    const belongs = (line: string) => !canSplit || (!OPENING_FENCE.test(line) && (quotePrefix(line) !== "") === isQuote);
    const own: Line[] = [];
    for (let line = lines[at]; line !== undefined && belongs(line); line = lines[++at]) {
      const prefix = isQuote ? quotePrefix(line) : "";
      own.push({ prefix, spans: spansOf(line.slice(prefix.length), budget) });
    }
    blocks.push({ kind: isQuote ? "quote" : "lines", lines: own });
  }
  return blocks;
}

/** Whether Enter should begin a new line, because a block of code is open. */
export function endsInCode(text: string): boolean {
  const last = blocksOf(text).at(-1);
  return last?.kind === "code" && !last.isClosed;
}

/** A line such as ">5 users" is no quote, since hiding its mark would change its meaning. */
function quotePrefix(line: string): string {
  return /^>(?: |$)/.exec(line)?.[0] ?? "";
}

function spansOf(text: string, budget: { spans: number }): Span[] {
  const spans: Span[] = [];
  let done = 0;

  for (const { groups = {}, index, 0: whole } of text.matchAll(SPAN)) {
    if (budget.spans-- <= 0) break;
    if (index > done) spans.push({ kind: "plain", text: text.slice(done, index) });
    done = index + whole.length;

    const { ticks, code, link, mention, mark, styled } = groups;
    if (ticks && code) spans.push({ kind: "code", mark: ticks, text: code });
    if (mention) spans.push({ kind: "mention", text: mention });
    if (mark && styled) spans.push({ kind: STYLES[mark as keyof typeof STYLES], mark, spans: spansOf(styled, budget) });
    if (link) {
      const url = withoutPunctuation(link);
      spans.push({ kind: "link", text: url });
      done = index + url.length;
    }
  }
  return done < text.length ? [...spans, { kind: "plain", text: text.slice(done) }] : spans;
}

/** What ends the sentence is no part of its link. A bracket is, if the link has opened one. */
function withoutPunctuation(link: string): string {
  const unopened = Object.entries(BRACKETS).flatMap(([opening, closing]) => (link.includes(opening) ? [] : closing));
  const trailing = [...".,;:!?'", ...unopened];
  let end = link.length;
  while (trailing.includes(link.charAt(end - 1))) end--;
  return link.slice(0, end);
}
