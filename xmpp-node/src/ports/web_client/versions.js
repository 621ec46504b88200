// Computes what a message shows from the stanzas that concern it. The result does not depend on their order of arrival.

/**
 * One stanza. A tombstone is what the archive keeps of a retracted text or correction.
 * @typedef {object} Part
 * @property {"text" | "correction" | "reaction" | "retraction" | "moderation" | "tombstone"} kind
 * @property {string} author
 * @property {string} [id] as chosen by its author
 * @property {string} [originId]
 * @property {string} [archiveId]
 * @property {string} [target] the id of the message that it changes
 * @property {string} time
 * @property {number} rank orders the parts that have the same time
 * @property {boolean} [isArchived] whether time and rank come from the archive, and are no estimate
 * @property {boolean} [isUnreadable] encrypted for other devices, or decrypted before
 * @property {boolean} [isGuessed] reconstructed from something other than its stanza
 * @property {Model} content attributes of Converse.js
 */

const UNREADABLE = "This message is encrypted, and cannot be read in this browser.";

/** The attributes that a correction replaces. */
export const TEXT = ["body", "plaintext", "is_encrypted", "references", "fallback", "media_urls", "oob_url", "is_spoiler", "spoiler_hint"];
export const REPLY = ["reply_to_id", "reply_to"];
export const REMOVAL = ["retraction_id", "moderated_by", "moderation_reason"];

/**
 * @param {{time: string, rank?: number}} one
 * @param {{time: string, rank?: number}} other
 */
export function byTime(one, other) {
  if (one.time !== other.time) return one.time < other.time ? -1 : 1;
  return (one.rank ?? 0) - (other.rank ?? 0);
}

/** @param {Part} part */
export function isRemoval({ kind }) {
  return kind === "retraction" || kind === "moderation" || kind === "tombstone";
}

/**
 * Whether two parts are copies of one stanza.
 * @param {Part} one
 * @param {Part} other
 */
export function isSame(one, other) {
  if (one.archiveId && one.archiveId === other.archiveId) return true;
  if (one.author !== other.author) return false;

  // An author can use an id again, and some clients count theirs from the start in each session.
  const [text, otherText] = [one, other].map((it) => !it.isUnreadable && (it.content.plaintext ?? it.content.body));
  const isOtherRow = one.archiveId && other.archiveId;
  const isOtherText = text && otherText && text !== otherText;
  if (one.originId && other.originId) return one.originId === other.originId && !(isOtherRow && isOtherText);
  return !!one.id && one.id === other.id && !isOtherRow && !!(one.isGuessed || !isOtherText);
}

/**
 * Whether `change` names `version`, and may change it.
 * @param {Part} change
 * @param {Part} version
 */
export function changes(change, version) {
  const isVersion = ["text", "correction", "tombstone"].includes(version.kind);
  const isNamed = !!change.target && [version.id, version.originId, version.archiveId].includes(change.target);
  const isAllowed = change.kind === "reaction" || change.kind === "moderation" || change.author === version.author;
  const isLater = change.isArchived && version.isArchived && version.time > change.time && !version.originId;
  return isVersion && isNamed && isAllowed && !isLater;
}

/**
 * Adds a part, or completes its earlier copy.
 * @param {Part[]} parts
 * @param {Part} part
 * @returns {Part[]} oldest first
 */
export function merge(parts, part) {
  const copy = parts.find((it) => isSame(it, part));
  const all = [...parts.filter((it) => it !== copy), copy ? complete(copy, part) : part].sort(byTime);

  // The browser must not keep a retracted text.
  return all.some(isRemoval) ? all.map((it) => (isRemoval(it) ? it : { ...it, content: {} })) : all;
}

/**
 * @param {Part} known
 * @param {Part} copy
 * @returns {Part}
 */
function complete(known, copy) {
  const hasBetterContent = copy.kind === "tombstone" || (!copy.isUnreadable && (known.isUnreadable || known.isGuessed));
  const isLaterRow = known.isArchived && known.archiveId !== copy.archiveId && known.time < copy.time;
  const { time, rank, isArchived, archiveId } = copy.isArchived && !isLaterRow ? copy : known;

  // The tombstone that a moderator leaves has no ids of the author.
  const ids = { id: known.id ?? copy.id, originId: known.originId ?? copy.originId, archiveId: archiveId ?? copy.archiveId };
  return { ...(hasBetterContent ? copy : known), ...ids, author: known.author, time, rank, isArchived };
}

/**
 * The part that gives a message its place.
 * @param {Part[]} parts
 */
export function originalOf(parts) {
  return parts.find(({ kind }) => kind === "text" || kind === "tombstone") ?? parts[0];
}

/**
 * The attributes by which Converse.js draws a message.
 * @param {Part[]} parts oldest first
 * @returns {Model}
 */
export function appearance(parts) {
  const original = originalOf(parts);
  const blank = Object.fromEntries([...TEXT, ...REPLY, "message", "edited"].map((name) => [name, null]));
  const base = { ...blank, time: original.time, rank: original.rank, references: [], reactions: {}, older_versions: {} };

  const removals = parts.filter(isRemoval);
  if (removals.length > 0) return Object.assign(base, ...removals.map((it) => it.content), { retracted: removals[0].time, body: "" });

  const versions = [original, ...parts.filter(({ kind }) => kind === "correction")];
  const newest = versions[versions.length - 1];
  const textOf = (/** @type {Part} */ it) => (it.isUnreadable ? UNREADABLE : (it.content.plaintext ?? it.content.body));
  const reactions = parts.filter(({ kind }) => kind === "reaction").map(({ author, content }) => [author, content.emojis]);
  return {
    ...base,
    ...pick(original.content, REPLY),
    ...newest.content,
    body: textOf(newest),
    // Converse.js shows this in place of the message's time.
    edited: newest === original ? null : original.time,
    older_versions: Object.fromEntries(versions.slice(0, -1).map((it) => [it.time, textOf(it)])),
    reactions: Object.fromEntries(reactions),
  };
}

/**
 * @param {Model} attributes
 * @param {string[]} names
 */
export function pick(attributes, names) {
  return Object.fromEntries(names.filter((name) => attributes[name]).map((name) => [name, attributes[name]]));
}
