// Writes the stanzas for the user's actions. A text is sent as it was typed, and a reply carries no copy of its original.

import type { Action, Address, Mention } from "../model/part";
import { resourceOf } from "./jid";
import { NS } from "./ns";
import { type Child, type Xml, xml } from "./xml";

const STORE = xml("store", { xmlns: NS.hints });

export function stanzaFor(chat: Address, id: string, action: Action): Xml {
  switch (action.kind) {
    case "text":
      return message(chat, id, payloadFor(action), referencesOf(action), besideText(chat));
    case "reaction":
      return message(chat, id, payloadFor(action), STORE);
    case "retraction": {
      const fallback = [xml("body", {}, "/me retracted a message"), xml("fallback", { xmlns: NS.fallback, for: NS.retract })];
      return message(chat, id, xml("retract", { xmlns: NS.retract, id: action.target }), fallback, STORE);
    }
    case "moderation": {
      const content = [xml("retract", { xmlns: NS.retract }), action.reason && xml("reason", {}, action.reason)];
      return xml("iq", { type: "set", to: chat.jid, id }, xml("moderate", { xmlns: NS.moderate, id: action.target }, content));
    }
  }
}

/** `sealed` are the elements of OMEMO, which contain the payload. Only references to messages stay readable for the server. */
export function encryptedStanzaFor(chat: Address, id: string, action: Action, sealed: readonly Xml[]): Xml {
  const hint = xml("encryption", { xmlns: NS.encryption, namespace: sealed.at(-1)?.attrs.xmlns });
  const fallback = action.kind === "text" && [xml("body", {}, "This message is encrypted with OMEMO."), besideText(chat)];
  return message(chat, id, sealed, hint, fallback, referencesOf(action), STORE);
}

/** Ends the notice of typing, and asks a person's apps to tell how far the text has come. */
function besideText({ kind }: Address): Child {
  const requests = [xml("request", { xmlns: NS.receipts }), xml("markable", { xmlns: NS.markers })];
  return [xml("active", { xmlns: NS.chatStates }), kind === "direct" && requests];
}

/** An OMEMO message without a payload. The archive keeps it for a device that is offline. */
export function emptyStanzaFor(jid: string, encrypted: Xml): Xml {
  return message({ kind: "direct", jid }, crypto.randomUUID(), encrypted, STORE);
}

/** What encryption must hide. */
export function payloadFor(action: Action): Child {
  if (action.kind === "reaction") {
    const emojis = action.emojis.map((it) => xml("reaction", {}, it));
    return xml("reactions", { xmlns: NS.reactions, id: action.target }, emojis);
  }
  if (action.kind !== "text") return undefined;

  return [
    xml("body", { xmlns: NS.client }, action.body),
    action.file && xml("x", { xmlns: NS.oob }, xml("url", {}, action.file)),
    action.spoiler !== undefined && xml("spoiler", { xmlns: NS.spoiler }, action.spoiler),
    action.mentions?.map(referenceTo),
  ];
}

/** XEP-0372. */
function referenceTo({ begin, end, jid }: Mention): Xml {
  return xml("reference", { xmlns: NS.reference, type: "mention", begin: String(begin), end: String(end), uri: `xmpp:${encodeURI(jid)}` });
}

export function referencesOf(action: Action): Child {
  if (action.kind !== "text") return undefined;

  const { replaces, replyTo, replyAuthor } = action;
  const reply = replyTo && xml("reply", { xmlns: NS.reply, id: replyTo, to: replyAuthor });
  return [replaces && xml("replace", { xmlns: NS.correct, id: replaces }), reply];
}

export function chatState(chat: Address, state: "composing" | "active"): Xml {
  return message(chat, undefined, xml(state, { xmlns: NS.chatStates }), xml("no-store", { xmlns: NS.hints }));
}

/** Tells the author how far the user has read (XEP-0333). */
export function displayedMarker(chat: Address, id: string): Xml {
  return message(chat, undefined, xml("displayed", { xmlns: NS.markers, id }));
}

/** Tells the author that a message has reached this page (XEP-0184). */
export function receipt(chat: Address, id: string): Xml {
  return message(chat, undefined, xml("received", { xmlns: NS.receipts, id }));
}

function message({ kind, jid }: Address, id: string | undefined, ...content: Child[]): Xml {
  const origin = id && xml("origin-id", { xmlns: NS.stanzaId, id });
  const isPrivate = kind === "direct" && resourceOf(jid) !== undefined;
  const attrs = { to: jid, type: kind === "room" ? "groupchat" : "chat", id };
  return xml("message", attrs, content, origin, isPrivate && xml("x", { xmlns: NS.mucUser }));
}
