// The panel beside a conversation: who is in it, and what the user can do with it.

import { useEffect, useState } from "preact/hooks";
import { t } from "../locales";
import { matches } from "../model/words";
import { fieldValue } from "../protocol/forms";
import { localOf, resourceOf } from "../protocol/jid";
import type { Conversation } from "../session/conversation";
import { inBackground } from "../session/problems";
import type { Room } from "../session/room";
import { Avatar } from "./avatar";
import { Button, Field, FormDialog, showDialog } from "./controls";
import { DevicesDialog } from "./devices";
import { affiliationInWords, BansDialog, InviteDialog, type Member, MemberDialog, SettingsDialog } from "./dialogs/room";
import { useSession } from "./hooks";

const MAX_MEMBERS = 500;
/** A list of this length fits the panel, and needs no filter. */
const FEW_MEMBERS = 8;

export function Details({ conversation }: { conversation: Conversation }) {
  return (
    <section class="details" aria-label={t("Details")}>
      {conversation.room ? <OfRoom room={conversation.room} conversation={conversation} /> : <OfPerson conversation={conversation} />}
    </section>
  );
}

function askForText(title: string, value: string | undefined, save: (text: string | undefined) => unknown): void {
  showDialog(
    <FormDialog title={title} action={t("Save")} onSubmit={(it) => save(it.text("text"))}>
      <Field label={title}>
        <input name="text" defaultValue={value} autocomplete="off" />
      </Field>
    </FormDialog>,
  );
}

function askForGroups(groups: readonly string[], save: (groups: string[]) => unknown): void {
  const linesOf = (text: string) => text.split("\n").flatMap((it) => it.trim() || []);
  showDialog(
    <FormDialog title={t("Groups")} action={t("Save")} onSubmit={(it) => save(linesOf(it.raw("groups")))}>
      <Field label={t("One group in each line")}>
        <textarea name="groups" rows={4} defaultValue={groups.join("\n")} />
      </Field>
    </FormDialog>,
  );
}

function confirm(question: string, consequence: string, action: string, step: () => Promise<void>): void {
  const submit = async () => {
    await step();
    location.hash = "#/";
  };
  showDialog(
    <FormDialog title={question} action={action} isDangerous onSubmit={submit}>
      <p>{consequence}</p>
    </FormDialog>,
  );
}

function Keys({ conversation }: { conversation: Conversation }) {
  if (!conversation.canEncrypt) return null;
  return (
    <Button icon="key" onClick={() => showDialog(<DevicesDialog chat={conversation.address} />)}>
      {t("Encryption keys")}
    </Button>
  );
}

function OfPerson({ conversation }: { conversation: Conversation }) {
  const { people } = useSession();
  const { jid } = conversation.address;
  const contact = people.contacts.value.get(jid);
  const profile = contact && people.profileOf(jid);
  const isBlocked = people.blocked.value.includes(jid);

  function close() {
    conversation.close();
    location.hash = "#/";
  }

  return (
    <>
      <div class="summary">
        <Avatar jid={jid} name={conversation.name.value} hasStatus />
        <h2>{conversation.name.value}</h2>
        {[jid, profile?.role, profile?.email, contact?.groups.join(", ")].map(
          (it) =>
            it && (
              <p key={it} class="hint">
                {it}
              </p>
            ),
        )}
      </div>
      <div class="menu">
        <Keys conversation={conversation} />
        {!contact && !resourceOf(jid) && (
          <Button icon="plus" onClick={() => people.add(jid)}>
            {t("Add to contacts")}
          </Button>
        )}
        {contact && (
          <Button icon="edit" onClick={() => askForText(t("Name"), contact.name, (it) => people.rename(jid, it))}>
            {t("Rename")}
          </Button>
        )}
        {contact && (
          <Button icon="people" onClick={() => askForGroups(contact.groups, (it) => people.regroup(jid, it))}>
            {t("Groups")}
          </Button>
        )}
        {contact && (
          <Button icon="delete" onClick={() => people.remove(jid)}>
            {t("Remove from contacts")}
          </Button>
        )}
        <Button icon="close" onClick={close}>
          {t("Remove from the list")}
        </Button>
        <Button icon="ban" kind="danger" onClick={() => people.block(jid, !isBlocked)}>
          {isBlocked ? t("Unblock") : t("Block")}
        </Button>
      </div>
    </>
  );
}

