// Connects our dialogs for rooms to Converse.js, makes new rooms persistent, and accepts the invitations of colleagues.

import { wrap } from "./internals.js";
import { showCreate, showInvite, showJoin } from "./room-dialogs.js";
import { configure } from "./room-service.js";
import { ownServices } from "./xmpp.js";

export const options = { muc_nickname_from_jid: true };

/** @param {Client} client */
export function install(client) {
  const { api, exports } = client;
  wrap("MUCOccupants.create", createOccupant);

  // The dialogs of Converse.js need a public search service, and ask for addresses instead of names.
  wrap("api.modal.show", (original, name, properties, ...rest) => {
    if (name === "converse-add-muc-modal") return showCreate(client);
    if (name === "converse-muc-list-modal") return showJoin(client);
    if (name === "converse-muc-invite-modal") return showInvite(client, properties.muc);
    return original(name, properties, ...rest);
  });

  // Converse.js opens the room of a clicked link behind the visible chat.
  function openLink(/** @type {Model} */ event) {
    if (!event.target.matches?.("a[href^='xmpp:'][href*='?join']")) return;

    event.preventDefault();
    event.stopPropagation();
    api.rooms.open(event.target.href, {}, true);
  }
  document.addEventListener("click", openLink, { capture: true });

  // Converse.js leaves a room that a link has created temporary, so its history would end when all browsers are closed.
  wrap("MUC.sendConfiguration", function (original, fields) {
    return fields ? original(fields) : configure(client, this.get("jid")).catch(() => original());
  });

  // Converse.js also lists the authors of old messages, so that a renamed person appears twice.
  wrap("converse-muc-occupants.render", function (original) {
    const { occupants } = this.model;
    const all = occupants.models;
    occupants.models = participants(all);
    try {
      return original();
    } finally {
      occupants.models = all;
    }
  });

  // Converse.js lets only owners invite to a private room. The room knows who else may.
  wrap("MUC.invitesAllowed", () => true);

  api.listen.on("getHeadingButtons", (heading, buttons) => {
    if (!(heading.model instanceof exports.MUC)) return buttons;

    const handler = (/** @type {Event} */ event) => {
      event.preventDefault();
      showInvite(client, heading.model);
    };
    const text = "Invite people";
    return [
      { name: "invite", i18n_text: text, i18n_title: text, a_class: "invite-people", icon_class: "fa-user-plus", handler },
      ...buttons,
    ];
  });

  // For the text of an invitation, Converse.js would open a direct chat with the room, and could then not join it.
  api.listen.on("parseMessage", (message, parsed) => {
    const isFromRoom = parsed.from && invitationIn(message)?.getAttribute("jid") === parsed.from;
    return isFromRoom ? { ...parsed, body: undefined, message: undefined } : parsed;
  });

  // Converse.js also asks about invitations that have bounced, or that a search finds in the archive.
  wrap("exports.onDirectMUCInvitation", async (original, message) => {
    const isNew = invitationIn(message)?.parentElement === message && message.getAttribute("type") !== "error";
    if (isNew && !(await acceptFromColleague(client, message))) await original(message);
  });
}

/**
 * Those who are present, and each absent member once.
 * @param {Model[]} occupants
 */
function participants(occupants) {
  const isPresent = (/** @type {Model} */ it) => it.get("presence") !== "offline";
  const seen = new Set(occupants.filter(isPresent).map((it) => it.get("jid")));
  return occupants.filter((it) => {
    const person = it.get("jid") ?? it;
    return isPresent(it) || (it.isMember() && !seen.has(person) && seen.add(person));
  });
}

/** @param {Element} message which may forward another one */
function invitationIn(message) {
  return message.getElementsByTagNameNS("jabber:x:conference", "x").item(0);
}

/**
 * Joins in the background if one of the domain's own rooms names a colleague as the inviter.
 * @param {Client} client
 * @param {Element} message
 */
async function acceptFromColleague(client, message) {
  const { api, state } = client;
  const { Strophe } = converse.env;
  const jid = message.getAttribute("from") ?? "";
  const inviter = message.getElementsByTagNameNS(Strophe.NS.MUC_USER, "invite").item(0)?.getAttribute("from");
  if (!inviter || jid.includes("/") || Strophe.getDomainFromJid(inviter) !== state.session.get("domain")) return false;

  const services = await ownServices(client).catch(() => null);
  if (!services?.includes(Strophe.getDomainFromJid(jid))) return false;

  // Somebody who has left the room is asked.
  if ((await api.bookmarks.get(jid))?.get("autojoin") === false) return false;

  const room = await api.rooms.get(jid);
  if (!room) await api.rooms.create(jid, { password: message.querySelector("x > password")?.textContent });
  else if (room.session?.get("connection_status") === converse.ROOMSTATUS.DISCONNECTED) await room.rejoin();
  return true;
}

/**
 * Converse.js lists a member of a room again when the member joins, or is the author of an archived message. It also keeps the
 * resource of such an author, and then finds no name.
 * @this {Model}
 * @param {(...values: Model[]) => Model} create
 * @param {Model} attributes
 * @param {Model} options
 */
function createOccupant(create, attributes, options) {
  if (!attributes.jid || !attributes.occupant_id) return create(attributes, options);

  const jid = attributes.jid.split("/")[0];
  const listed = this.find((/** @type {Model} */ other) => other.get("jid") === jid && !other.get("occupant_id"));
  const occupant = create({ affiliation: listed?.get("affiliation"), ...attributes, jid }, options);
  listed?.destroy();
  return occupant;
}
