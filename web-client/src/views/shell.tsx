// The frame of the chat: the list at the side, the open conversation, and the keys that work everywhere.

import { useSignalEffect } from "@preact/signals";
import { useLayoutEffect } from "preact/hooks";
import { t } from "../locales";
import { pathOf } from "../session/paths";
import type { Session } from "../session/session";
import { settings } from "../session/settings";
import { Chat } from "./chat";
import { Alert, Button, Overlays, showDialog } from "./controls";
import { LogoutDialog } from "./dialogs/account";
import { Switcher } from "./dialogs/switcher";
import { place, useSession } from "./hooks";
import { Icon } from "./icon";
import { Sidebar } from "./sidebar";

export function Shell() {
  const session = useSession();
  useShortcuts(session);
  useSignalEffect(() => {
    const count = session.conversations.listed.value.reduce((sum, it) => sum + it.badge.value, 0);
    document.title = count > 0 ? `(${count}) ${settings.organization}` : settings.organization;
  });

  if (!session.isOpen.value) {
    return (
      <main class="empty">
        <h1>{t("Connecting…")}</h1>
        <Alert text={session.failure.value} />
        <Button onClick={() => showDialog(<LogoutDialog />)}>{t("Log out")}</Button>
        <Overlays />
      </main>
    );
  }

  const shown = place.value;
  return (
    <div class={shown ? "shell has-chat" : "shell"}>
      <div class="banner" role="status">
        {session.link.isInterrupted.value ? t("Reconnecting…") : session.failure.value}
      </div>
      <Sidebar />
      {shown ? <Chat key={pathOf(shown.chat)} place={shown} /> : <Welcome />}
      <Overlays />
    </div>
  );
}

function Welcome() {
  return (
    <main class="empty">
      <span class="logo">
        <Icon name="chat" />
      </span>
      <h2>{t("Choose a conversation")}</h2>
      <p class="hint">{t("Ctrl+K finds people and rooms. Alt with an arrow key moves through the list.")}</p>
      <Button kind="primary" onClick={() => showDialog(<Switcher />)}>
        {t("Find a conversation")}
      </Button>
    </main>
  );
}

function useShortcuts({ conversations }: Session): void {
  useLayoutEffect(() => {
    function onKey(event: KeyboardEvent) {
      const step = event.altKey && { ArrowDown: 1, ArrowUp: -1 }[event.key];
      const isSwitching = (event.ctrlKey || event.metaKey) && event.key === "k";
      if (!step && !isSwitching) return;

      event.preventDefault();
      if (!step) return showDialog(<Switcher />);

      const listed = conversations.listed.peek();
      const at = listed.findIndex((it) => it.address.jid === place.peek()?.chat.jid);
      const next = listed.at(at < 0 ? 0 : (at + step) % listed.length);
      if (next) location.hash = pathOf(next.address);
    }

    addEventListener("keydown", onKey);
    return () => removeEventListener("keydown", onKey);
  }, [conversations]);
}
