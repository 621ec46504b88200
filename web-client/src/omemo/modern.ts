// OMEMO 2, which encrypts an envelope of elements (XEP-0420).

import { bareOf } from "../protocol/jid";
import { NS } from "../protocol/ns";
import { payloadFor, referencesOf } from "../protocol/outgoing";
import { child, children, elements, isTrue, parse, serialize, textOf, xml } from "../protocol/xml";
import { type Bytes, base64, fromBase64, joined, randomBytes, utf8 } from "../session/encoding";
import { anyPreKey, bufferOf, type Sealed, type Version } from "./version";

const KEY_BYTES = 32;
const TAG_BYTES = 16;
const MAX_PADDING = 150;
/** The first byte of a key exchange. Some apps repeat one without marking it. */
const EXCHANGE = 0x08;
const SIGN_BIT = 0x80;

export const modern: Version = {
  namespace: NS.omemo2,
  prefix: "v2:",
  listNode: `${NS.omemo2}:devices`,
  listElement: "devices",

  bundleAt: (device) => ({ node: `${NS.omemo2}:bundles`, item: String(device) }),

  async writeBundle({ keyPair, signed, preKeys }, library) {
    // This version has no byte for the type of a key.
    const plain = (key: ArrayBuffer) => base64(key.slice(1));
    const own = signed.modern;
    const keys = preKeys.map((it) => xml("pk", { id: String(it.keyId) }, plain(it.keyPair.pubKey)));
    return xml(
      "bundle",
      { xmlns: NS.omemo2 },
      xml("spk", { id: String(own.keyId) }, plain(own.keyPair.pubKey)),
      xml("spks", {}, base64(own.signature)),
      xml("ik", {}, base64(await library.curvePubKeyToEd25519PubKey(keyPair.pubKey))),
      xml("prekeys", {}, keys),
    );
  },

  readBundle(item, registrationId) {
    const bundle = child(item, "bundle", NS.omemo2);
    const field = (name: string) => bufferOf(textOf(child(bundle, name)));
    const keys = children(child(bundle, "prekeys"), "pk");
    const preKey = anyPreKey(keys.map((it) => ({ keyId: Number(it.attrs.id), publicKey: bufferOf(textOf(it)) })));

    const identityKey = field("ik");
    const signature = withSignOf(identityKey, field("spks"));
    const signedPreKey = { keyId: Number(child(bundle, "spk")?.attrs.id), publicKey: field("spk"), signature };
    return preKey && { registrationId, identityKey, signedPreKey, preKey };
  },

  curveKey: (key, library) => library.ed25519PubKeyToCurvePubKey(key),

  async seal(action, from, chat) {
    const padding = base64(randomBytes(1 + ((randomBytes(1)[0] ?? 0) % MAX_PADDING)));
    // Converse.js finds an affix only if it repeats the namespace.
    const affix = (name: string, jid: string) => xml(name, { xmlns: NS.sce, jid });
    const affixes = [xml("rpad", {}, padding), affix("from", from), chat.kind === "room" && affix("to", chat.jid)];
    const envelope = xml("envelope", { xmlns: NS.sce }, xml("content", {}, payloadFor(action), referencesOf(action)), affixes);

    const raw = randomBytes(KEY_BYTES);
    const { key, iv, tagOf } = await derived(raw);
    const data = await crypto.subtle.encrypt({ name: "AES-CBC", iv }, key, utf8(serialize(envelope)));

    return sealed(joined(raw, await tagOf(data)), data);
  },

  empty: () => sealed(new Uint8Array(KEY_BYTES)),

  keyIn(encrypted, jid, device) {
    const lists = children(child(encrypted, "header"), "keys").filter((it) => it.attrs.jid === jid);
    const key = lists.flatMap((it) => children(it, "key")).find((it) => it.attrs.rid === String(device));
    return key && { text: textOf(key), isExchange: isTrue(key.attrs.kex) || fromBase64(textOf(key))[0] === EXCHANGE };
  },

  async open(encrypted, secret, { from, account, chat }) {
    const data = fromBase64(textOf(child(encrypted, "payload")));
    const { key, iv, tagOf } = await derived(secret.slice(0, KEY_BYTES));
    // The ratchet yields each secret once, so the time of this comparison tells an attacker nothing that could be used again.
    if (base64(await tagOf(data)) !== base64(secret.slice(KEY_BYTES))) throw new Error("the payload was changed");

    const envelope = parse(new TextDecoder().decode(await crypto.subtle.decrypt({ name: "AES-CBC", iv }, key, data)));
    const named = (affix: string) => child(envelope, affix, NS.sce)?.attrs.jid;
    const to = bareOf(named("to") ?? "");

    // A server could otherwise pass off a message to a room as a private one, or the reverse.
    const isForChat = chat.kind === "room" ? to === chat.jid : ["", chat.jid, account].includes(to);
    if (bareOf(named("from") ?? from) !== from || !isForChat) throw new Error("the message belongs to another conversation");
    return elements(child(envelope, "content", NS.sce));
  },
};

/**
 * libomemo.js verifies with the Curve25519 form of a key, which lacks the sign bit of its Ed25519 form. Like the older version, it
 * expects that bit in the unused highest bit of the signature. Half of the keys of python-omemo have it set.
 */
function withSignOf(key: ArrayBuffer, signature: ArrayBuffer): ArrayBuffer {
  const sign = (new Uint8Array(key).at(-1) ?? 0) & SIGN_BIT;
  return new Uint8Array(signature).map((byte, at, all) => (at === all.length - 1 ? byte | sign : byte)).buffer;
}

function sealed(secret: Bytes, payload?: ArrayBuffer): Sealed {
  return {
    secret,
    element(sender, keys) {
      const lists = [...new Set(keys.map(([device]) => device.jid))].map((jid) => {
        const own = keys.filter(([device]) => device.jid === jid);
        const list = own.map(([{ id }, it]) => xml("key", { rid: String(id), kex: it.isExchange ? "true" : undefined }, it.text));
        return xml("keys", { jid }, list);
      });
      const header = xml("header", { sid: String(sender) }, lists);
      return xml("encrypted", { xmlns: NS.omemo2 }, header, payload && xml("payload", {}, base64(payload)));
    },
  };
}

/** The keys for a payload (XEP-0384, 4.4). */
async function derived(raw: Bytes) {
  const material = await crypto.subtle.importKey("raw", raw, "HKDF", false, ["deriveBits"]);
  const derivation = { name: "HKDF", hash: "SHA-256", salt: new Uint8Array(32), info: utf8("OMEMO Payload") };
  const bytes = await crypto.subtle.deriveBits(derivation, material, 80 * 8);

  const key = await crypto.subtle.importKey("raw", bytes.slice(0, 32), "AES-CBC", false, ["encrypt", "decrypt"]);
  const signer = await crypto.subtle.importKey("raw", bytes.slice(32, 64), { name: "HMAC", hash: "SHA-256" }, false, ["sign"]);
  const tagOf = async (data: BufferSource) => (await crypto.subtle.sign("HMAC", signer, data)).slice(0, TAG_BYTES);
  return { key, iv: bytes.slice(64), tagOf };
}
