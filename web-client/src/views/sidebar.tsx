// One list of recent conversations, and the ways to begin another.

import { useState } from "preact/hooks";
import { t } from "../locales";
import type { Conversation } from "../session/conversation";
import { pathOf } from "../session/paths";
import { settings } from "../session/settings";
import { Avatar, availabilityInWords, ConversationIcon } from "./avatar";
import { showDialog } from "./controls";
import { AccountDialog } from "./dialogs/account";
import { ContactsDialog } from "./dialogs/contacts";
import { RoomsDialog } from "./dialogs/rooms";
import { SearchDialog } from "./dialogs/search";
import { Switcher } from "./dialogs/switcher";
import { place, useSession } from "./hooks";
import { Icon, IconButton } from "./icon";

/** The server counts no further. */
const MAX_COUNTED = 99;

export function Sidebar() {
  const session = useSession();
  const { conversations, people, link, status } = session;
  const name = people.nameOf(link.account);
  const requests = people.requests.value.length;

  return (
    <header class="sidebar">
      <div class="sidebar-title">
        <h1>{settings.organization}</h1>
        <IconButton icon="search" label={t("Search messages")} onClick={() => showDialog(<SearchDialog />)} />
      </div>

      <button type="button" class="finder" onClick={() => showDialog(<Switcher />)}>
        {t("Find a conversation")}
        <kbd>Ctrl K</kbd>
      </button>
      <button type="button" class="entry" onClick={() => showDialog(<ContactsDialog />)}>
        <Icon name="people" />
        <span class="name">{t("Contacts")}</span>
        {requests > 0 && <span class="badge">{requests}</span>}
      </button>
      <button type="button" class="entry" onClick={() => showDialog(<RoomsDialog />)}>
        <Icon name="plus" />
        <span class="name">{t("Join or create a room")}</span>
      </button>

      <nav aria-label={t("Conversations")}>
        <h2>{t("Conversations")}</h2>
        <ul>
          {conversations.listed.value.map((it) => (
            <Entry key={pathOf(it.address)} conversation={it} />
          ))}
        </ul>
      </nav>

      <NotificationOffer />
      <button type="button" class="entry account" title={t("Your account")} onClick={() => showDialog(<AccountDialog />)}>
        <Avatar jid={link.account} name={name} hasStatus />
        <span class="name">
          <span class="unseen">{t("Your account")}: </span>
          <strong>{name}</strong>
          <small>{status.text ?? availabilityInWords(status.availability)}</small>
        </span>
      </button>
    </header>
  );
}

function Entry({ conversation }: { conversation: Conversation }) {
  const { outbox } = useSession();
  const { address, room, name, unread, badge } = conversation;
  const isMuted = room?.bookmark.value?.isMuted;
  const isUnread = (unread.value > 0 && !isMuted) || !!room?.invitation.value;
  const hasFailure = outbox.failedIn(address).length > 0;

  return (
    <li>
      <a
        class={`entry ${isUnread ? "unread" : ""}`}
        href={pathOf(address)}
        aria-current={place.value?.chat.jid === address.jid ? "page" : undefined}
      >
        <ConversationIcon conversation={conversation} />
        <span class="name">{name.value}</span>
        {isUnread && <span class="unseen">{t("Unread")}</span>}
        {hasFailure && <span class="badge failed">{t("Not sent")}</span>}
        {isMuted && <Icon name="muted" />}
        {isMuted && <span class="unseen">{t("Muted")}</span>}
        {badge.value > 0 && <span class="badge">{badge.value > MAX_COUNTED ? `${MAX_COUNTED}+` : badge.value}</span>}
      </a>
    </li>
  );
}

/** Browsers ask for the permission only after a click. */
function NotificationOffer() {
  const [permission, setPermission] = useState(window.Notification?.permission);
  if (permission !== "default") return null;

  return (
    <button type="button" class="entry" onClick={() => Notification.requestPermission().then(setPermission)}>
      <Icon name="bell" />
      <span class="name">{t("Turn on notifications")}</span>
    </button>
  );
}
