// Encrypts and decrypts messages. It fails closed: what cannot be encrypted for everybody is not sent until the user decides.

import { formatList, t } from "../locales";
import type { Action, Address, Part } from "../model/part";
import { payloadOf } from "../protocol/incoming";
import { resourceOf } from "../protocol/jid";
import { NS } from "../protocol/ns";
import type { Notification } from "../protocol/pubsub";
import { child, children, parse, serialize, textOf, type Xml, xml } from "../protocol/xml";
import { base64, sha256 } from "../session/encoding";
import { type Kept, keeping, keyOf } from "../session/kept";
import { inBackground, MissingKeys, Problem } from "../session/problems";
import type { Session } from "../session/session";
import { batched } from "../session/waiting";
import { Backlog } from "./backlog";
import { Devices, digitsOf, type Known, VERSIONS } from "./devices";
import { inheritKeys } from "./inheritance";
import { type Identity, Keys, nameOf } from "./keys";
import { legacy } from "./legacy";
import type { Library } from "./library";
import { Sessions } from "./sessions";
import type { Device, WrappedKey } from "./version";

export class Omemo {
  readonly devices: Devices;
  readonly sessions: Sessions;
  readonly backlog: Backlog;
  private isPublished = false;
  private readonly publishSoon = batched(1000, () => inBackground(this.publish()));

  private constructor(
    private readonly session: Session,
    private readonly library: Library,
    private readonly identity: Pick<Identity, "device" | "keyPair">,
  ) {
    this.devices = new Devices(session, library, identity.device);
    this.sessions = new Sessions(session, library, this.devices);
    this.backlog = new Backlog(session);
  }

  static async open(session: Session, library: Library): Promise<Omemo> {
    await inheritKeys(session.store, library);
    return new Omemo(session, library, await Keys.current(session.store, library));
  }

  fingerprint(): Promise<string> {
    return digitsOf(this.identity.keyPair.pubKey, legacy, this.library);
  }

  async connected(hasMissedNothing: boolean): Promise<void> {
    inBackground(this.backlog.connected());
    if (!hasMissedNothing) this.devices.forget();
    if (!hasMissedNothing || !this.isPublished) await this.publish();
  }

  async takeNotification(from: string, { node, items }: Notification): Promise<void> {
    const version = VERSIONS.find((it) => it.listNode === node);
    if (!version) return;

    this.devices.takeList(from, version, items.at(-1));
    if (from === this.session.link.account && this.isPublished) await this.devices.announce();
  }

  /** Those who must be able to read a message, apart from the user. */
  async readersOf(chat: Address): Promise<string[]> {
    const { rooms, link } = this.session;
    const room = chat.kind === "room" ? rooms.get(chat.jid) : undefined;
    if (room && !room.canEncrypt) throw new Problem(t("Only direct chats and private rooms can be encrypted."));
    if (!room) {
      const peer = resourceOf(chat.jid) ? rooms.occupantAt(chat.jid)?.jid : chat.jid;
      if (!peer) throw new Problem(t("This address does not exist, or cannot be reached."));
      return [peer].filter((it) => it !== link.account);
    }

    // The users of a domain that is a member are on no list.
    const present = [...room.occupants.peek().values()].flatMap((it) => it.jid ?? []);
    return [...new Set([...(await room.loadMembers()).keys(), ...present])].filter((it) => it !== link.account);
  }

