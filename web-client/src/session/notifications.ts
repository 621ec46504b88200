// Tells the user of direct messages and mentions, by a notification and a sound.

import { t } from "../locales";
import type { Part } from "../model/part";
import type { Conversation } from "./conversation";
import { pathOf } from "./paths";
import type { Session } from "./session";

const MAX_TEXT_LENGTH = 300;
/** The least time between two sounds, in milliseconds. At a login, hundreds of messages can arrive at once. */
const CHIME_PAUSE = 2000;

let chimedAt = -Infinity;

/** The newest notification of each conversation. */
const shown = new WeakMap<Conversation, { notification: Notification; part: Part }>();

/** Tells other tabs that the user is reading a conversation. Unlike a note, a lock ends with its tab. Returns the way to end it. */
export function shareFocus(session: Session, conversation: Conversation): () => void {
  let release = () => {};
  const held = new Promise<void>((done) => {
    release = done;
  });
  void navigator.locks.request(focusLock(session, conversation), { mode: "shared" }, () => held);
  shown.get(conversation)?.notification.close();
  return release;
}

export async function notify(session: Session, conversation: Conversation, part: Part): Promise<void> {
  const { held } = await navigator.locks.query();
  const isRead = held?.some(({ name }) => name === focusLock(session, conversation));
  if (isRead || session.status.availability === "busy") return;

  chime();
  if (window.Notification?.permission !== "granted") return;

  const author = conversation.nameOf(part);
  const title = conversation.room ? t("{name} in {room}", { name: author, room: conversation.name.peek() }) : author;
  const isPlain = part.content.kind === "text" && part.content.spoiler === undefined && !part.content.file;
  const body = isPlain ? part.content.body.slice(0, MAX_TEXT_LENGTH) : t("New message");
  try {
    // With the tag, several tabs show one notification.
    const notification = new Notification(title, { body, tag: conversation.address.jid });
    shown.set(conversation, { notification, part });
    notification.onclick = () => {
      window.focus();
      location.hash = pathOf(conversation.address);
    };
  } catch (error) {
    // Android allows notifications only from a service worker.
    console.warn(error);
  }
}

export function withdrawNotification(conversation: Conversation, id: string): void {
  const { notification, part } = shown.get(conversation) ?? {};
  if ([part?.id, part?.originId, part?.archiveId].includes(id)) notification?.close();
}

function focusLock({ link }: Session, { address }: Conversation): string {
  return `focus ${link.account} ${address.jid}`;
}

function chime(): void {
  // Browsers refuse sound until the user has clicked in the page.
  if (!navigator.userActivation.hasBeenActive || performance.now() < chimedAt + CHIME_PAUSE) return;
  chimedAt = performance.now();

  const audio = new AudioContext();
  const tone = new OscillatorNode(audio, { frequency: 880 });
  const volume = new GainNode(audio, { gain: 0.1 });
  volume.gain.exponentialRampToValueAtTime(0.001, 0.4);
  tone.connect(volume).connect(audio.destination);
  tone.onended = () => audio.close();
  tone.start();
  tone.stop(0.4);
}
