// Leaves a text plain if its styles, links or emojis would block the page. Converse.js needs quadratic time for each of them.

import { wrap } from "./internals.js";

const MOST_MENTIONS = 200;
const MOST_LINKS_AND_EMOJIS = 1000;
const LINK_OR_EMOJI = /\p{Extended_Pictographic}|\p{Regional_Indicator}|\u20e3|:[\w+-]+:|:\/\/|www\.|xmpp:|mailto:|geo:/giu;

/** @param {Client} client */
export function install({ api }) {
  wrap("env.u.emojis.convertASCII2Emoji", (_, text) => text);

  api.listen.on("beforeMessageBodyTransformed", (/** @type {Model} */ texture) => {
    const text = texture.toString();
    const isTooRich = hasCostlyLinks(text);
    texture.mentions = texture.mentions.slice(0, MOST_MENTIONS);

    // Converse.js would show the ":ab:" of a hardware address as an emoji.
    texture.addEmojis = () => {};

    if (isTooRich || hasCostlyStyles(text, texture.mentions)) texture.render_styling = false;
    if (isTooRich) texture.addAnnotations = () => {};
  });
}

/** @param {string} text */
export function hasCostlyLinks(text) {
  return count(text, LINK_OR_EMOJI) > MOST_LINKS_AND_EMOJIS || sum(text.split(/\s/).map((word) => word.length ** 2)) > 1e8;
}

/**
 * Each limit stands for a few tenths of a second.
 * @param {string} text
 * @param {{end: number}[]} mentions with the positions that their sender has chosen
 */
function hasCostlyStyles(text, mentions) {
  const marks = (/** @type {string} */ part) => count(part, /[*_~`>]/g);
  const inLines = sum(text.split("\n").map((line) => marks(line) * line.length));
  const inMentions = sum(mentions.map(({ end }) => Math.abs(end) || 0)) * Math.max(text.length, 100);
  return inLines > 3e5 || marks(text) * text.length > 3e7 || inMentions > 1e8;
}

/**
 * @param {string} text
 * @param {RegExp} pattern
 */
function count(text, pattern) {
  return text.match(pattern)?.length ?? 0;
}

/** @param {number[]} numbers */
function sum(numbers) {
  return numbers.reduce((total, it) => total + it, 0);
}
