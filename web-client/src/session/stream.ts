// One connection through Strophe.js, which logs in, binds a resource and resumes a session (XEP-0198). No other file uses that library.

import { type SMState, Strophe } from "strophe.js";
import { NS } from "../protocol/ns";
import { preparedPassword, scramName } from "../protocol/sasl";
import { elements, fromDom, serialize, type Xml, xml } from "../protocol/xml";
import { websocketUrl } from "./settings";

/** What SCRAM derives from a password. */
export interface Key {
  readonly name: string;
  readonly ck: string;
  readonly sk: string;
  readonly iter: number;
  readonly salt: string;
}

/** Where a session stands. The next connection resumes from here. */
export type Position = SMState;

export interface Ending {
  /** Whether the server has refused the credentials. */
  readonly isRefused: boolean;
  readonly condition?: string;
}

export interface Listener {
  received(element: Xml): void;
  ended(ending: Ending): void;
}

const { Status } = Strophe;
const SCRAM = [Strophe.SASLSHA256, Strophe.SASLSHA1];
const REFUSALS = ["not-authorized", "account-disabled", "credentials-expired", "host-unknown"];

/** Strophe.js repeats each unconfirmed stanza. Another tab may have sent it meanwhile, so it gets this one, which keeps the count. */
const FILLER = { name: "iq", stanza: serialize(xml("iq", { xmlns: NS.client, type: "result", id: "filler" })), queuedAt: 0 };

class StrictWebsocket extends Strophe.Websocket {
  /** Strophe.js would still answer a challenge if the connection has ended while it was computing. */
  override _onIdle(): void {
    if (this.socket) super._onIdle();
  }

  /** It takes an error of the stream from any depth. With one inside a message, anybody could disconnect its readers. */
  override _checkStreamError(wrapper: Element, status: number): boolean {
    return wrapper.firstElementChild?.namespaceURI === NS.streams && super._checkStreamError(wrapper, status);
  }
}
Strophe.Connection.addProtocol("wss", StrictWebsocket);
Strophe.setLogLevel(Strophe.LogLevel.FATAL);

export class Stream {
  private readonly connection;
  private hasEnded = false;

  constructor(
    jid: string,
    secret: string | Key,
    /** It changes with each stanza. */
    public position: Position | undefined,
    private readonly listener: Listener,
  ) {
    const storage = {
      // With a session that the server has never confirmed, Strophe.js would neither resume it nor ask for another.
      load: () => (position?.id ? { ...position, unacked: position.unacked.map(() => FILLER) } : null),
      save: (_: string, state: Position) => {
        this.position = state;
      },
      clear: () => {
        this.position = undefined;
      },
    };
    // With PLAIN, Strophe.js would send a key as the password "[object Object]".
    const mechanisms = typeof secret === "string" ? [Strophe.SASLPlain] : SCRAM;
    const options = { mechanisms, enableStreamManagement: true, streamManagement: { storage } };
    this.connection = new Strophe.Connection(websocketUrl, { protocol: "wss", ...options });

    // Strophe.js must see each element first. It would also answer the requests that no handler takes.
    this.connection.addHandler(() => true, null, "iq", null);
    this.connection.xmlInput = (node) => {
      if (node instanceof Element) queueMicrotask(() => this.hasEnded || listener.received(fromDom(node)));
    };
    this.connection.connect(jid, secret, (status, condition, element) => {
      const ending = endingOf(status, condition, element);
      if (ending) this.end(ending);
    });
    if (mechanisms === SCRAM) this.connection.authcid = scramName(jid);
  }

  /** Returns how many stanzas the session has sent. */
  send(element: Xml): number {
    const text = serialize({ ...element, attrs: { xmlns: NS.client, ...element.attrs } });
    this.connection.send(new DOMParser().parseFromString(text, "text/xml").documentElement);
    return (this.position?.hOutAcked ?? 0) + (this.position?.unacked.length ?? 0);
  }

  /** Drops the connection, and leaves the session for the next one. */
  end(ending: Ending = { isRefused: false }): void {
    if (this.hasEnded) return;

    this.hasEnded = true;
    this.connection._doDisconnect();
    this.listener.ended(ending);
  }

  /** Ends the session too. */
  close(): void {
    this.connection.disconnect();
  }
}

/** Checks a password without beginning a session. The key depends on a salt that only a login reveals. */
export function keyFor(jid: string, password: string): Promise<Key | Ending> {
  const connection = new Strophe.Connection(websocketUrl, { protocol: "wss", mechanisms: SCRAM, explicitResourceBinding: true });
  const outcome = new Promise<Key | Ending>((resolve) => {
    connection.connect(jid, preparedPassword(password), (status, condition, element) => {
      const ending = endingOf(status, condition, element);
      if (ending) resolve(ending);
      if (status === Status.BINDREQUIRED) resolve(connection.scram_keys as unknown as Key);
    });
    connection.authcid = scramName(jid);
  });
  return outcome.finally(() => connection.disconnect());
}

function endingOf(status: number, reason: string | null, failure?: Element): Ending | undefined {
  const endings: number[] = [Status.AUTHFAIL, Status.CONNFAIL, Status.ERROR, Status.DISCONNECTED];
  if (!endings.includes(status)) return undefined;

  // A key fails without an answer if the password has a new salt, and has no mechanism if the domain has got a directory.
  const isUseless = (status === Status.AUTHFAIL && !failure) || reason === Strophe.ErrorCondition.NO_AUTH_MECH;
  const condition = (failure && elements(fromDom(failure))[0]?.name) ?? reason ?? undefined;
  const isAnswerToLogin = status !== Status.ERROR;
  return { isRefused: isUseless || (isAnswerToLogin && REFUSALS.includes(condition ?? "")), condition };
}
