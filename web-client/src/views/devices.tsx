// The fingerprints of the devices that can read an encrypted conversation.

import { formatList, t } from "../locales";
import type { Address } from "../model/part";
import type { Known, Trust } from "../omemo/devices";
import type { Conversation } from "../session/conversation";
import { Alert, attempt, Button, Dialog, showDialog, tell } from "./controls";
import { useLoaded, useSession } from "./hooks";

/** Without `chat`, only the user's own. */
function useDevices(chat: Address | undefined) {
  const session = useSession();
  const omemo = useLoaded(() => session.omemo(), []).value;
  const room = chat && session.rooms.find(chat.jid);
  const isReady = session.isReady.value && (!room || room.presence.value.is === "inside");

  const loaded = useLoaded(async () => {
    if (!omemo || !isReady) return undefined;

    const jids = [...(chat ? await omemo.readersOf(chat) : []), session.link.account];
    const people = await Promise.all(jids.map(async (jid) => ({ jid, devices: await omemo.devices.of(jid) })));
    return { people, own: await omemo.fingerprint() };
  }, [omemo, isReady, omemo?.devices.revision.value, room?.members.value.size]);
  return { omemo, ...loaded };
}

export function NewDevices({ conversation: { address } }: { conversation: Conversation }) {
  const { people } = useSession();
  const owners = useDevices(address).value?.people.filter(({ devices }) => devices.some((it) => it.trust === "new")) ?? [];
  if (owners.length === 0) return null;

  return (
    <div class="warning" role="status">
      <p>{t("There is a new device of {names}.", { names: formatList(owners.map((it) => people.nameOf(it.jid))) })}</p>
      <Button onClick={() => showDialog(<DevicesDialog chat={address} />)}>{t("Encryption keys")}</Button>
    </div>
  );
}

export function DevicesDialog({ chat }: { chat?: Address }) {
  const { people, link } = useSession();
  const { omemo, value, problem } = useDevices(chat);
  const words: Record<Trust, string> = { new: t("New"), accepted: t("Accepted"), verified: t("Verified"), distrusted: t("Distrusted") };

  async function renew(device: Known) {
    await omemo?.sessions.renew(device);
    tell(t("New messages of this device should now be readable."));
  }

  const draw = (device: Known) => (
    <li key={device.id} class="device">
      <Fingerprint digits={device.fingerprint} />
      <select
        aria-label={t("Trust")}
        value={device.trust}
        onChange={({ currentTarget }) => attempt(() => omemo?.devices.setTrust(device, currentTarget.value as Trust))}
      >
        {Object.entries(words).map(([trust, word]) => (
          <option key={trust} value={trust} disabled={trust === "new"}>
            {word}
          </option>
        ))}
      </select>
      {device.isUsed && <Button onClick={() => renew(device)}>{t("Repair")}</Button>}
      {device.jid === link.account && <Button onClick={() => omemo?.devices.announce(device)}>{t("Remove")}</Button>}
    </li>
  );

  return (
    <Dialog title={t("Encryption keys")}>
      <p class="hint">
        {t("Compare a fingerprint with the one on that device. Once you have verified one of a person, new ones wait for your decision.")}
      </p>
      <Alert text={problem} />
      {!value && !problem && <p class="loading">{t("Loading…")}</p>}
      {value?.people.map(({ jid, devices }) => (
        <section key={jid}>
          <h3 class="section">{jid === link.account ? t("Your other devices") : people.nameOf(jid)}</h3>
          {devices.length > 0 ? <ul>{devices.map(draw)}</ul> : <p class="hint">{t("No devices with keys")}</p>}
        </section>
      ))}
      {value && <h3 class="section">{t("This browser")}</h3>}
      {value && <Fingerprint digits={value.own} />}
    </Dialog>
  );
}

function Fingerprint({ digits }: { digits: string }) {
  return <code class="fingerprint">{digits.match(/.{8}/g)?.join(" ")}</code>;
}
