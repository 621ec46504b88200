// Suggests people after "@", and emojis after ":".

import { useEffect, useState } from "preact/hooks";
import { t } from "../locales";
import { completingAt, matches } from "../model/words";
import { localOf } from "../protocol/jid";
import type { Conversation } from "../session/conversation";
import { inBackground } from "../session/problems";
import type { Session } from "../session/session";
import { findEmojis, useEmojis } from "./emojis";
import { useChoice, useSession } from "./hooks";

interface Suggestion {
  readonly text: string;
  readonly label: string;
}

const MOST = 8;
const LIST = "suggestions";

export function useCompletion(conversation: Conversation, text: string, caret: number, insert: (text: string, start: number) => void) {
  const session = useSession();
  const [dismissed, setDismissed] = useState<string>();
  const found = dismissed === text ? undefined : completingAt(text, caret);
  const emojis = useEmojis(found?.kind === "emoji");

  const room = found?.kind === "mention" && conversation.room?.canEncrypt ? conversation.room : undefined;
  useEffect(() => inBackground(room?.loadMembers()), [room]);

  const ofEmojis = (typed: string) => findEmojis(emojis, typed).map((it) => ({ text: it.emoji, label: `:${it.names[0]}:` }));
  const all = !found ? [] : found.kind === "emoji" ? ofEmojis(found.typed) : peopleIn(session, conversation, found.typed);
  const suggestions = all.slice(0, MOST);
  const { chosen, move } = useChoice(suggestions.length, found?.typed ?? "");
  const accept = (it: Suggestion) => found && insert(`${it.text} `, found.start);

  /** Returns whether it has taken the key. */
  function takeKey(event: KeyboardEvent): boolean {
    const suggestion = suggestions[chosen];
    if (!suggestion || event.shiftKey) return false;

    // Enter sends a mention that is already complete.
    const isComplete = suggestion.text === `@${found?.typed}`;
    if (event.key === "Tab" || (event.key === "Enter" && !isComplete)) accept(suggestion);
    else if (event.key === "Escape") setDismissed(text);
    else return move(event);

    event.preventDefault();
    return true;
  }

  const attributes = suggestions.length > 0 ? { "aria-controls": LIST, "aria-activedescendant": `${LIST}-${chosen}` } : {};
  return { suggestions, chosen, accept, takeKey, attributes };
}

export function Suggestions({ completion: { suggestions, chosen, accept } }: { completion: ReturnType<typeof useCompletion> }) {
  if (suggestions.length === 0) return null;

  return (
    <div class="suggestions options" id={LIST} role="listbox" aria-label={t("Suggestions")}>
      {suggestions.map((it, at) => (
        <button
          key={it.text}
          id={`${LIST}-${at}`}
          type="button"
          role="option"
          tabIndex={-1}
          aria-selected={at === chosen}
          onClick={() => accept(it)}
        >
          <strong>{it.text}</strong>
          <span class="hint">{it.label}</span>
        </button>
      ))}
    </div>
  );
}

/** An absent member is mentioned by the user name, which the server counts too. */
function peopleIn({ people, link }: Session, { room }: Conversation, typed: string): Suggestion[] {
  if (!room) return [];

  const occupants = [...room.occupants.value.values()];
  const absent = [...room.members.value.keys()].filter((jid) => !occupants.some((it) => it.jid === jid));
  const others = [...occupants, ...absent.map((jid) => ({ jid, nick: localOf(jid) }))].filter((it) => it.jid !== link.account);

  const all = others.map(({ nick, jid }) => ({ text: `@${nick}`, label: jid ? people.nameOf(jid) : "" }));
  return [...all, { text: "@all", label: t("Everybody in this room") }].filter((it) => matches(`${it.text} ${it.label}`, typed));
}
