// Finds a conversation or a person by a few letters.

import { useState } from "preact/hooks";
import { t } from "../../locales";
import type { Address } from "../../model/part";
import { matches } from "../../model/words";
import { pathOf } from "../../session/paths";
import { ConversationIcon } from "../avatar";
import { closeDialog, Dialog } from "../controls";
import { useSession } from "../hooks";
import { Picker, usePeople } from "./picker";

const MOST = 30;

export function openChat(chat: Address): void {
  closeDialog();
  location.hash = pathOf(chat);
}

export function Switcher() {
  const { conversations } = useSession();
  const [query, setQuery] = useState("");

  const listed = conversations.listed.value.filter((it) => matches(it.name.value, query));
  const known = listed.map((it) => ({
    key: it.address.jid,
    icon: <ConversationIcon conversation={it} />,
    name: it.name.value,
    hint: it.unread.value > 0 ? t("Unread") : undefined,
    choose: () => openChat(it.address),
  }));
  const people = usePeople(query, ({ jid }) => openChat({ kind: "direct", jid })).filter(({ key }) => !known.some((it) => it.key === key));

  return (
    <Dialog title={t("Find a conversation")}>
      <Picker label={t("Name or address")} query={query} onQuery={setQuery} options={[...known, ...people].slice(0, MOST)} />
    </Dialog>
  );
}
