// OMEMO 0.3, which most apps speak. It encrypts only the body.

import { NS } from "../protocol/ns";
import { child, children, isTrue, textOf, xml } from "../protocol/xml";
import { type Bytes, base64, fromBase64, joined, randomBytes, utf8 } from "../session/encoding";
import { anyPreKey, bufferOf, type Sealed, type Version } from "./version";

const KEY_BYTES = 16;
const TAG_BYTES = 16;
const IV_BYTES = 12;

export const legacy: Version = {
  namespace: NS.omemo1,
  prefix: "",
  listNode: `${NS.omemo1}.devicelist`,
  listElement: "list",

  bundleAt: (device) => ({ node: `${NS.omemo1}.bundles:${device}` }),

  async writeBundle({ keyPair, signed, preKeys }) {
    const own = signed.legacy;
    const keys = preKeys.map((it) => xml("preKeyPublic", { preKeyId: String(it.keyId) }, base64(it.keyPair.pubKey)));
    return xml(
      "bundle",
      { xmlns: NS.omemo1 },
      xml("signedPreKeyPublic", { signedPreKeyId: String(own.keyId) }, base64(own.keyPair.pubKey)),
      xml("signedPreKeySignature", {}, base64(own.signature)),
      xml("identityKey", {}, base64(keyPair.pubKey)),
      xml("prekeys", {}, keys),
    );
  },

  readBundle(item, registrationId) {
    const bundle = child(item, "bundle", NS.omemo1);
    const field = (name: string) => bufferOf(textOf(child(bundle, name)));
    const keys = children(child(bundle, "prekeys"), "preKeyPublic");
    const preKey = anyPreKey(keys.map((it) => ({ keyId: Number(it.attrs.preKeyId), publicKey: bufferOf(textOf(it)) })));

    const keyId = Number(child(bundle, "signedPreKeyPublic")?.attrs.signedPreKeyId);
    const signedPreKey = { keyId, publicKey: field("signedPreKeyPublic"), signature: field("signedPreKeySignature") };
    return preKey && { registrationId, identityKey: field("identityKey"), signedPreKey, preKey };
  },

  curveKey: async (key) => key,

  async seal(action) {
    // Such an app shows a reaction as a message.
    const body = action.kind === "text" ? action.body : action.kind === "reaction" ? action.emojis.join("") : "";
    if (!body) return undefined;

    const raw = randomBytes(KEY_BYTES);
    const iv = randomBytes(IV_BYTES);
    const key = await crypto.subtle.importKey("raw", raw, "AES-GCM", false, ["encrypt"]);
    const data = await crypto.subtle.encrypt({ name: "AES-GCM", iv }, key, utf8(body));

    return sealed(joined(raw, data.slice(-TAG_BYTES)), iv, data.slice(0, -TAG_BYTES));
  },

  empty: () => sealed(randomBytes(KEY_BYTES + TAG_BYTES), randomBytes(IV_BYTES)),

  keyIn(encrypted, _, device) {
    const key = children(child(encrypted, "header"), "key").find((it) => it.attrs.rid === String(device));
    return key && { text: textOf(key), isExchange: isTrue(key.attrs.prekey) };
  },

  async open(encrypted, secret) {
    // A tag in the payload would not be authenticated by the ratchet.
    if (secret.length !== KEY_BYTES + TAG_BYTES) throw new Error("the key lacks its tag");

    const iv = fromBase64(textOf(child(child(encrypted, "header"), "iv")));
    const data = joined(fromBase64(textOf(child(encrypted, "payload"))), secret.slice(KEY_BYTES));
    const key = await crypto.subtle.importKey("raw", secret.slice(0, KEY_BYTES), "AES-GCM", false, ["decrypt"]);
    const body = await crypto.subtle.decrypt({ name: "AES-GCM", iv }, key, data);
    return [xml("body", { xmlns: NS.client }, new TextDecoder().decode(body))];
  },
};

function sealed(secret: Bytes, iv: Bytes, payload?: ArrayBuffer): Sealed {
  return {
    secret,
    element(sender, keys) {
      const list = keys.map(([{ id }, it]) => xml("key", { rid: String(id), prekey: it.isExchange ? "true" : undefined }, it.text));
      const header = xml("header", { sid: String(sender) }, list, xml("iv", {}, base64(iv)));
      return xml("encrypted", { xmlns: NS.omemo1 }, header, payload && xml("payload", {}, base64(payload)));
    },
  };
}
