// One message.

import type { TargetedMouseEvent } from "preact";
import { useState } from "preact/hooks";
import { formatList, formatMoment, formatTime, t } from "../locales";
import { type Message, reactionsOf } from "../model/messages";
import { NS } from "../protocol/ns";
import type { Conversation } from "../session/conversation";
import { sharedAt } from "../session/files";
import { pathOf } from "../session/paths";
import { Attachment } from "./attachment";
import { Avatar } from "./avatar";
import { attempt, copy, Dialog, Field, FormDialog, showDialog, tell } from "./controls";
import { EmojiDialog } from "./dialogs/emojis";
import type { Editor } from "./editor";
import { useSession } from "./hooks";
import { Icon, IconButton } from "./icon";
import { StyledText } from "./text";

interface Props {
  conversation: Conversation;
  message: Message;
}

const MAX_EXCERPT_LENGTH = 200;

interface Placement {
  continues: boolean;
  isLinked: boolean;
  /** Shift+Tab from the field stops there. It would otherwise scroll to the last link, however old that is. */
  isLast: boolean;
  showsReach: boolean;
}

export function MessageView(props: Props & Placement & { editor: Editor }) {
  const { conversation, message, editor, continues, isLinked, isLast, showsReach } = props;
  const { original, text, pending, isEncrypted } = message;
  const [isHovered, setHovered] = useState(false);
  const [hasFocus, setFocus] = useState(false);

  const name = conversation.nameOf(original);
  const isMention = !!text && !conversation.isOwn(original) && conversation.mentionsUser(text.body);
  const classes = { message: true, continues, mention: isMention, linked: isLinked, pending: pending.length > 0 };
  const time = (
    <time dateTime={new Date(original.time).toISOString()} title={formatMoment(original.time)}>
      {formatTime(original.time)}
    </time>
  );

  return (
    <article
      class={Object.entries(classes)
        .flatMap(([it, isOn]) => (isOn ? it : []))
        .join(" ")}
      data-key={message.key}
      tabIndex={isLast ? 0 : -1}
      onPointerEnter={() => setHovered(true)}
      onPointerLeave={() => setHovered(false)}
      onFocusIn={() => setFocus(true)}
      onFocusOut={({ currentTarget, relatedTarget }) => setFocus(currentTarget.contains(relatedTarget as Node | null))}
    >
      <div class="margin">{continues ? time : <Avatar jid={conversation.jidOf(original)} name={name} />}</div>
      <div class="content">
        <div class={continues ? "unseen" : "byline"}>
          <strong title={conversation.jidOf(original)}>{name}</strong>
          {!continues && time}
          {isEncrypted && (
            <span role="img" aria-label={t("Encrypted")} title={t("Encrypted")}>
              <Icon name="lock" />
            </span>
          )}
        </div>
        {text?.replyTo && <Quote conversation={conversation} message={message} />}
        <Body conversation={conversation} message={message} />
        <Marks message={message} />
        {showsReach && <span class="mark">{message.reach === "read" ? t("Read") : t("Delivered")}</span>}
        <Reactions conversation={conversation} message={message} />
      </div>
      {(isHovered || hasFocus) && !message.removal && <Actions conversation={conversation} message={message} editor={editor} />}
    </article>
  );
}

/** A message in one line. */
export function excerptOf({ text, removal }: Message): string {
  if (!text) return removal ? t("This message was deleted.") : t("Encrypted");
  if (text.spoiler !== undefined) return text.spoiler || t("Hidden text");
  return sharedAt(text.body)?.name ?? text.body.slice(0, MAX_EXCERPT_LENGTH);
}

function Body({ conversation, message: { text, removal, original } }: Props) {
  const { hasOmemo } = useSession();
  if (removal) {
    const notice = removal.byModerator ? t("A moderator has deleted this message.") : t("This message was deleted.");
    return <p class="text notice">{[notice, removal.reason].filter(Boolean).join(" ")}</p>;
  }
  if (!text) {
    const notice = hasOmemo
      ? t("This message is encrypted for other devices, and cannot be read in this browser.")
      : t("This message is encrypted, and this page cannot decrypt messages. Read it in an app.");
    return <p class="text notice">{notice}</p>;
  }

  const link = text.file ?? text.body;
  const file = sharedAt(link);
  const isAction = text.body.startsWith("/me ");
  const words = file ? (text.body === link ? "" : text.body) : text.body.includes(link) ? text.body : `${text.body}\n${link}`;
  const content = (
    <>
      {words && <StyledText text={isAction ? `${conversation.nameOf(original)}${words.slice(3)}` : words} isAction={isAction} />}
      {file && <Attachment key={link} file={file} />}
      {!file && link.startsWith("aesgcm://") && <p class="hint">{t("This encrypted file is on another server. Open it in an app.")}</p>}
    </>
  );

  if (text.spoiler === undefined) return content;
  return (
    <details>
      <summary>{text.spoiler || t("Hidden text")}</summary>
      {content}
    </details>
  );
}

