// Keeps a session with the server through breaks and reloads, and matches answers to requests.

import { signal } from "@preact/signals";
import { t } from "../locales";
import { domainOf } from "../protocol/jid";
import { NS } from "../protocol/ns";
import { ping, time } from "../protocol/services";
import { Refusal, type Request, refusalIn } from "../protocol/stanza";
import { cleaned, elements, serialize, type Xml, xml } from "../protocol/xml";
import { utf8 } from "./encoding";
import { Lost, Problem } from "./problems";
import { settings } from "./settings";
import { type Ending, type Key, type Position, Stream } from "./stream";
import { keepOverReload, takeFromReload } from "./tab";
import { pause, unlessAborted } from "./waiting";

export interface Owner {
  secret(): string | Key;
  /** Gets the stanzas that answer no request. */
  received(stanza: Xml): void;
  connected(isResumed: boolean): void;
  /** Returns whether to connect again. */
  disconnected(ending: Ending): Promise<boolean>;
}

/** For each marked stanza: its number in the session, or the server's verdict once a connection has broken. */
type Marks = Map<string, number | boolean>;

// In seconds: the silence before a probe, and how long its answer may take before the page warns, and before it connects anew.
const PROBE = 4;
const PROBE_IN_BACKGROUND = 20;
const WARN = 3;
const GIVE_UP = 15;
const LOGIN_TIMEOUT = 20;
// In milliseconds.
const MAX_DELAY = 5000;
const ANSWER_TIMEOUT = 70_000;
const MAX_MARKS = 100;

export class Link {
  readonly isOnline = signal(false);
  /** The server has not answered for a while, or the connection has ended. */
  readonly isInterrupted = signal(false);

  private stream?: Stream;
  private position?: Position;
  private readonly marks: Marks;
  private readonly waiters = new Set<(element: Xml) => void>();
  private connection = new AbortController();
  private silence = 0;
  /** When `silence` has last changed, by the monotonic clock. */
  private countedAt = 0;
  private failures = 0;
  private clockOffset = 0;

  constructor(
    readonly account: string,
    private readonly owner: Owner,
  ) {
    const saved = takeFromReload<{ position?: Position; marks: [string, number | boolean][] }>(`link ${account}`);
    this.position = saved?.position;
    this.marks = new Map(saved?.marks);
    this.connection.abort(new Lost());

    keepOverReload(`link ${account}`, () => {
      // The count must not move on after it is saved.
      this.stream?.end();
      return { position: this.position && { ...this.position, unacked: this.position.unacked.map(() => ({})) }, marks: [...this.marks] };
    });
  }

  start(): void {
    setInterval(() => this.watch(), 1000);
    this.connect();
  }

  /** Ends with the present connection. */
  get signal(): AbortSignal {
    return this.connection.signal;
  }

  /** The server's time. The clock of a computer can be wrong by minutes. */
  now(): number {
    return Date.now() + this.clockOffset;
  }

  async compareClocks(): Promise<void> {
    const asked = Date.now();
    const answer = await this.ask(time(domainOf(this.account)));
    // The time of a slow answer is too uncertain to correct a small difference.
    const offset = answer - (asked + Date.now()) / 2;
    this.clockOffset = Math.abs(offset) > Date.now() - asked + 1000 ? offset : 0;
  }

  /** With a `mark`, `hasReceived` can tell after a break whether the server got the stanza. */
  send(stanza: Xml, mark?: string): void {
    checkSendable(stanza);
    if (!this.stream || !this.isOnline.peek()) throw new Lost();

    const number = this.stream.send(stanza);
    if (mark) this.marks.set(mark, number);
    for (const old of [...this.marks.keys()].slice(0, -MAX_MARKS)) this.marks.delete(old);
  }

  /** For what is worthless later, such as the state of typing. */
  sendIfOnline(stanza: Xml): void {
    if (this.isOnline.peek()) this.send(stanza);
  }

  async ask<Result>({ type, to, payload, read }: Request<Result>): Promise<Result> {
    const id = crypto.randomUUID();
    this.send(xml("iq", { type, to, id }, payload));

    const isAnswer = ({ name, attrs }: Xml) => name === "iq" && attrs.id === id && (attrs.type === "result" || attrs.type === "error");
    const answer = await this.next(isAnswer);
    if (answer.attrs.type === "error") throw refusalIn(answer);
    return read(elements(answer)[0]);
  }

  /** The next element that passes a test. */
  async next(isWanted: (element: Xml) => boolean, signal = this.signal): Promise<Xml> {
    let waiter: (element: Xml) => void = () => {};
    let timer = 0;
    const arrival = new Promise<Xml>((resolve, reject) => {
      waiter = (element) => isWanted(element) && resolve(element);
      timer = setTimeout(() => reject(new Refusal("remote-server-timeout", t("The server has not answered. Try again."))), ANSWER_TIMEOUT);
    });

    this.waiters.add(waiter);
    try {
      return await unlessAborted(arrival, signal);
    } finally {
      this.waiters.delete(waiter);
      clearTimeout(timer);
    }
  }

