// Erases what Converse.js has stored for the current user. Its own `clear_cache_on_logout` misses closed chats, and disables OMEMO.

// A new key would make the browser an unknown device for all contacts.
const ENCRYPTION = /^converse\.(omemo|devicelist)/;

/**
 * Erases messages, drafts and contacts. The page must be reloaded afterwards.
 * @param {Client} client
 */
export function eraseMessages(client) {
  return erase(client.storage.persistent, ENCRYPTION);
}

/**
 * Erases the state of this tab, such as the rooms that it has entered. The page must be reloaded afterwards.
 * @param {Client} client
 */
export function eraseSession(client) {
  return erase(client.storage.session, /^converse\.client-config/);
}

/**
 * @param {Model} store an instance of localForage
 * @param {RegExp} kept matches the keys that stay
 */
async function erase(store, kept) {
  await store.ready();

  // Converse.js would write its models back while it disconnects, and when the page unloads.
  const write = store.setItem.bind(store);
  store.setItem = async () => {};
  store.setItems = async () => {};

  const items = new Map();
  for (const key of await store.keys()) {
    if (kept.test(key)) items.set(key, await store.getItem(key));
  }

  await store.clear();
  await Promise.all([...items].map(([key, value]) => write(key, value)));
}
