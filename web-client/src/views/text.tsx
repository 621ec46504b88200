// Draws a text with its decorations. It hides only the marks of code and quotes, whose look replaces them.

import type { ComponentChildren } from "preact";
import { useMemo } from "preact/hooks";
import { type Block, blocksOf, type Span } from "../model/styling";
import { pathOfUri } from "../session/paths";

const ONLY_EMOJIS = /^(?:\p{Extended_Pictographic}\p{Emoji_Modifier}?\ufe0f?\u200d?\s?){1,6}$/u;
const TAGS = { strong: "strong", emphasis: "em", strike: "s" } as const;

export function StyledText({ text, isAction }: { text: string; isAction?: boolean }) {
  const content = useMemo(() => blocksOf(text).map(drawBlock), [text]);
  return (
    <div class={`text ${isAction ? "action" : ONLY_EMOJIS.test(text) ? "large" : ""}`} dir="auto">
      {content}
    </div>
  );
}

function drawBlock(block: Block): ComponentChildren {
  if (block.kind === "code") {
    return (
      <pre data-language={block.language || undefined} dir="ltr">
        <code>{block.lines.join("\n")}</code>
      </pre>
    );
  }

  const lines = block.lines.map((line, at) => [at > 0 && "\n", line.spans.map(drawSpan)]);
  return block.kind === "quote" ? <blockquote>{lines}</blockquote> : <p>{lines}</p>;
}

function drawSpan(span: Span): ComponentChildren {
  switch (span.kind) {
    case "plain":
      return span.text;
    case "code":
      return <code>{span.text}</code>;
    case "mention":
      return <span class="at">{span.text}</span>;
    case "link":
      return drawLink(span.text);
    default: {
      const Tag = TAGS[span.kind];
      const mark = () => <span class="sign">{span.mark}</span>;
      return [mark(), <Tag key="styled">{span.spans.map(drawSpan)}</Tag>, mark()];
    }
  }
}

function drawLink(url: string): ComponentChildren {
  const ownPage = `${location.origin}${location.pathname}#/`;
  const path = url.startsWith(ownPage) ? url : pathOfUri(url);
  return (
    <a href={path ?? url} target={path ? undefined : "_blank"} rel="noreferrer">
      {url}
    </a>
  );
}
