// Finds messages, in all conversations or in one.

import { h } from "preact";
import { useRef, useState } from "preact/hooks";
import { formatMoment, t } from "../../locales";
import { newestVersions } from "../../model/messages";
import { targetOf } from "../../model/part";
import { splitAtMatches } from "../../model/words";
import type { Conversation } from "../../session/conversation";
import { sharedAt } from "../../session/files";
import { pathOf } from "../../session/paths";
import { type Hit, Search } from "../../session/search";
import { Button, closeDialog, Dialog, Field, Form } from "../controls";
import { useSession } from "../hooks";

// In characters.
const BEFORE_MATCH = 60;
const EXCERPT = 240;

export function SearchDialog({ only }: { only?: Conversation }) {
  const session = useSession();
  const [found, setFound] = useState<{ search: Search; hits: Hit[] }>();
  const latest = useRef<Search>(undefined);

  async function show(search: Search, earlier: Hit[]) {
    latest.current = search;
    const hits = [...earlier, ...(await search.next())];
    if (latest.current === search) setFound({ search, hits });
  }

  return (
    <Dialog title={only ? t("Search in {name}", { name: only.name.value }) : t("Search messages")}>
      <div class="search">
        <Form action={t("Search")} onSubmit={(it) => show(new Search(session, it.raw("words").trim(), only?.address), [])}>
          <Field label={t("Words")}>
            <input name="words" type="search" maxLength={256} pattern=".*\S.*" autocomplete="off" required />
          </Field>
        </Form>
      </div>
      {session.hasOmemo && <p class="hint">{t("Encrypted messages cannot be searched.")}</p>}
      <div role="status">{found?.hits.length === 0 && <p class="loading">{t("Nothing found")}</p>}</div>
      {found && found.hits.length > 0 && (
        <ul aria-label={t("Results")}>
          {newestVersions(found.hits).map((it) => (
            <HitView key={`${it.chat.jid} ${it.part.archiveId}`} hit={it} words={found.search.words} />
          ))}
        </ul>
      )}
      {found?.search.hasMore && <Button onClick={() => show(found.search, found.hits)}>{t("Older messages")}</Button>}
    </Dialog>
  );
}

function HitView({ hit: { chat, part, text }, words }: { hit: Hit; words: string }) {
  const conversation = useSession().conversations.get(chat);
  const whole = sharedAt(text)?.name ?? text;
  const [before = "", match] = splitAtMatches(whole, words);
  const start = match ? Math.max(0, before.length - BEFORE_MATCH) : 0;
  const excerpt = `${start > 0 ? "…" : ""}${whole.slice(start, start + EXCERPT)}${whole.length > start + EXCERPT ? "…" : ""}`;

  return (
    <li>
      <a class="hit" href={pathOf(chat, part.archiveId)} onClick={closeDialog}>
        <span class="byline">
          <strong>{conversation.nameOf(part)}</strong>
          <span class="hint">
            {conversation.name.value} · {formatMoment(part.time)}
            {targetOf(part.content) && ` · ${t("Edited")}`}
          </span>
        </span>
        <span>{splitAtMatches(excerpt, words).map((piece, at) => (at % 2 ? h("mark", null, piece) : piece))}</span>
      </a>
    </li>
  );
}
