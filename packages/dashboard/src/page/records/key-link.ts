// A key in the page's address: as text if it can be typed, and otherwise in hexadecimal.

import { link } from "../data/router.js";

export function linkToKey(topic: string, key: Uint8Array): string {
  const text = new TextDecoder("utf-8", { ignoreBOM: true }).decode(key);
  const hex = `0x${Array.from(key, (byte) => byte.toString(16).padStart(2, "0")).join("")}`;
  return link(["topics", topic, "key"], /^[^\p{Cc}\ufffd]+$/u.test(text) ? { key: text } : { hex });
}

/** Returns undefined if the address names no key. */
export function keyIn(query: URLSearchParams): string | Uint8Array | undefined {
  const [, digits] = /^0x((?:[0-9a-f]{2})*)$/i.exec(query.get("hex") ?? "") ?? [];
  return digits === undefined
    ? (query.get("key") ?? undefined)
    : Uint8Array.from(digits.match(/../g) ?? [], (pair) => Number.parseInt(pair, 16));
}
