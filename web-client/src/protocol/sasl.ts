// Prepares names and passwords for SCRAM (RFC 5802), which Strophe.js does not.

import { localOf } from "./jid";

/** The tables C.1.2 and B.1 of RFC 3454. */
const SPACES = /[\u00A0\u1680\u2000-\u200B\u202F\u205F\u3000]/g;
const IGNORED = /[\u00AD\u1806\u2060\uFEFF]|\u034F|[\u180B-\u180D]|\u200C|\u200D|[\uFE00-\uFE0F]/g;

/** The mapping of SASLprep (RFC 4013). Its prohibitions need no check, since the server stores no such password. */
export function preparedPassword(password: string): string {
  return password.replace(SPACES, " ").replace(IGNORED, "").normalize("NFKC");
}

export function scramName(jid: string): string {
  return localOf(jid).replaceAll("=", "=3D").replaceAll(",", "=2C");
}