function OfRoom({ room, conversation }: { room: Room; conversation: Conversation }) {
  const { rooms } = useSession();
  const self = room.presence.value.is === "inside" ? room.self.value : undefined;
  const isMuted = room.bookmark.value?.isMuted;
  const isOwner = self?.affiliation === "owner";
  const description = fieldValue(room.info.value?.fields ?? [], "muc#roominfo_description");

  const leave = () => confirm(t("Leave this room?"), t("You leave it on all your devices."), t("Leave"), () => rooms.leave(room));
  const destroy = () =>
    confirm(t("Delete this room?"), t("All its messages are deleted for everybody."), t("Delete"), () => rooms.destroy(room));
  return (
    <>
      <div class="summary">
        <h2>{room.name.value}</h2>
        {[description, room.subject.value].map((it) => it && <p key={it}>{it}</p>)}
        <p class="hint">{room.jid}</p>
        {room.info.value && <p class="hint">{room.has("muc_membersonly") ? t("Only invited people can join.") : t("Anybody can join.")}</p>}
      </div>
      {self && (
        <div class="menu">
          <Button icon="plus" onClick={() => showDialog(<InviteDialog room={room} />)}>
            {t("Invite people")}
          </Button>
          <Button icon="muted" onClick={() => rooms.save(room, { isMuted: !isMuted })}>
            {isMuted ? t("Unmute") : t("Mute")}
          </Button>
          <Button icon="edit" onClick={() => askForText(t("Topic"), room.subject.peek(), (it) => room.changeSubject(it ?? ""))}>
            {t("Change the topic")}
          </Button>
          <Button icon="person" onClick={() => askForText(t("Nickname"), self.nick, (it) => it && room.changeNick(it))}>
            {t("Change your nickname")}
          </Button>
          <Keys conversation={conversation} />
          {isOwner && (
            <Button icon="settings" onClick={() => showDialog(<SettingsDialog room={room} />)}>
              {t("Room settings")}
            </Button>
          )}
          {(isOwner || self.affiliation === "admin") && (
            <Button icon="ban" onClick={() => showDialog(<BansDialog room={room} />)}>
              {t("Banned people")}
            </Button>
          )}
          <Button icon="leave" kind="danger" onClick={leave}>
            {t("Leave the room")}
          </Button>
          {isOwner && (
            <Button icon="delete" kind="danger" onClick={destroy}>
              {t("Delete the room")}
            </Button>
          )}
        </div>
      )}
      {self && <Members room={room} />}
    </>
  );
}

/** Those who are present, and then the absent members. */
function Members({ room }: { room: Room }) {
  const { people } = useSession();
  const [query, setQuery] = useState("");
  // Not every room shows its lists to everybody.
  useEffect(() => inBackground(room.loadMembers()), [room]);

  const present = [...room.occupants.value.values()].sort((one, other) => one.nick.localeCompare(other.nick));
  const here = new Set(present.map((it) => it.jid));
  const absent = [...room.members.value].filter(([jid]) => !here.has(jid)).map(([jid, affiliation]) => ({ jid, affiliation }));
  absent.sort((one, other) => one.jid.localeCompare(other.jid));
  const all: Omit<Member, "name">[] = [...present, ...absent];
  // Asking for a name can fetch a profile, so the filter uses only those of the contact list.
  const found = all.filter(({ jid, nick }) =>
    matches([nick, jid && localOf(jid), people.contacts.value.get(jid ?? "")?.name].join(" "), query),
  );
  const members = found.slice(0, MAX_MEMBERS).map((it) => ({ ...it, name: it.jid ? people.nameOf(it.jid) : (it.nick ?? "") }));

  return (
    <>
      <h3 class="section">{t("Members: {count}", { count: all.length })}</h3>
      {(all.length > FEW_MEMBERS || query) && (
        <Field label={t("Filter")}>
          <input type="search" value={query} onInput={({ currentTarget }) => setQuery(currentTarget.value)} />
        </Field>
      )}
      <ul>
        {members.map((member) => (
          <li key={member.nick ?? member.jid}>
            <button type="button" class="row" onClick={() => showDialog(<MemberDialog room={room} member={member} />)}>
              <Avatar jid={member.jid} name={member.name} hasStatus />
              <span class="name">{member.name}</span>
              {["owner", "admin"].includes(member.affiliation) && <span class="hint">{affiliationInWords(member.affiliation)}</span>}
            </button>
          </li>
        ))}
      </ul>
    </>
  );
}
