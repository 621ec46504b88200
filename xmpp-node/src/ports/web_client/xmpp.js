// Requests and answers that several modules need.

export const MAM = "urn:xmpp:mam:2";

/**
 * A submitted form (XEP-0004), without the fields that are undefined.
 * @param {string} type
 * @param {Record<string, string | number | boolean | undefined>} fields
 * @returns {Element}
 */
export function dataForm(type, fields) {
  const form = converse.env.$build("x", { xmlns: "jabber:x:data", type: "submit" });
  for (const [name, value] of Object.entries({ FORM_TYPE: type, ...fields })) {
    if (value !== undefined) form.c("field", { var: name }).c("value").t(String(value)).up().up();
  }
  return form.tree();
}

/**
 * @param {Element} stanza
 * @param {string} name
 * @param {string} namespace
 */
export function children(stanza, name, namespace) {
  return [...stanza.children].filter((it) => it.localName === name && it.namespaceURI === namespace);
}

/**
 * Why a request has failed: a condition of RFC 6120, or "timeout" if there was no answer.
 * @param {unknown} error
 */
export function condition(error) {
  if (!(error instanceof Element)) return "timeout";
  return error.querySelector("error > :not(text)")?.localName ?? "undefined-condition";
}

/**
 * The addresses of the services that the user's domain lists now.
 * @param {Client} client
 * @returns {Promise<string[]>}
 */
export async function ownServices({ api, state }) {
  const answer = await api.disco.items(state.session.get("domain"));
  return [...answer.querySelectorAll("item")].map((item) => item.getAttribute("jid"));
}

/**
 * A random id in the private storage of the account (XEP-0049). It follows a rename, and the next holder of the name has another.
 * @param {Client} client
 * @returns {Promise<string>}
 */
export async function accountId({ api }) {
  const ask = (/** @type {string} */ type, attributes = {}) => {
    const request = converse.env.$iq({ type }).c("query", { xmlns: "jabber:iq:private" });
    return api.sendIQ(request.c("account", { xmlns: "urn:xmppcluster:web-client:0", ...attributes }));
  };

  const known = (await ask("get")).querySelector("account")?.id;
  if (known) return known;

  const id = crypto.randomUUID();
  await ask("set", { id });
  return id;
}

/** @typedef {{id: string, time: string, stanza: Element, renamedTo?: string}} Archived with the present address of a renamed author */

/**
 * One page of a room's or the user's archive, oldest first. An empty `before` selects the last page.
 * @param {Client} client
 * @param {{to?: string, fields?: Record<string, string | undefined>, max: number, before?: string, after?: string}} query
 */
export async function queryArchive({ api, state }, { to, fields = {}, ...page }) {
  const queryid = converse.env.u.getUniqueId();
  const request = converse.env.$iq({ type: "set", ...(to && { to }) }).c("query", { xmlns: MAM, queryid });
  request.cnode(dataForm(MAM, fields)).up().c("set", { xmlns: "http://jabber.org/protocol/rsm" });
  for (const [name, value] of Object.entries(page)) {
    if (value !== undefined) request.c(name).t(String(value)).up();
  }

  /** @type {Archived[]} */
  const messages = [];
  const own = state.session.get("bare_jid");
  const collect = (/** @type {Element} */ message) => {
    const result = message.querySelector(`:scope > result[queryid="${queryid}"]`);
    const stanza = result?.querySelector("forwarded > message");
    if (result && stanza && (message.getAttribute("from") ?? own) === (to ?? own)) {
      const time = result.querySelector(":scope > forwarded > delay")?.getAttribute("stamp") ?? "";
      const renamedTo = children(message, "renamed", "urn:xmppcluster:renamed:0")[0]?.getAttribute("jid") ?? undefined;
      messages.push({ id: result.id, time, stanza, renamedTo });
    }
    return true;
  };

  const connection = api.connection.get();
  const handler = connection.addHandler(collect, MAM, "message");
  try {
    const answer = await api.sendIQ(request);
    return { messages, complete: answer.querySelector("fin")?.getAttribute("complete") === "true" };
  } finally {
    connection.deleteHandler(handler);
  }
}

/** @param {unknown} error of a query */
export function hasNoArchive(error) {
  return ["feature-not-implemented", "service-unavailable", "forbidden", "not-allowed", "item-not-found"].includes(condition(error));
}

/** @param {Model} chat */
export function isRoom(chat) {
  return chat?.get("type") === "chatroom";
}

/**
 * Whether it is a room or a direct chat, and not an occupant, a feed or the list at the side.
 * @param {Model} chat
 */
export function isChat(chat) {
  return isRoom(chat) || chat?.get("type") === "chatbox";
}

/**
 * A text without the colour codes of terminals, and without the characters that XML forbids.
 * @param {string} text
 */
export function cleaned(text) {
  // biome-ignore lint/suspicious/noControlCharactersInRegex: they are what it removes
  return text.replace(/\x1b\[[\d;]*[A-Za-z]|[^\t\n\r\x20-\ud7ff\ue000-\ufffd\u{10000}-\u{10ffff}]/gu, "");
}