/** A reply has no copy of its original, so it shows what that says now. */
function Quote({ conversation, message: { answers, text } }: Props) {
  const { address, timeline } = conversation;

  async function seek() {
    const row = await timeline.rowOf(text?.replyTo ?? "");
    if (!row) tell(t("This message cannot be found."));
    else if (timeline.isOpen) location.hash = pathOf(address, row);
  }

  if (!answers) {
    return (
      <button type="button" class="quote" onClick={() => attempt(seek)}>
        <Icon name="reply" />
        <span class="name">{t("An earlier message")}</span>
      </button>
    );
  }

  const row = answers.original.archiveId;
  return (
    <a class="quote" href={row && pathOf(address, row)}>
      <Icon name="reply" />
      <strong>{conversation.nameOf(answers.original)}</strong>
      <span class="name">{excerptOf(answers)}</span>
    </a>
  );
}

function Marks({ message: { versions, removal, pending } }: Pick<Props, "message">) {
  const share = useSession().outbox.progress.value.get(pending[0] ?? "");
  const history = (
    <Dialog title={t("Earlier versions")}>
      {versions.map(({ content, time }) => (
        <div key={time}>
          <p class="hint">{formatMoment(time)}</p>
          {content.kind === "text" && <StyledText text={content.body} />}
        </div>
      ))}
    </Dialog>
  );

  return (
    <>
      {!removal && versions.length > 1 && (
        <button type="button" class="mark" onClick={() => showDialog(history)}>
          {t("Edited")}
        </button>
      )}
      {pending.length > 0 && <span class="mark sending">{t("Sending…")}</span>}
      {share !== undefined && <progress value={share} aria-label={t("Sending…")} />}
    </>
  );
}

function Reactions({ conversation, message }: Props) {
  const reactions = [...reactionsOf(message)];
  if (reactions.length === 0) return null;

  return (
    <div class="reactions">
      {reactions.map(([emoji, parts]) => (
        <button
          key={emoji}
          type="button"
          title={formatList(parts.map((it) => conversation.nameOf(it)))}
          aria-pressed={parts.some((it) => conversation.isOwn(it))}
          onClick={() => attempt(() => conversation.react(message, emoji))}
        >
          {emoji} {parts.length}
        </button>
      ))}
    </div>
  );
}

function Actions({ conversation, message, editor }: Props & { editor: Editor }) {
  const { original, text } = message;
  const { room, address, canWrite } = conversation;
  const isOwn = conversation.isOwn(original);
  const canRefer = !!text && !!conversation.referenceTo(message);
  const canReact = canRefer && !conversation.obstacleToReacting(message);
  const canModerate = room?.self.value?.role === "moderator" && room.has(NS.moderate) && !!original.archiveId;

  const react = (emoji: string) => attempt(() => conversation.react(message, emoji));
  const link = () => new URL(pathOf(address, original.archiveId), location.href).href;
  const deletion = (
    <FormDialog
      title={t("Delete this message?")}
      action={t("Delete")}
      isDangerous
      onSubmit={(it) => conversation.remove(message, it.text("reason"))}
    >
      <p>{t("The server removes the message for everybody. Some apps keep what they have already received.")}</p>
      {!isOwn && (
        <Field label={t("Reason (optional)")}>
          <input name="reason" maxLength={200} />
        </Field>
      )}
    </FormDialog>
  );

  // A dialog returns the focus to where it was, and these buttons are gone by then.
  function keepPlace({ currentTarget, detail: clicks }: TargetedMouseEvent<HTMLElement>) {
    if (clicks === 0) currentTarget.closest("article")?.focus();
  }

  return (
    <div class="actions" onClickCapture={keepPlace}>
      {canReact && <IconButton icon="emoji" label={t("React")} onClick={() => showDialog(<EmojiDialog onChoice={react} />)} />}
      {canRefer && canWrite && <IconButton icon="reply" label={t("Reply")} onClick={() => editor.reply(message)} />}
      {canWrite && conversation.canCorrect(message) && <IconButton icon="edit" label={t("Edit")} onClick={() => editor.correct(message)} />}
      {text && <IconButton icon="copy" label={t("Copy text")} onClick={() => copy(text.body)} />}
      {original.archiveId && <IconButton icon="link" label={t("Copy link")} onClick={() => copy(link())} />}
      {(isOwn || canModerate) && <IconButton icon="delete" label={t("Delete")} onClick={() => showDialog(deletion)} />}
    </div>
  );
}
