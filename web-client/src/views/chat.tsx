// The open conversation.

import { useSignalEffect } from "@preact/signals";
import { useEffect, useMemo, useState } from "preact/hooks";
import { t } from "../locales";
import { bareOf } from "../protocol/jid";
import type { Conversation } from "../session/conversation";
import type { Place } from "../session/paths";
import { inBackground } from "../session/problems";
import type { Room } from "../session/room";
import { availabilityInWords, ConversationIcon } from "./avatar";
import { Composer } from "./composer";
import { Button, Field, Form, showDialog } from "./controls";
import { Details } from "./details";
import { NewDevices } from "./devices";
import { confirmFiles } from "./dialogs/files";
import { SearchDialog } from "./dialogs/search";
import { Editor } from "./editor";
import { useSession } from "./hooks";
import { Icon, IconButton } from "./icon";
import { Log } from "./log";

export function Chat({ place: { chat, row } }: { place: Place }) {
  const session = useSession();
  const conversation = session.conversations.get(chat);
  const { timeline, room } = conversation;
  const editor = useMemo(() => new Editor(session, conversation), [session, conversation]);
  const [showsDetails, setShowsDetails] = useState(false);

  useEffect(() => {
    inBackground(timeline.open(row));
  }, [timeline, row]);
  useEffect(() => () => conversation.leave(), [conversation]);
  useSignalEffect(() => conversation.followEncryption());
  useSignalEffect(() => conversation.followArrivals());
  useSignalEffect(() => {
    if (session.isReady.value) inBackground(session.conversations.checkIfNew(conversation));
  });
  useSignalEffect(() => room?.reserveNick());

  function onDrop(event: DragEvent) {
    const files = [...(event.dataTransfer?.files ?? [])];
    if (files.length === 0) return;

    event.preventDefault();
    confirmFiles(editor, files);
  }

  const isOutside = room?.presence.value.is === "outside" && (session.isReady.value || !!room.presence.value.why);
  return (
    <main class={showsDetails ? "chat has-details" : "chat"} onDrop={onDrop} onDragOver={(event) => event.preventDefault()}>
      <Heading conversation={conversation} showsDetails={showsDetails} onDetails={() => setShowsDetails(!showsDetails)} />
      <div class="column">
        {conversation.encrypts && <NewDevices conversation={conversation} />}
        <Log conversation={conversation} editor={editor} row={row} />
        {room && isOutside ? <Door room={room} /> : <Composer conversation={conversation} editor={editor} />}
      </div>
      {showsDetails && <Details conversation={conversation} />}
    </main>
  );
}

function Heading({ conversation, showsDetails, onDetails }: { conversation: Conversation; showsDetails: boolean; onDetails: () => void }) {
  const { people } = useSession();
  const { address, room, name, encrypts } = conversation;
  const status = people.contacts.value.has(address.jid) ? people.statusOf(address.jid) : undefined;
  const subtitle = room ? room.subject.value : status ? (status.text ?? availabilityInWords(status.availability)) : address.jid;

  // The user can always open a closed lock, even if the chat can no longer be encrypted.
  const hasSwitch = encrypts || conversation.canEncrypt;
  const toggle = () => {
    conversation.encrypts = !encrypts;
  };

  return (
    <div class="heading">
      <a class="icon-button back" href="#/">
        <Icon name="back" />
        <span class="unseen">{t("Conversations")}</span>
      </a>
      <ConversationIcon conversation={conversation} />
      <div class="titles">
        <h1>{name.value}</h1>
        {subtitle && <p title={subtitle}>{subtitle}</p>}
      </div>
      {hasSwitch && (
        <button type="button" class="lock" role="switch" aria-checked={encrypts} title={t("Encryption")} onClick={toggle}>
          <Icon name={encrypts ? "lock" : "unlocked"} />
          <span>{t("Encryption")}</span>
        </button>
      )}
      <IconButton icon="search" label={t("Search this chat")} onClick={() => showDialog(<SearchDialog only={conversation} />)} />
      <IconButton icon="info" label={t("Details")} isExpanded={showsDetails} onClick={onDetails} />
    </div>
  );
}

/** Stands in place of the field while the user is not in the room. A link alone must not make anybody join. */
function Door({ room }: { room: Room }) {
  const { rooms, people } = useSession();
  const presence = room.presence.value;
  const { why, needsPassword } = presence.is === "outside" ? presence : { why: undefined, needsPassword: false };
  const inviter = room.invitation.value?.inviter;
  const invited = inviter && t("{name} has invited you to this room.", { name: people.nameOf(bareOf(inviter)) });

  // Asking another server for the room's name would tell it that the user has followed a link.
  useEffect(() => inBackground(rooms.isOwn(room.jid).then((isOwn) => (isOwn ? room.describe() : undefined))), [rooms, room]);

  async function remove() {
    await rooms.leave(room);
    location.hash = "#/";
  }

  return (
    <div class="door">
      <p role="status">{why ?? invited ?? t("You are not in this room.")}</p>
      <Form action={t("Join")} onSubmit={(it) => rooms.join(room, it.raw("password") || undefined)}>
        {needsPassword && (
          <Field label={t("Password")}>
            <input name="password" type="password" autocomplete="off" required />
          </Field>
        )}
      </Form>
      {room.isListed.value && <Button onClick={remove}>{t("Remove from the list")}</Button>}
    </div>
  );
}
