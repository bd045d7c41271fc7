// A key in the page's address: as text if it can be typed, and otherwise in hexadecimal.

import { link, type Query } from "../data/router.js";

export function keyQuery(key: Uint8Array): Query {
  const text = new TextDecoder("utf-8", { ignoreBOM: true }).decode(key);
  const hex = `0x${Array.from(key, (byte) => byte.toString(16).padStart(2, "0")).join("")}`;
  return /^[^\p{Cc}\ufffd]+$/u.test(text) ? { key: text } : { hex };
}

export const linkToKey = (topic: string, key: Uint8Array): string =>
  link(["topics", topic, "key"], keyQuery(key));

/** Returns undefined unless the text has the form `0x00ff`. */
export function bytesOfHex(text: string): Uint8Array | undefined {
  const [, digits] = /^0x((?:[0-9a-f]{2})*)$/i.exec(text) ?? [];
  return digits === undefined
    ? undefined
    : Uint8Array.from(digits.match(/../g) ?? [], (pair) => Number.parseInt(pair, 16));
}

/** Returns undefined if the address names no key. */
export const keyIn = (query: URLSearchParams): string | Uint8Array | undefined =>
  bytesOfHex(query.get("hex") ?? "") ?? query.get("key") ?? undefined;
