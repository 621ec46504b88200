// Stores the keys of OMEMO in an order that a reload cannot break. Each key works once, so a used key must be stored as used before its
// message is sent, but only after a received message is stored.

import { wrap } from "./internals.js";
import { unlessLost } from "./link.js";
import { pause } from "./page.js";
import { stored } from "./storage.js";

// In milliseconds: how long changes of keys are collected, and after how long a decrypted stanza counts as dropped by Converse.js.
const QUIET = 3000;
const DROPPED = 10_000;

/** The milliseconds after which a download begins anew. */
const DOWNLOAD = 20_000;

/** The nodes with a user's devices, by the version of OMEMO. */
const DEVICE_LISTS = {
  "eu.siacs.conversations.axolotl": "eu.siacs.conversations.axolotl.devicelist",
  "urn:xmpp:omemo:2": "urn:xmpp:omemo:2:devices",
};

let isReady = false;
/** The number of encrypted stanzas that are being parsed, or whose text is not stored yet. */
let decrypting = 0;

/**
 * Stores the keys once no received text depends on the earlier ones. If a decryption hangs, it is the outbox that gives up, so that
 * the text can be decrypted again after a reload.
 * @param {Client} client
 */
export async function storeKeys({ state }) {
  // Until OMEMO is ready, decryptions wait for this function.
  while (isReady && decrypting > 0) await pause(20);
  await stored(state.omemo_store);
}

/** @param {Client} client */
export function install(client) {
  const { api, state } = client;
  countDecryptions(client);
  downloadCipherOnce();

  /** @type {(() => Promise<void>) | undefined} */
  let publish;

  async function store() {
    await storeKeys(client);
    const publishing = publish?.();
    publish = undefined;
    if (publishing) unlessLost(publishing).catch(() => api.listen.once("cluster:online", () => state.omemo_store.publishBundle()));
  }
  const storeLater = converse.env.u.debounce(store, QUIET);

  api.listen.on("OMEMOInitialized", () => {
    isReady = true;
  });

  // Only the user ends encryption. Converse.js would, for a member without keys or a room that does not know its features yet.
  api.listen.on("chatBoxesInitialized", () => {
    // A click changes the chat first, and then the remembered choice.
    state.chatboxes.on("change:omemo_supported change:omemo_active", (/** @type {Model} */ chat) => queueMicrotask(() => keepChoice(chat)));
  });

  wrap("OMEMOStore.save", function (save, ...values) {
    const isAwaited = values.at(-1)?.success;
    if (!isReady || isAwaited) return save(...values);

    storeLater();
    return this.set(...values);
  });

  // Converse.js would drop a decrypted text, or never start OMEMO, if the link breaks while it publishes keys.
  wrap("OMEMOStore.publishBundle", async (original) => {
    publish = original;
    if (isReady) storeLater();
    else await store();
  });

  api.listen.on("cluster:received", (stanza) => stanza.localName === "iq" && dropKeyZero(stanza));
  wrap("api.sendIQ", (send, request, ...rest) => {
    dropKeyZero(request.tree?.() ?? request);
    return send(request, ...rest);
  });

  // Converse.js follows the lists of devices only on its first connection. A newer device could then read nothing from this page.
  api.listen.once("connected", () => {
    if (api.omemo) api.listen.once("cluster:offline", () => api.listen.on("cluster:received", (stanza) => updateDevices(api, stanza)));
  });

  // Chat states and markers use up keys too.
  wrap("api.send", (send, given) => {
    const stanza = given.tree?.() ?? given;
    const hasNewKey = state.omemo_store && !stanza.isFromOutbox && stanza.querySelector(":scope > encrypted");
    return hasNewKey ? storeKeys(client).then(() => send(given)) : send(given);
  });
}

/**
 * The lock can be opened only in a chat that counts as supported.
 * @param {Model} chat
 */
function keepChoice(chat) {
  const isChosen = converse.env.u.omemo?.getOMEMOActiveState(chat.get("jid"));
  if (isChosen) converse.env.u.safeSave(chat, { omemo_active: true, omemo_supported: true });
}

/** @param {Client} client */
function countDecryptions({ api }) {
  /** @type {WeakMap<Model, (storing: Promise<unknown>) => void>} */
  const awaited = new WeakMap();
  api.listen.on("cluster:recorded", ({ chat, message, parsed }) => awaited.get(parsed)?.(stored(message ?? chat)));

  // Converse.js decrypts in a hook that runs before ours.
  wrap("api.hook", (hook, name, ...values) => {
    const parsing = hook(name, ...values);
    if (!/^parse(MUC)?Message$/.test(name) || !values[1].is_encrypted) return parsing;

    /** @param {Model} parsed */
    function storing({ enclosed }) {
      if (!enclosed?.plaintext && !enclosed?.reaction_to_id) return undefined;
      return Promise.race([new Promise((done) => awaited.set(enclosed, done)), pause(DROPPED)]);
    }

    decrypting++;
    Promise.allSettled([parsing.then(storing)]).then(() => decrypting--);
    return parsing;
  });
}

/**
 * @param {Client["api"]} api
 * @param {Element} stanza that may announce the devices of its sender
 */
async function updateDevices(api, stanza) {
  const jid = stanza.getAttribute("from");
  if (!jid || jid.includes("/")) return;

  for (const [version, node] of Object.entries(DEVICE_LISTS)) {
    const item = stanza.querySelector(`:scope > event > items[node="${node}"] > item`);
    if (!item) continue;

    const own = await api.omemo.getDeviceID();
    const list = await api.omemo.devicelists.get(jid, true, version);
    const ids = [...item.querySelectorAll("device")].map((it) => it.id);
    for (const id of ids) if (!list.devices.get(id)) list.devices.create({ id, jid });
    for (const device of list.devices.models) device.save({ active: device.id === own || ids.includes(device.id) });

    // Another app of the user may have removed this device.
    list.publishCurrentDevice(ids).catch(console.warn);
  }
}

/**
 * libomemo.js fetches its WebAssembly for each operation on a key, and one failure loses a decryption or refuses a message. So the page
 * keeps that file, and waits for the network if it lacks it.
 */
function downloadCipherOnce() {
  const original = fetch;

  /** @param {string} url */
  async function download(url) {
    for (;;) {
      const answer = original(url, { signal: AbortSignal.timeout(DOWNLOAD) });
      const file = await answer.then((it) => (it.ok ? it.blob() : undefined)).catch(() => undefined);
      if (file) return file;

      await pause(QUIET);
    }
  }

  /** @type {Promise<Blob> | undefined} */
  let cipher;
  window.fetch = async (url, options) => {
    if (!String(url).endsWith("/curve25519_compiled.wasm")) return original(url, options);

    cipher ??= download(String(url));
    return new Response(await cipher);
  };
}

/**
 * libomemo.js takes the prekey with the id 0 for none, so that one conversation in a hundred would begin with unreadable messages.
 * @param {Element} stanza that may publish or deliver keys
 */
function dropKeyZero(stanza) {
  stanza.querySelector('bundle > prekeys > :is(pk[id="0"], preKeyPublic[preKeyId="0"])')?.remove();
}
