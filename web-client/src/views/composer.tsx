// The field for messages. An emoji or a mention replaces text only here, where the user sees it.

import type { TargetedClipboardEvent, TargetedEvent } from "preact";
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { formatList, t } from "../locales";
import { endsInCode } from "../model/styling";
import { NS } from "../protocol/ns";
import type { Conversation } from "../session/conversation";
import { Suggestions, useCompletion } from "./completion";
import { attempt, Button, showDialog } from "./controls";
import { EmojiDialog } from "./dialogs/emojis";
import { confirmFiles } from "./dialogs/files";
import type { Editor } from "./editor";
import { useSession } from "./hooks";
import { Icon, IconButton } from "./icon";
import { excerptOf } from "./message";

/** The key code of any key that an input method has taken. Safari marks the last one only by this. */
const COMPOSING = 229;

export function Composer({ conversation, editor }: { conversation: Conversation; editor: Editor }) {
  const { people } = useSession();
  const { room, address } = conversation;

  if (people.blocked.value.includes(address.jid)) {
    return (
      <div class="door">
        <p>{t("You have blocked this person.")}</p>
        <Button onClick={() => people.block(address.jid, false)}>{t("Unblock")}</Button>
      </div>
    );
  }
  if (room?.self.value?.role === "visitor") {
    return (
      <p class="door">{room.has(NS.reactions) ? t("You can only read and react in this room.") : t("You can only read in this room.")}</p>
    );
  }

  const typists = conversation.typists.value.map((it) => conversation.nameOf(it));
  return (
    <div class="composer">
      <Box conversation={conversation} editor={editor} />
      <p class="typing">{typists.length > 0 && t("Typing: {names}", { names: formatList(typists) })}</p>
    </div>
  );
}

function Box({ conversation, editor }: { conversation: Conversation; editor: Editor }) {
  const field = useRef<HTMLTextAreaElement>(null);
  const chooser = useRef<HTMLInputElement>(null);
  const [caret, setCaret] = useState(0);
  const { draft, refers } = editor.state.value;
  const completion = useCompletion(conversation, draft, caret, insert);
  const isTouch = matchMedia("(pointer: coarse)").matches;

  // On a phone, the keyboard would cover a chat that was opened for reading.
  const requests = editor.focusRequests.value;
  useLayoutEffect(() => {
    if (requests > 0 || !isTouch) field.current?.focus();
  }, [requests, isTouch]);

  function changed() {
    editor.type(field.current?.value ?? "");
    setCaret(field.current?.selectionEnd ?? 0);
  }

  function insert(text: string, start = field.current?.selectionStart ?? 0) {
    field.current?.setRangeText(text, start, field.current.selectionEnd, "end");
    changed();
    editor.focusRequests.value++;
  }

  function onKeyDown(event: KeyboardEvent) {
    if (event.isComposing || event.keyCode === COMPOSING || completion.takeKey(event)) return;

    const { value = "", selectionEnd } = field.current ?? {};
    const beginsLine = event.shiftKey || isTouch || endsInCode(value.slice(0, selectionEnd));
    const own = () => conversation.timeline.messages.peek().findLast((it) => conversation.canCorrect(it));
    const latest = event.key === "ArrowUp" && !event.altKey && !value && !refers && own();

    if (event.key === "Enter" && (event.ctrlKey || event.metaKey || !beginsLine)) void attempt(() => editor.submit());
    else if (event.key === "Escape" && refers) editor.cancel();
    else if (latest) editor.correct(latest);
    else return;
    event.preventDefault();
  }

  function onPaste(event: TargetedClipboardEvent<HTMLTextAreaElement>) {
    const files = [...(event.clipboardData?.files ?? [])];

    // A spreadsheet offers its cells as text and as a picture. A file manager offers the name beside the file.
    const text = event.clipboardData?.getData("text/plain");
    if (!files[0] || (text && !text.includes(files[0].name))) return;

    event.preventDefault();
    confirmFiles(editor, files);
  }

  function onFiles({ currentTarget }: TargetedEvent<HTMLInputElement>) {
    const files = [...(currentTarget.files ?? [])];
    currentTarget.value = "";
    void attempt(() => editor.attach(files));
  }

  const isEncrypted = conversation.encrypts || refers?.isEncrypted;
  const name = conversation.name.value;
  return (
    <div class="box">
      <Suggestions completion={completion} />
      {refers && <Reference conversation={conversation} editor={editor} />}
      <div class="line">
        <IconButton icon="attach" label={t("Attach a file")} onClick={() => chooser.current?.click()} />
        <input ref={chooser} type="file" multiple hidden onChange={onFiles} />
        <div class="growing" data-text={draft}>
          <textarea
            ref={field}
            rows={1}
            dir="auto"
            value={draft}
            aria-label={t("Message")}
            placeholder={isEncrypted ? t("Encrypted message to {name}", { name }) : t("Message to {name}", { name })}
            {...completion.attributes}
            onInput={changed}
            onKeyDown={onKeyDown}
            onKeyUp={({ currentTarget }) => setCaret(currentTarget.selectionEnd)}
            onClick={({ currentTarget }) => setCaret(currentTarget.selectionEnd)}
            onPaste={onPaste}
          />
        </div>
        <IconButton icon="emoji" label={t("Insert an emoji")} onClick={() => showDialog(<EmojiDialog onChoice={insert} />)} />
        <span class={draft.trim() ? "send ready" : "send"}>
          <IconButton icon="send" label={t("Send")} onClick={() => attempt(() => editor.submit())} />
        </span>
      </div>
    </div>
  );
}

function Reference({ conversation, editor }: { conversation: Conversation; editor: Editor }) {
  const { refers } = editor.state.value;
  const message = conversation.timeline.messages.value.find((it) => it.key === refers?.key);
  const isReply = refers?.as === "reply";

  return (
    <div class="reference">
      <Icon name={isReply ? "reply" : "edit"} />
      <strong>{isReply ? (message ? conversation.nameOf(message.original) : t("Reply")) : t("Editing")}</strong>
      <span class="name">{message && excerptOf(message)}</span>
      <IconButton icon="close" label={t("Cancel")} onClick={() => editor.cancel()} />
    </div>
  );
}
