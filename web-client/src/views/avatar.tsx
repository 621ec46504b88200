// The pictures of people and rooms.

import { t } from "../locales";
import type { Availability } from "../protocol/people";
import type { Conversation } from "../session/conversation";
import { useSession } from "./hooks";
import { Icon } from "./icon";

const COLOURS = 8;

export function availabilityInWords(availability: Availability): string {
  return { online: t("Online"), away: t("Away"), busy: t("Do not disturb"), offline: t("Offline") }[availability];
}

/** Without `jid`, the user knows the person only by a nickname. */
export function Avatar({ jid, name, hasStatus }: { jid?: string; name: string; hasStatus?: boolean }) {
  const session = useSession();
  const { people, link } = session;
  const isOwn = jid === link.account;

  // Asking a stranger for a picture would tell that the user is here.
  const isKnown = jid && (isOwn || people.contacts.value.has(jid));
  const picture = isKnown ? people.profileOf(jid)?.picture : undefined;
  const availability = hasStatus && isKnown ? (isOwn ? session.status : people.statusOf(jid)).availability : undefined;

  const colour = [...(jid ?? name)].reduce((sum, it) => (sum * 31 + it.charCodeAt(0)) % 9973, 0) % COLOURS;
  const initials = name.split(/\s+/, 2).map((word) => /[\p{L}\p{N}]/u.exec(word)?.[0] ?? "");
  return (
    <span class={`avatar colour-${colour}`} aria-hidden="true" data-initials={picture ? "" : initials.join("")}>
      {picture && <img src={`data:${picture.type};base64,${picture.base64}`} alt="" />}
      {availability && <span class={`status ${availability}`} title={availabilityInWords(availability)} />}
    </span>
  );
}

export function ConversationIcon({ conversation: { room, address, name } }: { conversation: Conversation }) {
  if (!room) return <Avatar jid={address.jid} name={name.value} hasStatus />;
  return <RoomIcon isPrivate={room.has("muc_membersonly")} />;
}

/** A lock would promise encryption. */
export function RoomIcon({ isPrivate }: { isPrivate?: boolean }) {
  return (
    <span class="avatar room">
      <Icon name={isPrivate ? "people" : "room"} />
    </span>
  );
}
