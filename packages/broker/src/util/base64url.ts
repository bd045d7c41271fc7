// Base64 with the alphabet for URLs (RFC 4648, section 5).

import { fromBase64, toBase64 } from "@millrace/client-core";

/** The result has no padding. */
export const toBase64Url = (bytes: Uint8Array): string =>
  toBase64(bytes).replaceAll("+", "-").replaceAll("/", "_").replaceAll("=", "");

/** Returns undefined for malformed text. */
export const fromBase64Url = (text: string): Uint8Array | undefined =>
  /^([\w-]{4})*([\w-]{2}(==)?|[\w-]{3}=?)?$/.test(text)
    ? fromBase64(text.replaceAll("-", "+").replaceAll("_", "/"))
    : undefined;
