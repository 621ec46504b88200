// Shared files: shows their names, says when they are gone, and keeps them from running as scripts.

import { wrap } from "./internals.js";
import { settings } from "./page.js";

const hosts = settings.fileOrigins.map((origin) => new URL(origin).hostname);

export const options = {
  embed_3rd_party_media_players: false,
  allowed_audio_domains: hosts,
  allowed_image_domains: hosts,
  allowed_video_domains: hosts,
};

export function install() {
  const { html, u } = converse.env;
  restrictBlobTypes();

  wrap("converse-chat-message-body.render", function (original) {
    const file = uploaded(this.text ?? "");
    if (!file) return original();

    if (isGone(file.url, () => this.requestUpdate())) {
      return html`<em class="own">The file “${file.name}” has expired or was removed.</em>`;
    }
    const isEmbedded = file.url !== this.text || u.isImageURL(file.url) || u.isAudioURL(file.url) || u.isVideoURL(file.url);
    return isEmbedded ? original() : html`<a class="own file" href=${file.url} target="_blank" rel="noopener">${file.name}</a>`;
  });
}

/**
 * The file of this cluster, if a message consists of its link.
 * @param {string} text
 */
function uploaded(text) {
  const [, rest, name] = /^(?:https|aesgcm)(:\/\/[^\s?#]+\/upload\/[\w-]+\/([^\s/?#]+))(?:#\w+)?$/.exec(text) ?? [];
  if (!rest) return null;

  try {
    const url = `https${rest}`;
    // Characters that change the direction of writing could disguise the extension.
    const shown = decodeURIComponent(name).replace(/\p{Bidi_Control}/gu, "");
    return settings.fileOrigins.includes(new URL(url).origin) ? { url, name: shown } : null;
  } catch {
    return null;
  }
}

/** @type {Map<string, {isGone: boolean, answer: Promise<unknown>}>} */
const checks = new Map();

/**
 * Whether a file is known to be gone. Asks the server once, and calls `redraw` if that changes the result.
 * @param {string} url
 * @param {() => void} redraw
 */
function isGone(url, redraw) {
  const check = checks.get(url) ?? {
    isGone: false,
    answer: fetch(url, { method: "HEAD", cache: "no-store" }).then(
      ({ status }) => status,
      () => checks.delete(url),
    ),
  };
  checks.set(url, check);
  if (check.isGone) return true;

  check.answer.then((status) => {
    check.isGone = status === 404;
    if (check.isGone) redraw();
  });
  return false;
}

// Converse.js opens a decrypted file by a blob: URL, which has the origin of this page, and a type
// that the sender chooses. So only media that cannot contain scripts keep their type.
function restrictBlobTypes() {
  wrap("window.URL.createObjectURL", (create, blob) => {
    const isMedia = /^(image|audio|video)\/[a-z0-9-]+$/.test(blob.type);
    return create(isMedia ? blob : new Blob([blob], { type: "application/octet-stream" }));
  });
}