  /** Returns when the errors for all earlier stanzas to `domain` have arrived. */
  async fence(domain = domainOf(this.account)): Promise<void> {
    await this.ask(ping(domain)).catch((error) => {
      if (!(error instanceof Refusal)) throw error;
    });
  }

  /** Sends a stanza whose success has no answer, and throws its error if it gets one. */
  async sendChecked(stanza: Xml): Promise<void> {
    const { id, to = this.account } = stanza.attrs;
    const errors: Xml[] = [];
    const waiter = (element: Xml) => element.attrs.id === id && element.attrs.type === "error" && errors.push(element);

    this.waiters.add(waiter);
    try {
      this.send(stanza);
      await this.fence(domainOf(to));
    } finally {
      this.waiters.delete(waiter);
    }
    if (errors[0]) throw refusalIn(errors[0]);
  }

  /** Returns when the cluster has stored a marked stanza. */
  async acknowledged(mark: string, signal: AbortSignal): Promise<void> {
    for (;;) {
      this.send(xml("r", { xmlns: NS.sm }));
      const { attrs } = await this.next((it) => it.name === "a" && it.attrs.xmlns === NS.sm, signal);
      if (Number(attrs.h) >= Number(this.marks.get(mark))) return;
      await unlessAborted(pause(200), signal);
    }
  }

  /** Undefined if the session has ended without a verdict, or if another tab has sent the stanza. */
  hasReceived(mark: string): boolean | undefined {
    const verdict = this.marks.get(mark);
    return typeof verdict === "boolean" ? verdict : undefined;
  }

  close(): void {
    this.position = undefined;
    this.stream?.close();
  }

  private connect(): void {
    this.setSilence(0);
    const listener = { received: (it: Xml) => this.received(it), ended: (it: Ending) => this.ended(it) };
    this.stream = new Stream(this.account, this.owner.secret(), this.position, listener);
  }

  private received(element: Xml): void {
    const { name, attrs } = element;
    this.setSilence(0);
    if (this.isOnline.peek()) this.isInterrupted.value = false;

    if (attrs.xmlns === NS.sm) this.followSession(element);
    for (const waiter of this.waiters) waiter(element);

    const isAnswer = name === "iq" && (attrs.type === "result" || attrs.type === "error");
    if (attrs.xmlns === NS.client && (!isAnswer || attrs.type === "error")) this.owner.received(element);
  }

  private followSession({ name, attrs }: Xml): void {
    if (name === "a" || name === "r") return;

    for (const [mark, number] of this.marks) {
      if (typeof number === "boolean") continue;
      if (attrs.h) this.marks.set(mark, number <= Number(attrs.h));
      else this.marks.delete(mark);
    }
    if (name === "failed") return;

    this.failures = 0;
    this.connection = new AbortController();
    this.isOnline.value = true;
    this.isInterrupted.value = false;
    this.owner.connected(name === "resumed");
  }

  private async ended(ending: Ending): Promise<void> {
    this.position = this.stream?.position;
    this.stream = undefined;
    this.connection.abort(new Lost());
    this.isOnline.value = false;
    this.isInterrupted.value = true;
    if (!(await this.owner.disconnected(ending))) return;

    // Chance keeps all pages from returning to a restarted node at once.
    await pause(Math.min(MAX_DELAY, 250 * 2 ** this.failures++) * (0.5 + Math.random() / 2));
    this.connect();
  }

  private setSilence(seconds: number): void {
    this.silence = seconds;
    this.countedAt = performance.now();
  }

  /** A lost network gives no error. */
  private watch(): void {
    // A visible page counts its ticks, so that a busy one does not blame the server. A hidden one may get only one tick a minute.
    const passed = document.hidden ? Math.max(1, (performance.now() - this.countedAt) / 1000) : 1;
    const probe = document.hidden ? PROBE_IN_BACKGROUND : PROBE;
    // The time for an answer begins with the probe.
    this.setSilence(this.silence < probe ? Math.min(this.silence + passed, probe) : this.silence + passed);

    if (!this.isOnline.peek()) {
      if (this.silence > LOGIN_TIMEOUT) this.stream?.end();
      return;
    }

    const unanswered = this.silence - probe;
    if (unanswered >= 0) this.send(xml("r", { xmlns: NS.sm }));
    if (unanswered >= WARN) this.isInterrupted.value = true;
    if (unanswered >= GIVE_UP) this.stream?.end();
  }
}

/** The server would end the stream for such a stanza. Its text may come from any field. */
export function checkSendable(stanza: Xml): void {
  const text = serialize(stanza);
  const declaration = ` xmlns="${NS.client}"`.length;
  if (utf8(text).length + declaration > settings.maxStanzaBytes)
    throw new Problem(t("This is too long. Shorten it, or send it as a file."));
  if (cleaned(text) !== text) throw new Problem(t("This text has control characters, which cannot be sent."));
}
