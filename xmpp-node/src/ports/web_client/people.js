// Finds colleagues: among the contacts, and by the domain's user search (XEP-0055) if it has one.

import { nameOf } from "./names.js";
import { dataForm, ownServices } from "./xmpp.js";

/** @typedef {{jid: string, name: string}} Person */

const SEARCH = "jabber:iq:search";
const MOST = 50;

/** @param {Client} client */
export function install(client) {
  // The address fields of Converse.js suggest only domains.
  document.addEventListener("focusin", ({ target }) => {
    /** @type {Model} */
    const field = target instanceof Element && target.closest(".add-xmpp-contact converse-autocomplete[name=jid]");
    if (!field) return;

    field.getAutoCompleteList = async (/** @type {string} */ text) => {
      const people = await findPeople(client, text);
      return people.map(({ jid, name }) => ({ label: name === jid ? jid : `${name} <${jid}>`, value: jid }));
    };
    Object.assign(field.auto_complete, {
      data: (/** @type {unknown} */ item) => item,
      filter: () => true,
      sort: false,
      match_current_word: false,
    });
  });
}

/**
 * The other people whose name or address has all words of a text. Contacts come first.
 * @param {Client} client
 * @param {string} text
 * @returns {Promise<Person[]>}
 */
export async function findPeople(client, text) {
  const words = folded(text).split(/\s+/);
  const fits = (/** @type {Person} */ { jid, name }) => {
    // Colleagues share the domain, so it counts only in an address.
    const known = folded(`${name === jid ? "" : name} ${text.includes("@") ? jid : jid.split("@")[0]}`);
    return words.every((word) => known.includes(word));
  };

  /** @type {string[]} */
  const roster = client.state.roster?.pluck("jid") ?? [];
  const contacts = roster.map((jid) => ({ jid, name: nameOf(client, jid) })).filter(fits);
  contacts.sort((one, other) => one.name.localeCompare(other.name));

  const users = await searchDomain(client, text.trim()).catch(() => []);
  const others = users.filter((user) => !contacts.some(({ jid }) => jid === user.jid));
  return [...contacts, ...others].filter(({ jid }) => jid !== client.state.session.get("bare_jid")).slice(0, MOST);
}

/**
 * @param {Client} client
 * @param {string} text
 * @returns {Promise<Person[]>}
 */
async function searchDomain(client, text) {
  if (text.length < 2) return [];

  // Unless the domain lists it, this address could be another server's.
  const { api, state } = client;
  const service = `search.${state.session.get("domain")}`;
  if (!(await ownServices(client)).includes(service)) return [];

  const request = converse.env.$iq({ to: service, type: "set" }).c("query", { xmlns: SEARCH });
  const result = await api.sendIQ(request.cnode(dataForm(SEARCH, { search: text })));
  return [...result.querySelectorAll("item")].map((item) => {
    const [jid, name] = ["jid", "fn"].map((field) => item.querySelector(`[var=${field}]`)?.textContent);
    return { jid, name: name || jid };
  });
}

/** @param {string} text */
function folded(text) {
  return text.normalize("NFKD").replace(/\p{M}/gu, "").toLowerCase();
}
