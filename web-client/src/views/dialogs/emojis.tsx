// Chooses an emoji, for the field or as a reaction.

import { useState } from "preact/hooks";
import { t } from "../../locales";
import { closeDialog, Dialog } from "../controls";
import { findEmojis, useEmojis } from "../emojis";

/** These work before the list has loaded, and without a connection. */
const COMMON = ["👍", "❤️", "😂", "🎉", "👀", "✅", "🙏", "😮", "😢"];
/** More would slow the dialog down. The field finds the others. */
const MOST = 360;

export function EmojiDialog({ onChoice }: { onChoice: (emoji: string) => unknown }) {
  const [query, setQuery] = useState("");
  const all = useEmojis(true);
  const names = new Map(all.map((it) => [it.emoji, it.description]));
  const found = query.trim() ? findEmojis(all, query).map((it) => it.emoji) : [...new Set([...COMMON, ...names.keys()])];

  function choose(emoji: string) {
    closeDialog();
    onChoice(emoji);
  }

  function onKeyDown(event: KeyboardEvent) {
    if (event.key !== "Enter" || event.isComposing || !found[0]) return;

    event.preventDefault();
    choose(found[0]);
  }

  return (
    <Dialog title={t("Emojis")}>
      <input
        aria-label={t("Search")}
        placeholder={t("Search")}
        value={query}
        onInput={(it) => setQuery(it.currentTarget.value)}
        onKeyDown={onKeyDown}
      />
      <div class="emojis">
        {found.slice(0, MOST).map((emoji) => (
          <button key={emoji} type="button" title={names.get(emoji)} onClick={() => choose(emoji)}>
            {emoji}
          </button>
        ))}
      </div>
    </Dialog>
  );
}
