// The page for those who are not logged in.

import { useEffect, useRef } from "preact/hooks";
import { t } from "../locales";
import { type Login, logIn } from "../session/login";
import { begin } from "../session/openid";
import { settings } from "../session/settings";
import { Alert, Checkbox, type Entries, Field, Form } from "./controls";
import { Icon } from "./icon";

export function LoginPage({ problem, onLogin }: { problem?: string; onLogin: (login: Login) => void }) {
  const { kind, passwords } = settings.login;
  const name = useRef<HTMLInputElement>(null);
  useEffect(() => name.current?.focus(), []);
  const submit = async (it: Entries) => onLogin(await logIn(it.raw("username"), it.raw("password"), it.has("stay")));

  return (
    <main class="login">
      <div class="card">
        <span class="logo">
          <Icon name="chat" />
        </span>
        <h1>{settings.organization}</h1>
        <p class="hint">{t("Chat at {domain}", { domain: settings.domain })}</p>
        <Alert text={problem} />

        {kind === "openid" && <SingleSignOn />}
        {(kind !== "openid" || passwords) && (
          <Form action={t("Log in")} onSubmit={submit}>
            <Field label={t("User name")}>
              <input name="username" autocomplete="username" autocapitalize="none" spellcheck={false} required ref={name} />
            </Field>
            <Field label={t("Password")}>
              <input name="password" type="password" autocomplete="current-password" required />
            </Field>
            <Checkbox name="stay" label={t("Stay logged in")} isOn />
          </Form>
        )}
        <Help />
      </div>
      <Links />
    </main>
  );
}

export function Links() {
  return (
    <p class="links">
      <a href="../invite/apps" target="_blank" rel="noopener">
        {t("Get an app")}
      </a>
      <a href={`${settings.version}/NOTICE.txt`} target="_blank" rel="noopener">
        {t("Licences")}
      </a>
    </p>
  );
}

function SingleSignOn() {
  const issuer = settings.login.openid;
  if (!issuer) return <Alert text={t("Single sign-on is not available. Reload the page, or tell your administrator.")} />;

  return (
    <Form action={t("Log in with single sign-on")} onSubmit={(it) => begin(issuer, { stays: it.has("stay") })}>
      <Checkbox name="stay" label={t("Stay logged in")} isOn />
    </Form>
  );
}

function Help() {
  const advice = {
    password: t("Ask your administrator for a link with which you can set a new one."),
    directory: t("Chat uses the password of your organisation's account. Reset it there, or ask your administrator."),
    openid: t("Reset it on your organisation's login page, or ask your administrator."),
  };
  const addresses = settings.support.filter((uri) => /^(https?|mailto|tel):/.test(uri));

  return (
    <details>
      <summary>{t("Forgot your password?")}</summary>
      <p class="hint">{advice[settings.login.kind]}</p>
      {addresses.map((href) => (
        <p key={href}>
          <a href={href} target="_blank" rel="noopener">
            {href.replace(/^\w+:\/*/, "")}
          </a>
        </p>
      ))}
    </details>
  );
}
