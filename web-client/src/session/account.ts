// Begins and ends the use of an account in this browser, and decides what stays of its data.

import { isPageServed } from "../downloads";
import { t } from "../locales";
import { domainOf, localOf } from "../protocol/jid";
import { accountId, changePassword, saveAccountId } from "../protocol/services";
import { adoptLeftovers, eraseLeftovers, hasLeftovers, setAside } from "./leftovers";
import { discard, forget, hasExpired, LOGIN, type Login, logIn, secretOf, storedLogin } from "./login";
import { KINDS } from "./notes";
import type { Session } from "./session";
import { settings } from "./settings";
import { restart } from "./tab";
import { pause } from "./waiting";

/** A tab holds this lock while it changes the password, which ends the sessions of the others. */
const CHANGING = "password-change";
/** How long a logout waits for the server, in milliseconds. */
const LOGOUT_TIMEOUT = 4000;

export class Account {
  /** The tabs of 0.7.0 listen here too. */
  private readonly tabs = new BroadcastChannel("logout");
  private isEnding = false;

  constructor(
    private readonly session: Session,
    public login: Login,
  ) {
    this.tabs.onmessage = ({ data }) => data.user === login.jid && !data.isForOldTabs && this.end(data.keepsMessages);
    addEventListener("storage", ({ key }) => key === LOGIN && this.adoptStored());
  }

  /** Until the server has confirmed whose they are, the stored data must be neither shown nor sent. */
  get isInDoubt(): boolean {
    return this.session.notes.get("owner")?.isInDoubt ?? hasLeftovers();
  }

  get hasOwnPassword(): boolean {
    const isOfDirectory = !settings.login.passwords && domainOf(this.login.jid) === settings.domain;
    return !isOfDirectory && !this.login.isSingleSignOn;
  }

  /** Clears away what an earlier holder of the address has left, and takes what this account has left under an earlier one. */
  async claim(): Promise<void> {
    const { link, notes, store } = this.session;
    const known = notes.get("owner");

    // Without a doubt, another id only means that a restore has lost ours, or that another browser has chosen one at the same time.
    const id = await store.locked("owner", async () => {
      const stored = await link.ask(accountId);
      const id = stored ?? (known?.isInDoubt ? undefined : known?.id) ?? crypto.randomUUID();
      if (!stored) await link.ask(saveAccountId(id));
      return id;
    });
    if (known?.isInDoubt && known.id && known.id !== id) {
      if (known.isRevoked) await setAside(this.session, known.id);
      await store.erase("outbox", "files", "kept", "omemo");
      notes.erase(...KINDS);
    }
    await store.locked("owner", () => adoptLeftovers(this.session, id));
    notes.set("owner", "", { id, isInDoubt: false });
  }

  async changePassword(password: string): Promise<void> {
    const { jid, stays } = this.login;
    await navigator.locks.request(CHANGING, async () => {
      await this.session.link.ask(changePassword(domainOf(jid), localOf(jid), password));
      this.login = await logIn(jid, password, stays);
    });
  }

  /** Returns whether to connect again. */
  async disconnected(isRefused: boolean): Promise<boolean> {
    if (this.isEnding) return false;
    if (!isRefused) return true;

    const refused = JSON.stringify(this.session.usedSecret);
    // A node that waits for a restore refuses everybody.
    const isFinal = await isPageServed();
    await navigator.locks.request(CHANGING, () => this.adoptStored());
    if (!isFinal || JSON.stringify(secretOf(this.login)) !== refused) return true;

    const isRevoked = !hasExpired(this.login);
    if (isRevoked) await this.session.outbox.hold(() => true, t("Your login ended before the server confirmed it."));
    this.doubt(isRevoked);
    discard(this.login, this.session.outbox.entries.peek().length);
    restart();
    return false;
  }

  /** Ends the login in all tabs. The keys of OMEMO stay, since new ones would make this browser an unknown device. */
  async logOut(keepsMessages: boolean): Promise<void> {
    this.tabs.postMessage({ user: this.login.jid, keepsMessages });
    await this.end(keepsMessages);
  }

  /** Logs the tabs of 0.7.0 out. They then load this page, which has its own copy of the login. */
  replaceOldTabs(): void {
    this.tabs.postMessage({ user: this.login.jid, keepsMessages: true, isForOldTabs: true });
  }

  private async end(keepsMessages: boolean): Promise<void> {
    const { link, notes, store } = this.session;
    if (this.isEnding) return;
    this.isEnding = true;

    const forgetting = forget(this.login).catch(console.warn);
    this.doubt(false);
    link.close();
    notes.close();
    store.close();

    notes.erase("draft", "status", "closed", "unarchived", ...(keepsMessages ? [] : (["unlisted", "bounced", "unhandled"] as const)));
    await store.erase("outbox", "files", ...(keepsMessages ? [] : (["kept"] as const)));
    await eraseLeftovers();
    await Promise.race([forgetting, pause(LOGOUT_TIMEOUT)]);
    history.replaceState(null, "", location.pathname);
    restart();
  }

  private doubt(isRevoked: boolean): void {
    const { notes } = this.session;
    notes.set("owner", "", { id: notes.get("owner")?.id, isInDoubt: true, isRevoked });
  }

  /** Another tab may have logged in anew, or changed the password. */
  private adoptStored(): void {
    const stored = storedLogin();
    if (stored?.jid === this.login.jid && stored.stays === this.login.stays) this.login = stored;
  }
}
