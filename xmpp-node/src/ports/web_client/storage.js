// Erases what Converse.js has stored for the current user. Its own `clear_cache_on_logout` misses closed chats, and disables OMEMO.

// A new key would make the browser an unknown device for all contacts.
const ENCRYPTION = /^converse\.(omemo|devicelist)/;

/**
 * Erases messages, drafts and contacts. The page must be reloaded afterwards.
 * @param {Client} client
 */
export async function eraseMessages({ storage }, { keepsDecrypted = false } = {}) {
  // The key of a message is that of its chat's index, and its ID.
  const kept = new Set();
  if (keepsDecrypted) {
    await storage.persistent.iterate((/** @type {Model} */ value, /** @type {string} */ key) => {
      if (value?.is_encrypted && value.plaintext) kept.add(key).add(key.replace(`-${value.id}`, ""));
    });
  }

  await erase(storage.persistent, (key) => ENCRYPTION.test(key) || kept.has(key));
}

/**
 * Erases the state of this tab, such as the rooms that it has entered. The page must be reloaded afterwards.
 * @param {Client} client
 */
export function eraseSession(client) {
  return erase(client.storage.session, (key) => key.startsWith("converse.client-config"));
}

/**
 * @param {Model} store an instance of localForage
 * @param {(key: string) => boolean} isKept
 */
async function erase(store, isKept) {
  await store.ready();

  // Converse.js would write its models back while it disconnects, and when the page unloads.
  store.setItem = async () => {};
  store.setItems = async () => {};

  /** @type {string[]} */
  const keys = await store.keys();
  await Promise.all(keys.filter((key) => !isKept(key)).map((key) => store.removeItem(key)));
}

/**
 * Erases only the drafts. The page must be reloaded afterwards.
 * @param {Client} client
 */
export async function eraseDrafts({ storage: { persistent } }) {
  await persistent.ready();
  const write = persistent.setItem.bind(persistent);
  await erase(persistent, () => true);

  for (const key of await persistent.keys()) {
    const chat = key.startsWith("converse.chatboxes") && (await persistent.getItem(key));
    if (chat?.draft || chat?.draft_hint) await write(key, { ...chat, draft: "", draft_hint: "" });
  }
}

/**
 * Waits until a model of Converse.js is in the browser's database.
 * @param {Model} model
 */
export function stored(model) {
  return new Promise((done) => (model.collection || model.storage ? model.save({}, { success: done, error: done }) : done(null)));
}
