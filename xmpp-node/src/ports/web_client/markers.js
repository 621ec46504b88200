// Shares with the user's other devices how far each chat is read (XEP-0490), which Converse.js lacks.

import { hasWord } from "./attention.js";
import { condition, dataForm, queryArchive } from "./xmpp.js";

const NODE = "urn:xmpp:mds:displayed:0";
const PUBSUB = "http://jabber.org/protocol/pubsub";
const OPTIONS = {
  "pubsub#persist_items": true,
  "pubsub#max_items": "max",
  "pubsub#send_last_published_item": "never",
  "pubsub#access_model": "whitelist",
};

/**
 * @param {Client} client
 * @param {Model} chat
 * @returns {string} the address of the archive whose ids name the messages of a chat
 */
export function archiveOf({ state }, chat) {
  return chat.get("type") === "chatroom" ? chat.get("jid") : state.session.get("bare_jid");
}

/**
 * @param {Client} client
 * @param {Model} chat
 * @param {string} id of the last message that is read
 */
export async function publishMarker(client, chat, id) {
  const request = converse.env.$iq({ type: "set" }).c("pubsub", { xmlns: PUBSUB });
  request.c("publish", { node: NODE }).c("item", { id: chat.get("jid") });
  request.c("displayed", { xmlns: NODE }).c("stanza-id", { xmlns: "urn:xmpp:sid:0", by: archiveOf(client, chat), id });
  request.up().up().up().up();
  request.c("publish-options").cnode(dataForm(`${PUBSUB}#publish-options`, OPTIONS));
  await client.api.sendIQ(request);
}

/**
 * Counts the newest messages in a room's archive that follow both the marker and the user's own last message.
 * @param {Client} client
 * @param {Model} room
 */
export async function countUnread(client, room) {
  const { jid, nick } = room.attributes;
  const { messages } = await queryArchive(client, { to: jid, max: 100, before: "" });
  const said = messages.filter(({ stanza }) => stanza.querySelector("body") && !stanza.querySelector("replace, retract, reactions"));
  if (said.length === 0) return;

  const request = converse.env.$iq({ type: "get" }).c("pubsub", { xmlns: PUBSUB }).c("items", { node: NODE }).c("item", { id: jid });
  const answer = await client.api.sendIQ(request).catch((/** @type {unknown} */ error) => {
    if (condition(error) !== "item-not-found") throw error;
  });
  const marker = answer?.querySelector("stanza-id")?.id;

  const read = messages.findLastIndex(
    (it) => it.id === marker || (said.includes(it) && it.stanza.getAttribute("from") === `${jid}/${nick}`),
  );
  const unread = messages.slice(read + 1).filter((it) => said.includes(it));
  const mentions = unread.filter(({ stanza }) => hasWord(stanza.querySelector("body")?.textContent ?? "", nick));
  return { jid, isRoom: true, unread: unread.length, mentions: mentions.length, last: said[said.length - 1].id };
}

/**
 * @param {Client} client
 * @param {(jid: string, id: string) => void} handle is called for each new marker, also for those of this page
 */
export function followMarkers({ api, state }, handle) {
  const handler = (/** @type {Element} */ push) => {
    for (const item of push.querySelectorAll(`:scope > event > items[node="${NODE}"] > item`)) {
      handle(item.id, item.querySelector("stanza-id")?.id ?? "");
    }
    return true;
  };

  api.listen.on("addClientFeatures", () => api.disco.own.features.add(`${NODE}+notify`));
  for (const event of ["connected", "reconnected"]) {
    api.listen.on(event, () => api.connection.get().addHandler(handler, NODE, "message", null, null, state.session.get("bare_jid")));
  }
}
