// Shows people by their display names. Converse.js shows nicknames in rooms, which stay user names because they must be unique.

import { wrap } from "./internals.js";
import { unlessLost } from "./link.js";
import { pause } from "./page.js";
import { isRoom, queryArchive } from "./xmpp.js";

// For these pictures, Converse.js would look for an occupant whose shown name is the nickname.
export const options = { muc_mention_autocomplete_show_avatar: false };

/**
 * The name of a person, or else the address.
 * @param {Client} client
 * @param {string} jid
 */
export function nameOf(client, jid) {
  const bare = jid.split("/")[0];
  return knownName(client, bare) || bare;
}

/**
 * The contact list comes first, since it has the names that the organisation has given.
 * @param {Client} client
 * @param {string} jid
 * @returns {string | undefined}
 */
function knownName({ state }, jid) {
  const card = state.vcards?.get(jid);
  return state.roster?.get(jid)?.get("nickname") || card?.get("fullname") || card?.get("nickname");
}

/**
 * An app can post for somebody who is not in the room. Only the archive then has the author's address; the nickname proves nothing.
 * @param {Client} client
 * @param {Model} message
 */
export async function identifyAuthor(client, message) {
  const { chatbox: room, occupant } = message;
  if (!isRoom(room) || !occupant || occupant.get("jid") || !room.features.get("nonanonymous")) return;

  async function lookUp() {
    const { messages } = await unlessLost(queryArchive(client, { to: room.get("jid"), max: 10, before: "" }));
    const own = messages.find(({ stanza }) => stanza.querySelector(":scope > occupant-id")?.id === occupant.get("occupant_id"));
    setAddress(occupant, own?.stanza.querySelector(":scope > x > item")?.getAttribute("jid"));
  }
  occupant.lookUp ??= lookUp().catch(() => delete occupant.lookUp);
  await occupant.lookUp;
}

/**
 * @param {Model} occupant
 * @param {string | null | undefined} address
 */
function setAddress(occupant, address) {
  if (!address || !occupant?.collection || occupant.get("jid")) return;

  // The list of members has the same person without an id.
  const jid = address.split("/")[0];
  const listed = occupant.collection.find((/** @type {Model} */ it) => it.get("jid") === jid && !it.get("occupant_id"));
  occupant.save({ jid, affiliation: listed?.get("affiliation") });
  listed?.destroy();
}

/**
 * A mention of the old nickname would reach its next holder.
 * @param {Model} occupant
 * @param {string} jid
 */
function followRename(occupant, jid) {
  if (occupant?.collection && occupant.get("renamed_to") !== jid) occupant.save({ jid, renamed_to: jid, nick: jid.split("@")[0] });
}

/**
 * @param {Model} room
 * @param {string} typed
 */
function mentions(room, typed) {
  // Converse.js uses the typed text as a regular expression.
  if (/[()[*+?\\]/.test(typed)) return [];

  const labels = new Map();
  for (const occupant of room.occupants?.models ?? []) {
    const nick = occupant.get("nick") || occupant.get("jid")?.split("@")[0];
    const name = occupant.getDisplayName();
    const label = name.includes(nick) ? name : `${name} (${nick})`;
    if (nick && label.toLowerCase().includes(typed.toLowerCase())) labels.set(nick, label);
  }
  return [...labels].map(([nick, label]) => ({ label, value: `@${nick}` }));
}

/** @param {Client} client */
export function install(client) {
  const { api, state } = client;

  // Converse.js would prefer the name in the vCard, which two people can share.
  wrap("exports.getDefaultMUCNickname", () => state.session.get("bare_jid").split("@")[0]);

  wrap("MUCOccupant.getDisplayName", function (original) {
    const { jid, nick } = this.attributes;
    const name = jid && knownName(client, jid);
    if (!name) return original();

    const isChosen = nick && nick !== jid.split("@")[0] && !name.includes(nick);
    return isChosen ? `${name} (${nick})` : name;
  });

  // Converse.js suggests mentions only by nickname, and so omits the members who are absent.
  wrap("converse-muc-message-form.shouldAutoComplete", function (original) {
    // After a reload, a room takes keys before it can complete mentions.
    if (!this.auto_complete) return false;

    if (!this.auto_complete.hasNames)
      Object.assign(this.auto_complete, {
        hasNames: true,
        list: (/** @type {string} */ typed) => mentions(this.model, typed),
        filter: () => true,
      });
    return original();
  });

  api.listen.on("cluster:recorded", ({ chat, message, part, parsed }) => {
    if (part.kind !== "text") return;

    if (parsed.is_renamed) followRename(message.occupant, parsed.from_real_jid);
    else if (part.isArchived) setAddress(message.occupant, parsed.from_real_jid);
    else if (!chat.get("hidden")) identifyAuthor(client, message);
  });

  api.listen.on("rosterContactsFetched", () => {
    const redraw = (/** @type {Model} */ contact) => state.vcards?.get(contact.get("jid"))?.trigger("change");
    state.roster.on("change:nickname", redraw);
  });

  // Converse.js never asks again for a vCard that it has stored.
  api.listen.on("connected", async () => {
    await api.waitUntil("VCardsInitialized");
    await api.waitUntil("rosterContactsFetched");

    const { bare_jid, domain } = state.session.attributes;
    for (const jid of new Set([bare_jid, ...(state.vcards?.pluck("jid") ?? [])])) {
      if (!jid.endsWith(`@${domain}`) || state.roster?.get(jid)?.get("nickname") || !api.connection.connected()) continue;

      const { error, fullname, nickname } = await api.vcard.get(jid);
      if (!error) state.vcards?.get(jid)?.save({ fullname, nickname });
      await pause(500);
    }
  });
}
