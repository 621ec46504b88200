// Shows people by their display names. Converse.js shows nicknames in rooms, which stay user names because they must be unique.

import { pause, wrap } from "./page.js";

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
  const { api, exports, state } = client;

  // Converse.js would prefer the name in the vCard, which two people can share.
  wrap(exports, "getDefaultMUCNickname", () => state.session.get("bare_jid").split("@")[0]);

  wrap(exports.MUCOccupant.prototype, "getDisplayName", function (original) {
    const { jid, nick } = this.attributes;
    const name = jid && knownName(client, jid);
    if (!name) return original();

    const isChosen = nick && nick !== jid.split("@")[0] && !name.includes(nick);
    return isChosen ? `${name} (${nick})` : name;
  });

  // Converse.js suggests mentions only by nickname, and so omits the members who are absent.
  wrap(api.elements.registry["converse-muc-message-form"].prototype, "initMentionAutoComplete", function (original) {
    original();
    Object.assign(this.auto_complete, { list: (/** @type {string} */ typed) => mentions(this.model, typed), filter: () => true });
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
