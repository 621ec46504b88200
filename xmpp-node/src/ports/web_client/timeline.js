// The messages of a chat. Each keeps the stanzas that the server has confirmed for it, and is drawn from them by versions.js.

import { archiveOf } from "./markers.js";
import { appearance, byTime, changes, isSame, merge, originalOf, pick, REMOVAL, REPLY, TEXT } from "./versions.js";

/** @typedef {import("./versions.js").Part} Part */
/** @typedef {{part: Part, heading: Model}} Orphan a change of a message that is not loaded */

const HEADING = [
  "type",
  "from",
  "to",
  "from_muc",
  "from_real_jid",
  "occupant_id",
  "nick",
  "sender",
  "subject",
  "is_markable",
  "is_unstyled",
];
const MOST_ORPHANS = 2000;

/**
 * @param {Model} parsed the attributes of a stanza
 * @returns {Part["kind"] | undefined}
 */
export function kindOf(parsed) {
  if (parsed.moderated && parsed.from === parsed.from_muc) return "moderation";
  if (parsed.type === "groupchat" && !parsed.nick) return undefined;
  if (parsed.is_tombstone) return "tombstone";
  if (parsed.retracted_id || parsed.moderated) return "retraction";
  if (parsed.reaction_to_id) return "reaction";
  if (parsed.is_only_key || !(parsed.body || parsed.plaintext || parsed.oob_url || parsed.has_secret_text)) return undefined;
  return parsed.replace_id ? "correction" : "text";
}

/**
 * Adds a stanza to a chat, however often and late it comes.
 * @param {Client} client
 * @param {Model} chat
 * @param {Model} parsed with the time and the rank of its place
 */
export async function record(client, chat, parsed) {
  await chat.messages.fetched;
  chat.messages.comparator = (/** @type {Model} */ one, /** @type {Model} */ other) => byTime(one.attributes, other.attributes);

  const part = partOf(client, chat, parsed);
  const message = place(client, chat, { part, heading: pick(parsed, HEADING) });
  if (parsed.failure && part.kind === "text") message?.save({ error: parsed.failure });
  client.api.trigger("cluster:recorded", { chat, message, part, parsed });
  return message;
}

/**
 * Shows the corrections whose original will not come, because it has expired or the chat has no archive.
 * @param {Client} client
 * @param {Model} chat
 */
export function showOrphans(client, chat) {
  for (const orphan of orphansOf(chat).toSorted((one, other) => byTime(one.part, other.part))) {
    const { part, heading } = orphan;
    if (part.kind !== "correction" || !orphansOf(chat).includes(orphan)) continue;

    const { author, target: id, time, rank, content } = part;
    place(client, chat, { heading, part: { kind: "text", author, id, time, rank, content, isGuessed: true } });
  }
}

/**
 * @param {Client} client
 * @param {Model} chat
 * @param {Model} parsed
 * @returns {Part}
 */
function partOf(client, chat, parsed) {
  // An encrypted reaction can be read only once. Its later copies are empty, but bring its time.
  const kind = kindOf(parsed) ?? "reaction";
  const text = pick(parsed, [...TEXT, ...REPLY]);
  const contents = {
    text,
    correction: text,
    reaction: { emojis: Object.values(parsed.reactions ?? {})[0] },
    retraction: { retraction_id: parsed.msgid },
    moderation: { ...pick(parsed, REMOVAL), retraction_id: parsed.msgid },
    tombstone: pick(parsed, REMOVAL),
  };

  return {
    kind,
    author: parsed.type === "groupchat" ? parsed.occupant_id || parsed.from : (parsed.from ?? "").split("/")[0],
    id: parsed.msgid ?? undefined,
    originId: parsed.origin_id,
    archiveId: parsed[`stanza_id ${archiveOf(client, chat)}`],
    target: parsed.moderated_id ?? parsed.retracted_id ?? parsed.reaction_to_id ?? parsed.replace_id,
    time: parsed.time,
    rank: parsed.rank ?? 0,
    isArchived: parsed.is_archived,
    isUnreadable: parsed.is_encrypted && !parsed.plaintext && !parsed.reaction_to_id,
    content: contents[kind],
  };
}

/**
 * @param {Client} client
 * @param {Model} message
 * @returns {Part[]}
 */
export function partsOf(client, message) {
  const { attributes } = message;
  const isHidden = attributes.dangling_reaction || attributes.dangling_retraction || attributes.dangling_moderation;
  if (!["chat", "normal", "groupchat"].includes(attributes.type) || attributes.file || isHidden) return [];

  message.parts ??= attributes.parts ? JSON.parse(attributes.parts) : guessParts(client, message);
  return message.parts;
}

/**
 * An earlier release has stored only the outcome. It may be wrong, but it may also be the only readable copy.
 * @param {Client} client
 * @param {Model} message
 * @returns {Part[]}
 */