  /** `skipped` are those whom the user has agreed to leave out. */
  async encrypt(chat: Address, part: Part, action: Action, skipped: readonly string[]): Promise<{ sealed: Xml[]; keptAs: string }> {
    const { link, people, store } = this.session;
    const readers = await this.readersOf(chat);
    const devices = (await Promise.all([...readers, link.account].map((it) => this.devices.of(it)))).flat().filter((it) => it.isUsed);
    const offers = await this.sessions.offersFor(devices);

    return Keys.use(store, this.library, async (keys) => {
      const reached: Known[] = [];
      for (const device of devices) if (await this.sessions.ensure(keys, device, offers.get(device))) reached.push(device);

      const keyless = readers.filter((jid) => !reached.some((it) => it.jid === jid));
      const problem = t("No trusted keys are known for {names}.", { names: formatList(keyless.map((it) => people.nameOf(it))) });
      if (keyless.length > 0 && keyless.length === readers.length) throw new Problem(problem);
      if (keyless.some((it) => !skipped.includes(it))) throw new MissingKeys(problem, keyless);

      const sealed: Xml[] = [];
      for (const version of VERSIONS.toReversed()) {
        const own = reached.filter((it) => it.version === version);
        // A message that only this browser can read still needs a payload.
        const payload =
          own.length > 0 || (version !== legacy && sealed.length === 0) ? await version.seal(action, link.account, chat) : undefined;
        if (!payload) continue;

        const wrapped: [Device, WrappedKey][] = [];
        for (const device of own) wrapped.push([device, await this.sessions.wrap(keys, payload, device)]);
        sealed.push(payload.element(this.identity.device, wrapped));
      }

      const keptAs = await keyFor(
        chat,
        part,
        sealed.map((it) => parse(serialize(it))),
      );
      keys.alsoStore(keeping({ ...part, key: keptAs, isUnsent: true }));
      return { sealed, keptAs };
    });
  }

  /** Returns the part unchanged if this browser cannot read it. */
  async decrypt(stanza: Xml, chat: Address, part: Part): Promise<Part> {
    const { store } = this.session;
    const sealed = VERSIONS.toReversed().flatMap((it) => child(stanza, "encrypted", it.namespace) ?? []);
    const key = await keyFor(chat, part, sealed);

    try {
      return await Keys.use(store, this.library, async (keys) => {
        const known = await store.get<Kept>("kept", key);
        const content = known?.content ?? (await this.read(keys, stanza, chat, part));
        if (!content) return part;

        const kept = { ...part, content, isEncrypted: true, key };
        const isNews = !known || known.isUnsent || (!known.archiveId && !!part.archiveId);
        if (isNews && content.kind !== "nothing") keys.alsoStore(keeping(kept));
        return kept;
      });
    } catch (error) {
      // Nothing was stored, so the keys are as before, and a later attempt can still succeed.
      console.debug("a message cannot be decrypted", error);
      return part;
    }
  }

  private async read(keys: Keys, stanza: Xml, chat: Address, { jid }: Part): Promise<Part["content"] | undefined> {
    const { account } = this.session.link;
    for (const version of VERSIONS) {
      const encrypted = child(stanza, "encrypted", version.namespace);
      const wrapped = encrypted && version.keyIn(encrypted, account, this.identity.device);
      if (!encrypted || !wrapped || !jid) continue;

      const sender = { jid, id: Number(child(encrypted, "header")?.attrs.sid), version };
      const before = keys.identity;
      const decrypted = await this.sessions.unwrap(keys, wrapped, sender).catch((error) => {
        this.sessions.repair(sender);
        throw error;
      });
      if (await this.devices.isDistrusted(sender, (await keys.get<string>(nameOf("key", sender))) ?? ""))
        throw new Error("the device is distrusted");
      if (keys.identity !== before) this.publishSoon();
      keys.whenStored(() => this.sessions.confirm(sender, wrapped, decrypted));
      if (!child(encrypted, "payload")) return { kind: "nothing" };

      // The ids of other messages may also stand outside of the payload.
      const inner = await version.open(encrypted, new Uint8Array(decrypted.plaintext), { from: jid, account, chat });
      const outer = [
        ...children(stanza, "reply", NS.reply),
        ...children(stanza, "replace", NS.correct),
        ...children(stanza, "fallback", NS.fallback),
      ];
      const content = xml("content", {}, inner, outer);
      return payloadOf(content, child(content, "replace", NS.correct)?.attrs.id);
    }
    return undefined;
  }

  private async publish(): Promise<void> {
    this.isPublished = false;
    await this.devices.publishBundles(await Keys.current(this.session.store, this.library));
    await this.devices.announce();
    this.isPublished = true;
  }
}

/** Names a message by its ciphertext, which no sender can reuse for another text. */
async function keyFor(chat: Address, { author }: Part, sealed: readonly Xml[]): Promise<string> {
  const texts = sealed.flatMap((it) => [textOf(child(it, "payload")), textOf(child(child(it, "header"), "iv"))]);
  return keyOf(chat, `${author} ${base64(await sha256(texts.join(" ")))}`);
}
