// Shows the login form, and then the chat.

import { useEffect, useMemo, useState } from "preact/hooks";
import { isPageServed, needsReload } from "../downloads";
import { t } from "../locales";
import type { Login } from "../session/login";
import { explain, Lost } from "../session/problems";
import { Session } from "../session/session";
import { Button } from "./controls";
import { SessionContext } from "./hooks";
import { LoginPage } from "./login";
import { Shell } from "./shell";

export function App(start: { login?: Login; problem?: string }) {
  const [login, setLogin] = useState(start.login);
  return (
    <>
      {needsReload.value && <ReloadOffer />}
      {login ? <LoggedIn login={login} /> : <LoginPage problem={start.problem} onLogin={setLogin} />}
    </>
  );
}

/** Drafts and unsent messages outlast a reload, but without a connection it would leave the user with no page. */
function ReloadOffer() {
  async function reload() {
    if (!(await isPageServed())) throw new Lost();
    location.reload();
  }

  return (
    <div class="warning" role="alert">
      <p>{t("A part of this page could not be loaded, perhaps because of an update.")}</p>
      <Button onClick={reload}>{t("Reload")}</Button>
    </div>
  );
}

function LoggedIn({ login }: { login: Login }) {
  const session = useMemo(() => new Session(login), [login]);
  useEffect(() => {
    session.start().catch((error) => {
      session.failure.value = explain(error);
    });
  }, [session]);

  return (
    <SessionContext.Provider value={session}>
      <Shell />
    </SessionContext.Provider>
  );
}
