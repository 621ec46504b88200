// Stores what the server does not have yet. Converse.js writes with a delay, so that a reload can lose the last change.

/** @typedef {"outbox" | "draft" | "account"} Kind */

let isClosed = false;

/** The notes of one kind that belong to the current user. */
export class Notes {
  /**
   * @param {Client} client
   * @param {Kind} kind
   */
  constructor(client, kind) {
    this.client = client;
    this.kind = kind;
  }

  get prefix() {
    return `${this.kind} ${this.client.state.session.get("bare_jid")} `;
  }

  get storage() {
    return this.client.state.config.get("trusted") ? localStorage : sessionStorage;
  }

  /** @param {string} key */
  get(key) {
    return JSON.parse(this.storage.getItem(this.prefix + key) ?? "null");
  }

  all() {
    const { prefix } = this;
    return Object.keys(this.storage).flatMap((key) => (key.startsWith(prefix) && this.get(key.slice(prefix.length))) || []);
  }

  /**
   * @param {string} key
   * @param {unknown} value null removes the note
   * @returns {boolean} false if the storage is full, or the user is logging out
   */
  set(key, value) {
    if (isClosed) return false;

    try {
      if (value === null) this.storage.removeItem(this.prefix + key);
      else this.storage.setItem(this.prefix + key, JSON.stringify(value));
      return true;
    } catch {
      return false;
    }
  }
}

/**
 * The page must be reloaded afterwards.
 * @param {Client} client
 * @param {Kind[]} kinds
 */
export function eraseNotes(client, kinds) {
  isClosed = true;

  const prefixes = kinds.map((kind) => new Notes(client, kind).prefix);
  for (const storage of [localStorage, sessionStorage]) {
    for (const key of Object.keys(storage)) if (prefixes.some((it) => key.startsWith(it))) storage.removeItem(key);
  }
}
