// Administers one room.

import { useState } from "preact/hooks";
import { t } from "../../locales";
import type { Form as DataForm } from "../../protocol/forms";
import * as muc from "../../protocol/rooms";
import type { Person } from "../../session/people";
import type { Room } from "../../session/room";
import { Alert, Button, closeDialog, Dialog, Form, tell } from "../controls";
import { useLoaded, useSession } from "../hooks";
import { changesOf, FormFields } from "./data-form";
import { Picker, usePeople } from "./picker";
import { openChat } from "./switcher";

/** An absent member has no nickname and no role. */
export interface Member extends Partial<muc.Occupant> {
  readonly name: string;
  readonly affiliation: muc.Affiliation;
}

export function affiliationInWords(affiliation: muc.Affiliation): string {
  return { owner: t("Owner"), admin: t("Administrator"), member: t("Member"), none: t("Guest"), outcast: t("Banned") }[affiliation];
}

export function InviteDialog({ room }: { room: Room }) {
  const [query, setQuery] = useState("");
  async function invite({ jid, name }: Person) {
    await room.invite(jid);
    setQuery("");
    tell(t("{name} is invited.", { name }));
  }

  const options = usePeople(query, invite).map((it) => (room.members.value.has(it.key) ? { ...it, hint: t("Member") } : it));
  return (
    <Dialog title={t("Invite people")}>
      <Picker label={t("Name or address")} query={query} onQuery={setQuery} options={options} isFinal />
    </Dialog>
  );
}

export function MemberDialog({ room, member: { name, jid, nick, affiliation, role } }: { room: Room; member: Member }) {
  const { link } = useSession();
  const self = room.self.value;
  const isOther = jid !== link.account;
  const manages =
    jid && isOther && (self?.affiliation === "owner" || (self?.affiliation === "admin" && ["member", "none"].includes(affiliation)));
  const moderates = nick && isOther && self?.role === "moderator" && role !== "moderator";
  const offered: muc.Affiliation[] = self?.affiliation === "owner" ? ["owner", "admin", "member"] : ["member"];

  async function change(rights: Parameters<typeof muc.changeRights>[1]) {
    await link.ask(muc.changeRights(room.jid, rights));
    closeDialog();
    if (room.members.peek().size > 0) await room.loadMembers();
  }

  return (
    <Dialog title={name}>
      <p class="hint">{[jid, nick && `@${nick}`, affiliationInWords(affiliation)].filter(Boolean).join(" · ")}</p>
      <div class="menu">
        <Button onClick={() => openChat({ kind: "direct", jid: jid ?? `${room.jid}/${nick}` })}>{t("Write a direct message")}</Button>
        {manages &&
          offered
            .filter((it) => it !== affiliation)
            .map((it) => (
              <Button key={it} onClick={() => change({ jid, affiliation: it })}>
                {t("Change to: {rank}", { rank: affiliationInWords(it) })}
              </Button>
            ))}
        {moderates && (
          <Button onClick={() => change({ nick, role: role === "visitor" ? "participant" : "visitor" })}>
            {role === "visitor" ? t("Allow writing") : t("Forbid writing")}
          </Button>
        )}
        {manages && affiliation !== "none" && (
          <Button kind="danger" onClick={() => change({ jid, affiliation: "none" })}>
            {t("End the membership")}
          </Button>
        )}
        {moderates && affiliation === "none" && (
          <Button kind="danger" onClick={() => change({ nick, role: "none" })}>
            {t("Remove from the room")}
          </Button>
        )}
        {manages && (
          <Button kind="danger" onClick={() => change({ jid, affiliation: "outcast" })}>
            {t("Ban")}
          </Button>
        )}
      </div>
    </Dialog>
  );
}

export function BansDialog({ room }: { room: Room }) {
  const { link } = useSession();
  const [lifted, setLifted] = useState(0);
  const { value: banned, problem } = useLoaded(() => link.ask(muc.affiliated(room.jid, "outcast")), [lifted]);

  async function lift(jid: string) {
    await link.ask(muc.changeRights(room.jid, { jid, affiliation: "none" }));
    setLifted((it) => it + 1);
  }

  return (
    <Dialog title={t("Banned people")}>
      <Alert text={problem} />
      {banned?.length === 0 && <p class="loading">{t("Nobody is banned.")}</p>}
      {banned?.map((jid) => (
        <div key={jid} class="row">
          <span class="name">{jid}</span>
          <Button onClick={() => lift(jid)}>{t("Lift the ban")}</Button>
        </div>
      ))}
    </Dialog>
  );
}

/** The settings that a team needs, in its language. The others keep the server's labels, and are folded away. */
function plainLabels(): Record<string, string> {
  return {
    roomname: t("Name"),
    roomdesc: t("Description"),
    membersonly: t("Private"),
    publicroom: t("Show it in the list of rooms"),
    allowinvites: t("Members can invite people"),
    changesubject: t("Members can change the topic"),
    enablearchiving: t("Keep messages in the archive"),
  };
}

function SettingsFields({ form: { fields } }: { form: DataForm }) {
  const plain = Object.entries(plainLabels()).flatMap(([name, label]) => {
    const field = fields.find((it) => it.name === `muc#roomconfig_${name}`);
    return field ? [{ ...field, label, description: undefined }] : [];
  });
  const others = fields.filter(({ name }) => !plain.some((it) => it.name === name));

  return (
    <>
      <FormFields form={{ instructions: [], fields: plain }} />
      <details>
        <summary>{t("More settings")}</summary>
        <FormFields form={{ instructions: [], fields: others }} />
      </details>
    </>
  );
}

export function SettingsDialog({ room }: { room: Room }) {
  const { link } = useSession();
  const { value: form, problem } = useLoaded(() => link.ask(muc.configuration(room.jid)), []);

  return (
    <Dialog title={t("Room settings")}>
      <Alert text={problem} />
      {form && (
        <Form
          action={t("Save")}
          onCancel={closeDialog}
          onSubmit={async (entries) => {
            await link.ask(muc.configure(room.jid, changesOf(form, entries)));
            closeDialog();
            await room.describe();
          }}
        >
          <SettingsFields form={form} />
        </Form>
      )}
    </Dialog>
  );
}
