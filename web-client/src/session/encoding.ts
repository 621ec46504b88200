// Bytes as text.

export type Bytes = Uint8Array<ArrayBuffer>;

export function utf8(text: string): Bytes {
  return new TextEncoder().encode(text);
}

export function base64(bytes: Bytes | ArrayBuffer): string {
  return btoa(Array.from(new Uint8Array(bytes), (it) => String.fromCharCode(it)).join(""));
}

export function fromBase64(text: string): Bytes {
  return Uint8Array.from(atob(text), (it) => it.charCodeAt(0));
}

export function hex(bytes: Bytes): string {
  return Array.from(bytes, (it) => it.toString(16).padStart(2, "0")).join("");
}

export function fromHex(text: string): Bytes {
  return Uint8Array.from(text.match(/../g) ?? [], (it) => Number.parseInt(it, 16));
}

export function joined(...pieces: (Bytes | ArrayBuffer)[]): Bytes {
  return Uint8Array.from(pieces.flatMap((it) => [...new Uint8Array(it)]));
}

export function sha256(text: string): Promise<ArrayBuffer> {
  return crypto.subtle.digest("SHA-256", utf8(text));
}

export function randomBytes(length: number): Bytes {
  return crypto.getRandomValues(new Uint8Array(length));
}
