// Uploads files (XEP-0363), and encrypts and decrypts them (XEP-0454).

import { formatSize, t } from "../locales";
import { fieldValue } from "../protocol/forms";
import { NS } from "../protocol/ns";
import { type Slot, uploadSlot } from "../protocol/services";
import { cleaned } from "../protocol/xml";
import { type Bytes, fromHex, hex, randomBytes } from "./encoding";
import { Problem } from "./problems";
import type { Session } from "./session";
import { settings } from "./settings";
import { pause, unlessAborted } from "./waiting";

export interface Shared {
  readonly name: string;
  readonly url: string;
  /** The initialization vector and the key of an encrypted file. */
  readonly secret?: Bytes;
  /** Only media that cannot contain scripts have one. */
  readonly type?: string;
}

const KEY_BYTES = 32;
const IV_BYTES = 12;
/** Before each attempt to upload, in milliseconds. */
const RETRY_DELAYS = [0, 1000, 4000];
/** How long an upload may make no progress, in milliseconds. */
const STALL = 60_000;
const OPAQUE = "application/octet-stream";
const MEDIA = new Map([
  ["avif", "image/avif"],
  ["gif", "image/gif"],
  ["jpeg", "image/jpeg"],
  ["jpg", "image/jpeg"],
  ["png", "image/png"],
  ["webp", "image/webp"],
  ["m4a", "audio/mp4"],
  ["mp3", "audio/mpeg"],
  ["ogg", "audio/ogg"],
  ["opus", "audio/ogg"],
  ["wav", "audio/wav"],
  ["mp4", "video/mp4"],
  ["webm", "video/webm"],
]);

/** The file behind a link, if this cluster has it. The page loads nothing from other hosts. */
export function sharedAt(link: string): Shared | undefined {
  const [, rest, encoded = "", secret] = /^(?:https|aesgcm)(:\/\/[^\s?#]+\/upload\/[\w-]+\/([^\s/?#]+))(?:#(\w+))?$/.exec(link) ?? [];
  if (!rest) return undefined;

  try {
    const url = `https${rest}`;
    if (!settings.fileOrigins.includes(new URL(url).origin)) return undefined;

    // Characters that change the direction of writing could disguise the extension.
    const name = decodeURIComponent(encoded).replace(/\p{Bidi_Control}/gu, "");
    const type = MEDIA.get(name.split(".").at(-1)?.toLowerCase() ?? "");
    return { name, url, type, secret: secret && link.startsWith("aesgcm") ? fromHex(secret) : undefined };
  } catch {
    return undefined;
  }
}

export async function isGone({ url }: Shared): Promise<boolean> {
  const answer = await fetch(url, { method: "HEAD", cache: "no-store" }).catch(() => undefined);
  return answer?.status === 404;
}

/** A blob has the origin of this page, so its type must not come from the sender. */
export async function decrypted({ url, type = OPAQUE }: Shared, secret: Bytes): Promise<Blob> {
  try {
    const data = await (await fetch(url)).arrayBuffer();
    const key = await crypto.subtle.importKey("raw", secret.slice(-KEY_BYTES), "AES-GCM", false, ["decrypt"]);
    return new Blob([await crypto.subtle.decrypt({ name: "AES-GCM", iv: secret.slice(0, -KEY_BYTES) }, key, data)], { type });
  } catch {
    throw new Problem(t("This file cannot be opened."));
  }
}

/** Returns the link to the file. */
export async function upload(session: Session, file: File, encrypts: boolean, report: (share: number) => void, signal: AbortSignal) {
  const service = await unlessAborted(session.services.with(NS.upload), signal);
  if (!service) throw new Problem(t("This server does not store files."));

  if (file.size === 0) throw new Problem(t("This file is empty."));
  const limit = Number(fieldValue(service.fields, "max-file-size") ?? Infinity);
  if (file.size > limit) throw new Problem(t("This file is larger than {size}.", { size: formatSize(limit) }));

  const secret = encrypts ? randomBytes(IV_BYTES + KEY_BYTES) : undefined;
  const body = secret ? await encrypted(file, secret) : file;
  const type = body.type || OPAQUE;

  // The node that takes the file can fail while that of the session works.
  for (const delay of RETRY_DELAYS) {
    await unlessAborted(pause(delay), signal);
    const slot = await unlessAborted(session.link.ask(uploadSlot(service.jid, cleaned(file.name), body.size, type)), signal);
    if (await put(slot, body, type, report, signal)) return secret ? `${slot.get.replace(/^https/, "aesgcm")}#${hex(secret)}` : slot.get;
  }

  // If the network has failed, this waits until the link notices it, and the outbox tries again.
  await unlessAborted(session.link.fence(), signal);
  throw new Problem(t("The upload has failed."));
}

async function encrypted(file: File, secret: Bytes): Promise<Blob> {
  const key = await crypto.subtle.importKey("raw", secret.slice(IV_BYTES), "AES-GCM", false, ["encrypt"]);
  return new Blob([await crypto.subtle.encrypt({ name: "AES-GCM", iv: secret.slice(0, IV_BYTES) }, key, await file.arrayBuffer())]);
}

/** Unlike `fetch`, this kind of request tells its progress. */
function put(slot: Slot, body: Blob, type: string, report: (share: number) => void, signal: AbortSignal): Promise<boolean> {
  const request = new XMLHttpRequest();
  request.open("PUT", slot.put);
  for (const [name, value] of [["Content-Type", type], ...slot.headers]) request.setRequestHeader(name, value);
  signal.addEventListener("abort", () => request.abort());

  // The later messages of the chat wait for this request.
  let stall = setTimeout(() => request.abort(), STALL);
  request.upload.onprogress = ({ loaded }) => {
    clearTimeout(stall);
    stall = setTimeout(() => request.abort(), STALL);
    report(loaded / (body.size || 1));
  };

  return new Promise((resolve) => {
    request.onloadend = () => {
      clearTimeout(stall);
      resolve(request.status >= 200 && request.status < 300);
    };
    request.send(body);
  });
}
