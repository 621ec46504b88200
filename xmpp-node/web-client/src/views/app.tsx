// Shows the login form, and then the chat.

import { useEffect, useMemo, useState } from "preact/hooks";
import type { Login } from "../session/login";
import { explain } from "../session/problems";
import { Session } from "../session/session";
import { SessionContext } from "./hooks";
import { LoginPage } from "./login";
import { Shell } from "./shell";

export function App(start: { login?: Login; problem?: string }) {
  const [login, setLogin] = useState(start.login);
  return login ? <LoggedIn login={login} /> : <LoginPage problem={start.problem} onLogin={setLogin} />;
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
