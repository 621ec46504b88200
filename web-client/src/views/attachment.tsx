// A file that this cluster stores.

import { useEffect, useState } from "preact/hooks";
import { t } from "../locales";
import { decrypted, isGone, type Shared } from "../session/files";
import { attempt } from "./controls";
import { useLoaded } from "./hooks";
import { Icon } from "./icon";

/** How long a download may take to begin, in milliseconds. */
const DOWNLOAD = 60_000;

export function Attachment({ file }: { file: Shared }) {
  const { name, url, secret, type = "" } = file;
  const [isBroken, setBroken] = useState(false);
  const isExpired = useLoaded(() => isGone(file), [url]).value;

  // Only pictures are decrypted unasked, since the whole file must be loaded for that.
  const isPicture = type.startsWith("image/");
  const blob = useLoaded(async () => (secret && isPicture ? URL.createObjectURL(await decrypted(file, secret)) : undefined), [url]).value;
  useEffect(() => () => blob && URL.revokeObjectURL(blob), [blob]);

  if (isExpired) return <p class="text notice">{t("The file “{name}” has expired or was removed.", { name })}</p>;

  const source = isBroken ? undefined : secret ? blob : url;
  const Player = type.startsWith("video/") ? "video" : type.startsWith("audio/") ? "audio" : undefined;
  if (source && isPicture) {
    return (
      <a class="picture" href={source} target="_blank" rel="noreferrer">
        <img src={source} alt={name} loading="lazy" onError={() => setBroken(true)} />
      </a>
    );
  }

  const label = [
    <Icon key="icon" name="file" />,
    <span key="name" class="name">
      {name}
    </span>,
  ];
  return (
    <>
      {source && Player && <Player src={source} controls preload="metadata" aria-label={name} onError={() => setBroken(true)} />}
      {secret ? (
        <button type="button" class="file" onClick={() => attempt(async () => save(name, await decrypted(file, secret)))}>
          {label}
        </button>
      ) : (
        <a class="file" href={url} target="_blank" rel="noreferrer">
          {label}
        </a>
      )}
    </>
  );
}

function save(name: string, content: Blob): void {
  const link = Object.assign(document.createElement("a"), { href: URL.createObjectURL(content), download: name });
  link.click();
  setTimeout(() => URL.revokeObjectURL(link.href), DOWNLOAD);
}
