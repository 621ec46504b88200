// A field with a list of what matches, for the keyboard and the pointer alike.

import type { VNode } from "preact";
import { useEffect, useId } from "preact/hooks";
import { t } from "../../locales";
import { typedJid } from "../../protocol/jid";
import type { Person } from "../../session/people";
import { settings } from "../../session/settings";
import { Avatar } from "../avatar";
import { attempt } from "../controls";
import { NO_CHOICE, useChoice, useLoaded, useSession } from "../hooks";

export interface Option {
  readonly key: string;
  readonly icon: VNode;
  readonly name: string;
  readonly hint?: string;
  readonly choose: () => unknown;
}

/** How long a search waits for more typing, in milliseconds. */
const TYPING = 250;

export function Picker(props: {
  label: string;
  query: string;
  onQuery: (text: string) => void;
  options: readonly Option[];
  isLoading?: boolean;
  /** A choice cannot be taken back, so an empty field chooses nothing by itself. */
  isFinal?: boolean;
}) {
  const { label, query, onQuery, options, isLoading, isFinal } = props;
  const id = useId();
  const { chosen, move } = useChoice(options.length, query, isFinal && !query.trim() ? NO_CHOICE : 0);
  useEffect(() => document.getElementById(`${id}-${chosen}`)?.scrollIntoView({ block: "nearest" }), [id, chosen]);

  function onKeyDown(event: KeyboardEvent) {
    if (event.isComposing || move(event) || event.key !== "Enter") return;

    event.preventDefault();
    void attempt(() => options[chosen]?.choose());
  }

  const hasOptions = options.length > 0;
  return (
    <div class="picker">
      <input
        role="combobox"
        aria-label={label}
        placeholder={label}
        aria-expanded={hasOptions}
        aria-controls={id}
        aria-activedescendant={options[chosen] ? `${id}-${chosen}` : undefined}
        autocomplete="off"
        value={query}
        onInput={({ currentTarget }) => onQuery(currentTarget.value)}
        onKeyDown={onKeyDown}
      />
      <div class="options" id={id} role="listbox" aria-label={t("Suggestions")} hidden={!hasOptions}>
        {options.map(({ key, icon, name, hint, choose }, at) => (
          <button
            key={key}
            id={`${id}-${at}`}
            type="button"
            role="option"
            tabIndex={-1}
            aria-selected={at === chosen}
            onClick={() => attempt(choose)}
          >
            {icon}
            <span class="name">{name}</span>
            <span class="hint">{hint}</span>
          </button>
        ))}
      </div>
      {!hasOptions && <p class="loading">{isLoading ? t("Loading…") : t("Nothing found")}</p>}
    </div>
  );
}

/** The contacts that match, then the other users of the domain, and then a typed address. */
export function usePeople(query: string, choose: (person: Person) => unknown): Option[] {
  const { people } = useSession();
  const found = useLoaded(async () => ({ query, users: await people.search(query.trim()) }), [query], TYPING).value;
  const typed = query.includes("@") ? typedJid(query, settings.domain) : undefined;

  const all = [...people.matching(query), ...(found?.query === query ? found.users : []), ...(typed ? [{ jid: typed, name: typed }] : [])];
  return all
    .filter(({ jid }, at) => all.findIndex((it) => it.jid === jid) === at)
    .map((person) => ({
      key: person.jid,
      icon: <Avatar jid={person.jid} name={person.name} hasStatus />,
      name: person.name,
      hint: person.name === person.jid ? undefined : person.jid,
      choose: () => choose(person),
    }));
}
