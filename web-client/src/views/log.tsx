// The messages of a conversation, from the top of what is loaded down to what is not sent yet.

import { Fragment } from "preact";
import { useEffect } from "preact/hooks";
import { dayOf, formatDay, t } from "../locales";
import { MAX_ROWS } from "../model/history";
import type { Message } from "../model/messages";
import type { Conversation } from "../session/conversation";
import { shareFocus } from "../session/notifications";
import { type Entry, summaryOf } from "../session/outbox";
import { pathOf } from "../session/paths";
import { inBackground } from "../session/problems";
import { Alert, Button, copy, tell } from "./controls";
import type { Editor } from "./editor";
import { hasFocus, useSession } from "./hooks";
import { Icon } from "./icon";
import { MessageView } from "./message";
import { useScrolling } from "./scrolling";

/** Messages of one author within this time share a heading. In milliseconds. */
const TOGETHER = 300_000;

export function Log({ conversation, editor, row }: { conversation: Conversation; editor: Editor; row?: string }) {
  const session = useSession();
  const { timeline, address } = conversation;
  const messages = timeline.messages.value;
  const { hasOlder, hasNewer } = timeline.history.value;
  const isLoaded = timeline.isLoaded.value;

  const linked = row ? messages.find((it) => it.versions.some((part) => part.archiveId === row)) : undefined;
  const hasReached = !!row && timeline.reached.value === row;
  const scrolling = useScrolling(timeline, linked?.key, session.isReady.value);
  const isAtEnd = scrolling.isAtEnd && !hasNewer;
  const unread = useFirstUnread(conversation);
  useReading(conversation, isLoaded && isAtEnd && hasFocus.value && session.isReady.value && (!row || hasReached));
  useEffect(() => void (hasReached && !linked && tell(t("This message cannot be found."))), [hasReached]);

  function showNewest() {
    if (row) location.hash = pathOf(address);
    else if (hasNewer) inBackground(timeline.reopen());
    scrolling.toEnd();
  }
  const submissions = editor.submissions.value;
  useEffect(() => void (submissions > 0 && showNewest()), [submissions]);

  // A receipt for a message also covers those before it.
  const acknowledged = messages.findLast((it) => it.reach && conversation.isOwn(it.original));
  return (
    <div class="log-frame">
      <div
        class="log"
        role="log"
        aria-label={t("Messages")}
        aria-busy={!isLoaded}
        // biome-ignore lint/a11y/noNoninteractiveTabindex: it scrolls, and the arrow keys lead from it to the messages
        tabIndex={0}
        {...scrolling.attributes}
        onKeyDown={moveFocus}
      >
        <div class="log-content">
          {isLoaded && !hasOlder ? <Beginning conversation={conversation} /> : <p class="loading">{t("Loading…")}</p>}
          {messages.map((message, at) => {
            const previous = messages[at - 1];
            const isNewDay = !previous || dayOf(previous.original.time) !== dayOf(message.original.time);
            const isFirstUnread = message.key === unread;
            return (
              <Fragment key={message.key}>
                {isNewDay && <p class="divider">{formatDay(message.original.time)}</p>}
                {isFirstUnread && <p class="divider unread">{t("New messages")}</p>}
                <MessageView
                  conversation={conversation}
                  editor={editor}
                  message={message}
                  continues={!isNewDay && !isFirstUnread && continues(previous, message)}
                  isLinked={message === linked}
                  isLast={at === messages.length - 1}
                  showsReach={message === acknowledged}
                />
              </Fragment>
            );
          })}
          <Alert text={timeline.failure.value} />
          {session.outbox.failedIn(address).map((it) => (
            <Failed key={it.id} entry={it} />
          ))}
        </div>
      </div>

      {unread && scrolling.isAbove(unread) && (
        <button type="button" class="jump top" onClick={() => scrolling.toMessage(unread)}>
          <Icon name="up" /> {t("First new message")}
        </button>
      )}
      {!isAtEnd && (
        <button type="button" class="jump" onClick={showNewest}>
          <Icon name="down" /> {t("Newest messages")}
        </button>
      )}
    </div>
  );
}

/** The key of the first message that was unread. It loads older messages until it has that one. */
function useFirstUnread(conversation: Conversation): string | undefined {
  const { timeline, missed } = conversation;
  const { count = 0, last } = missed.value ?? {};
  const others = timeline.messages.value.filter((it) => !conversation.isOwn(it.original) && !it.removal);
  const end = last ? others.findIndex((it) => it.versions.some((part) => part.archiveId === last)) + 1 : 0;
  const { hasOlder, rows } = timeline.history.value;

  const needsOlder = end > 0 && end < count && hasOlder && rows.length < MAX_ROWS / 2 && timeline.isLoaded.value;
  useEffect(() => {
    if (needsOlder && rows.length > 0) inBackground(timeline.older());
  }, [needsOlder, rows.length, timeline]);
  return end > 0 && !needsOlder ? others[Math.max(0, end - count)]?.key : undefined;
}

/** Marks the conversation as read while the user watches it. */
function useReading(conversation: Conversation, isWatched: boolean): void {
  const session = useSession();
  useEffect(() => {
    if (!isWatched) return;

    conversation.isWatched = true;
    conversation.markRead();
    const release = shareFocus(session, conversation);
    return () => {
      conversation.markRead();
      conversation.isWatched = false;
      release();
    };
  }, [session, conversation, isWatched]);
}

function continues(previous: Message | undefined, { original, text, isEncrypted }: Message): boolean {
  const isSameAuthor = previous?.original.author === original.author && previous.isEncrypted === isEncrypted;
  return isSameAuthor && original.time - previous.original.time < TOGETHER && !text?.replyTo;
}

/** The arrow keys move between the messages of the log. */
function moveFocus(event: KeyboardEvent): void {
  const step = !event.altKey && { ArrowDown: 1, ArrowUp: -1 }[event.key];
  if (!step || !(event.currentTarget instanceof HTMLElement)) return;

  const all = [...event.currentTarget.querySelectorAll("article")];
  const at = all.findIndex((it) => it.contains(document.activeElement));
  (at < 0 ? all.at(-1) : all[at + step])?.focus();
  event.preventDefault();
}

function Beginning({ conversation: { name, room, former } }: { conversation: Conversation }) {
  // The room may only have refused to show its messages.
  if (room?.presence.value.is === "outside") return null;

  const hint = room ? t("This is the beginning of the room.") : t("This is the beginning of your conversation.");
  return (
    <div class="beginning">
      <strong>{name.value}</strong>
      <p class="hint">{former ? <a href={pathOf(former)}>{t("Earlier messages with {address}", { address: former.jid })}</a> : hint}</p>
    </div>
  );
}

function Failed({ entry }: { entry: Entry }) {
  const { outbox } = useSession();
  return (
    <article class="unsent" tabIndex={-1}>
      <p class="text">{summaryOf(entry)}</p>
      <p>
        <strong>{t("Not sent")}.</strong> {entry.failure}
      </p>
      <div class="buttons">
        <Button onClick={() => outbox.retry(entry)}>{entry.keyless ? t("Send to the others") : t("Send again")}</Button>
        {entry.action.kind === "text" && <Button onClick={() => copy(summaryOf(entry))}>{t("Copy text")}</Button>}
        <Button onClick={() => outbox.discard(entry)}>{t("Discard")}</Button>
      </div>
    </article>
  );
}