function guessParts(client, message) {
  const { attributes } = message;
  const text = { ...attributes, replace_id: undefined, moderated: undefined, is_tombstone: message.isRetracted() };
  if (text.sender === "me") text.occupant_id ??= message.chatbox.get("occupant_id");
  const part = { ...partOf(client, message.chatbox, text), isArchived: false, isGuessed: true };

  /** @type {Part[]} */
  const reactions = Object.entries(attributes.reactions ?? {}).map(([author, emojis]) => {
    return { kind: "reaction", author, time: "", rank: 0, content: { emojis } };
  });
  if (!attributes.edited) return [...reactions, part];

  const original = { ...part, id: attributes.replace_id ?? part.id, originId: undefined, archiveId: undefined };
  return [...reactions, original, { ...part, kind: "correction", id: undefined, archiveId: undefined }];
}

/**
 * @param {Client} client
 * @param {Model} chat
 * @param {Orphan} arrival
 * @returns {Model | undefined} the message to which it belongs
 */
function place(client, chat, { part, heading }) {
  const find = (/** @type {(part: Part) => boolean} */ test) =>
    chat.messages.models.findLast((/** @type {Model} */ it) => partsOf(client, it).some(test));

  // The archive's id comes first. An author could choose the same one, to divert reactions or a moderator's retraction.
  const known =
    find((it) => isSame(it, part)) ?? find((it) => it.archiveId === part.target && changes(part, it)) ?? find((it) => changes(part, it));

  if (!known && part.kind !== "text" && part.kind !== "tombstone") {
    const copy = orphansOf(chat).find((it) => isSame(it.part, part));
    const orphan = { heading, part: merge(copy ? [copy.part] : [], part)[0] };
    if (orphan.part.target) keepOrphans(chat, [...orphansOf(chat).filter((it) => it !== copy), orphan]);
    return undefined;
  }

  let parts = adoptOrphans(chat, merge(known ? partsOf(client, known) : [], part));

  // The original and each correction leave a tombstone. Only the id of the retraction connects them.
  const { retraction_id } = appearance(parts);
  const twins = retraction_id ? chat.messages.where({ retraction_id, sender: known?.get("sender") ?? heading.sender }) : [];
  for (const twin of twins) {
    const isSameAuthor = twin.get("from") === heading.from || originalOf(partsOf(client, twin)).author === originalOf(parts).author;
    if (twin === known || !isSameAuthor) continue;

    parts = partsOf(client, twin).reduce(merge, parts);
    twin.destroy();
  }

  return draw(client, chat, known, heading, parts);
}

/**
 * @param {Client} client
 * @param {Model} chat
 * @param {Model | undefined} known
 * @param {Model} heading
 * @param {Part[]} parts
 */
function draw(client, chat, known, heading, parts) {
  const { id, originId, archiveId, author } = originalOf(parts);

  // Converse.js merges the next write into these objects, which would change the parts.
  const shown = structuredClone(appearance(parts));
  const isOwn = (known?.attributes ?? heading).sender === "me";
  const attributes = {
    ...shown,
    msgid: id ?? archiveId,
    origin_id: originId,
    [`stanza_id ${archiveOf(client, chat)}`]: archiveId,
    editable: isOwn && !shown.retracted && !shown.oob_url && !(shown.is_encrypted && !shown.plaintext),
    // As text, because Converse.js merges the arrays of two writes that follow each other closely.
    parts: JSON.stringify(parts),
  };

  // All tabs must choose the same key in the store.
  const keys = [originId, archiveId, converse.env.u.getUniqueId()].flatMap((it) => (it ? `${author} ${it}` : []));
  const key = keys.find((it) => !chat.messages.get(it));
  if (!known) chat.messages.create({ ...heading, ...attributes, id: key });
  else {
    known.parts = parts;
    known.save(attributes);
    chat.messages.sort();
  }

  // A reply does not notice that the message which it quotes has changed.
  for (const quote of /** @type {Model} */ (document.querySelectorAll("converse-reply-context"))) quote.requestUpdate();

  // Reactions stop following their message once it has moved to its place in the archive.
  for (const reactions of /** @type {Model} */ (document.querySelectorAll("converse-reactions"))) {
    if (reactions.model === known) reactions.requestUpdate("model", null);
  }
  return known ?? chat.messages.get(key);
}

/**
 * @param {Model} chat
 * @param {Part[]} parts
 * @returns {Part[]} with the changes that have arrived before them, and the changes of those
 */
function adoptOrphans(chat, parts) {
  const own = orphansOf(chat).filter(({ part }) => parts.some((it) => changes(part, it)));
  if (own.length === 0) return parts;

  const others = orphansOf(chat).filter((it) => !own.includes(it));
  keepOrphans(chat, others);
  return adoptOrphans(chat, own.map(({ part }) => part).reduce(merge, parts));
}

/**
 * @param {Model} chat
 * @returns {Orphan[]}
 */
function orphansOf(chat) {
  chat.orphans ??= JSON.parse(chat.get("orphans") ?? "[]");
  return chat.orphans;
}

/**
 * @param {Model} chat
 * @param {Orphan[]} orphans
 */
function keepOrphans(chat, orphans) {
  chat.orphans = orphans.slice(-MOST_ORPHANS);

  // The archive brings the others again.
  const decrypted = JSON.stringify(orphansOf(chat).filter(({ part }) => part.isUnreadable === false));
  if (decrypted !== (chat.get("orphans") ?? "[]")) chat.save({ orphans: decrypted });
}
