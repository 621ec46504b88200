// The contact list, with requests and blocked addresses.

import { useState } from "preact/hooks";
import { t } from "../../locales";
import { Button, Dialog } from "../controls";
import { useSession } from "../hooks";
import { Picker, usePeople } from "./picker";
import { openChat } from "./switcher";

export function ContactsDialog() {
  const { people } = useSession();
  const [query, setQuery] = useState("");
  const options = usePeople(query, ({ jid }) => openChat({ kind: "direct", jid }));
  const requests = people.requests.value;
  const blocked = people.blocked.value;

  return (
    <Dialog title={t("Contacts")}>
      <Picker label={t("Name or address")} query={query} onQuery={setQuery} options={options} />
      <p class="hint">{t("To add a contact, open the chat and its details.")}</p>

      {requests.length > 0 && <h3 class="section">{t("Contact requests")}</h3>}
      {requests.map((jid) => (
        <div key={jid} class="row">
          <span class="name">{jid}</span>
          <Button kind="primary" onClick={() => people.add(jid)}>
            {t("Accept")}
          </Button>
          <Button onClick={() => people.decline(jid)}>{t("Decline")}</Button>
        </div>
      ))}

      {blocked.length > 0 && <h3 class="section">{t("Blocked")}</h3>}
      {blocked.map((jid) => (
        <div key={jid} class="row">
          <span class="name">{jid}</span>
          <Button onClick={() => people.block(jid, false)}>{t("Unblock")}</Button>
        </div>
      ))}
    </Dialog>
  );
}
