// Joins and creates rooms.

import { useState } from "preact/hooks";
import { t } from "../../locales";
import { matches } from "../../model/words";
import { typedJid } from "../../protocol/jid";
import { settings } from "../../session/settings";
import { RoomIcon } from "../avatar";
import { Alert, Button, Checkbox, Dialog, type Entries, Field, FormDialog, showDialog } from "../controls";
import { useLoaded, useSession } from "../hooks";
import { Picker } from "./picker";
import { openChat } from "./switcher";

const MOST = 100;

export function RoomsDialog() {
  const { rooms } = useSession();
  const [query, setQuery] = useState("");
  const { value: open, problem } = useLoaded(() => rooms.listPublic(), []);

  const typed = query.includes("@") ? typedJid(query, settings.domain) : undefined;
  const found = typed ? [{ jid: typed, name: typed }] : (open ?? []).filter((it) => matches(it.name ?? it.jid, query));
  const options = found.slice(0, MOST).map(({ jid, name = jid }) => ({
    key: jid,
    icon: <RoomIcon />,
    name,
    hint: rooms.find(jid)?.isListed.value ? t("Joined") : undefined,
    async choose() {
      const room = await rooms.existing(jid);
      openChat({ kind: "room", jid });
      await rooms.join(room);
    },
  }));

  return (
    <Dialog title={t("Join or create a room")}>
      <Picker label={t("Name or address")} query={query} onQuery={setQuery} options={options} isLoading={!open && !problem} />
      <Alert text={problem} />
      <Button kind="primary" onClick={() => showDialog(<CreateDialog name={typed ? "" : query} />)}>
        {t("Create a room")}
      </Button>
    </Dialog>
  );
}

function CreateDialog({ name }: { name: string }) {
  const { rooms } = useSession();
  async function create(entries: Entries) {
    const { jid } = await rooms.create(entries.raw("name").trim(), entries.has("private"));
    openChat({ kind: "room", jid });
  }

  return (
    <FormDialog title={t("Create a room")} action={t("Create")} onSubmit={create}>
      <Field label={t("Name")}>
        <input name="name" defaultValue={name} maxLength={100} pattern=".*\S.*" autocomplete="off" required />
      </Field>
      <Checkbox name="private" label={t("Private")} hint={t("Only invited people can join.")} isOn />
    </FormDialog>
  );
}
