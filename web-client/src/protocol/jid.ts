// The parts of an address (RFC 7622).

export function bareOf(jid: string): string {
  return jid.split("/")[0] ?? jid;
}

export function resourceOf(jid: string): string | undefined {
  return jid.includes("/") ? jid.slice(jid.indexOf("/") + 1) : undefined;
}

export function domainOf(jid: string): string {
  return bareOf(jid).split("@").at(-1) ?? jid;
}

export function localOf(jid: string): string {
  return bareOf(jid).split("@")[0] ?? jid;
}

/** The address that a user means. A name without a domain belongs to `domain`. */
export function typedJid(text: string, domain: string): string | undefined {
  const typed = text.trim().normalize("NFC").toLowerCase();
  const jid = typed.includes("@") ? typed : `${typed}@${domain}`;
  return /^[^\s"&'/:<>@]+@[^\s"&'/<>@]+$/.test(jid) ? jid : undefined;
}
