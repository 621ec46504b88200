// The dialogs to create a room, to join one, and to invite people.

import { findPeople } from "./people.js";
import { createRoom, hasFeature, invite, listRooms, refusal } from "./room-service.js";
import { dialog, field, form, h } from "./ui.js";
import { condition } from "./xmpp.js";

/** @typedef {{jid: string, name: string}} Entry */

const ADDRESS = /^[^\s@/]+@[^\s@/]+\.[^\s@/]+$/;
const SHOWN = 50;
const TYPING_MS = 200;

/** @param {Client} client */
export function showCreate(client) {
  const create = async (/** @type {FormData} */ data) => {
    const name = String(data.get("name")).trim();
    if (!name) throw new Error("Enter a name.");

    const jid = await createRoom(client, name, data.get("access") === "private");
    await client.api.rooms.open(jid, { name }, true);
    shown.close();
  };

  const access = (/** @type {string} */ value) => h("input", { type: "radio", name: "access", value, checked: value === "private" });
  const fields = [
    field("Name", h("input", { type: "text", name: "name", required: true, maxlength: 80, autocomplete: "off" })),
    field("Private", access("private"), "Only people whom a member invites can join."),
    field("Open", access("open"), "Everybody can find, join and read it, including any outsiders whom this server admits."),
  ];
  const shown = dialog("Create a room", form("Create", create, fields));
}

/** @param {Client} client */
export function showJoin(client) {
  const { api, state } = client;
  const listed = listRooms(client);
  const find = async (/** @type {string} */ text) => {
    // A private room that the user has left is only among the bookmarks.
    /** @type {Entry[]} */
    const own = state.bookmarks?.map((/** @type {Model} */ it) => ({ jid: it.get("jid"), name: it.getDisplayName() })) ?? [];
    const rooms = new Map([...own, ...(await listed)].map((room) => [room.jid, room]));
    const fitting = [...rooms.values()].filter(({ jid, name }) =>
      `${name} ${jid.split("@")[0]}`.toLowerCase().includes(text.toLowerCase()),
    );
    return fitting.sort((one, other) => one.name.localeCompare(other.name));
  };

  const join = async (/** @type {Entry} */ { jid }) => {
    // Joining a mistyped address would create a room.
    const info = await api.disco.info(jid).catch((/** @type {unknown} */ error) => {
      throw condition(error) === "item-not-found" ? new Error("This room does not exist.") : refusal(error);
    });
    if (!hasFeature(info, converse.env.Strophe.NS.MUC)) throw new Error("This address is not a room.");

    await api.rooms.open(jid, {}, true);
    shown.close();
  };
  const shown = dialog("Join a room", picker(find, "Join", join));
}

/**
 * @param {Client} client
 * @param {Model} room
 */
export function showInvite(client, room) {
  const invited = new Set();
  const send = async (/** @type {Entry} */ { jid }) => {
    await invite(client, room, jid);
    invited.add(jid);
  };
  const status = (/** @type {Entry} */ { jid }) => {
    if (invited.has(jid)) return "Invited";
    return ["moderator", "participant", "visitor"].includes(room.occupants.findOccupant({ jid })?.get("role")) ? "In the room" : "";
  };

  const hint = h("p", { class: "hint" }, "New members can read earlier messages.");
  dialog(
    `Invite to ${room.getDisplayName()}`,
    hint,
    picker((text) => findPeople(client, text), "Invite", send, status),
  );
}

/**
 * A search field and its results. A whole address is always a result.
 * @param {(text: string) => Promise<Entry[]>} find
 * @param {string} verb for the button of each result
 * @param {(entry: Entry) => Promise<void>} act
 * @param {(entry: Entry) => string} status replaces the button, unless it is empty
 */
function picker(find, verb, act, status = () => "") {
  const input = h("input", { type: "search", autocomplete: "off" });
  const failure = h("p", { class: "error", role: "alert" });
  const summary = h("p", { class: "hint", role: "status" });
  const list = h("ul", { class: "list" });
  const fail = (/** @type {Error} */ error) => {
    failure.textContent = error.message;
    failure.scrollIntoView({ block: "nearest" });
    if (error instanceof TypeError) reportError(error);
  };

  /** @type {(entry: Entry) => HTMLElement} */
  const row = (entry) => {
    const button = h("button", { type: "button", "aria-label": `${verb} ${entry.name}` }, verb);
    const label = h("div", {}, h("strong", {}, entry.name), entry.name !== entry.jid && h("div", { class: "hint" }, entry.jid));
    const item = h("li", { class: "row" }, label, status(entry) ? h("span", { class: "hint" }, status(entry)) : button);
    button.addEventListener("click", async () => {
      failure.replaceChildren();
      button.disabled = true;
      await act(entry).catch(fail);
      item.replaceWith(row(entry));
      input.focus({ preventScroll: true });
    });
    return item;
  };

  const refresh = async () => {
    const text = input.value.trim();
    const found = (await find(text).catch(fail)) ?? [];
    if (text !== input.value.trim()) return;

    const jid = text.toLowerCase();
    if (ADDRESS.test(jid) && !found.some((entry) => entry.jid.startsWith(jid))) found.push({ jid, name: jid });
    list.replaceChildren(...found.slice(0, SHOWN).map(row));
    if (found.length === 0) summary.textContent = "Nothing found. You can also enter a whole address.";
    else summary.textContent = found.length < SHOWN ? "" : "Type a name to find others.";
  };

  let timer = 0;
  input.addEventListener("input", () => {
    failure.replaceChildren();
    clearTimeout(timer);
    timer = setTimeout(refresh, TYPING_MS);
  });
  refresh();
  return [field("Name or address", input), failure, list, summary];
}
