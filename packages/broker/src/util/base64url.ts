// Base64 with the alphabet for URLs (RFC 4648, section 5).

/** The result has no padding. */
export const toBase64Url = (bytes: Uint8Array): string =>
  bytes.toBase64({ alphabet: "base64url", omitPadding: true });

/** Returns undefined for malformed text. */
export const fromBase64Url = (text: string): Uint8Array | undefined =>
  /^([\w-]{4})*([\w-]{2}(==)?|[\w-]{3}=?)?$/.test(text)
    ? Uint8Array.fromBase64(text, { alphabet: "base64url" })
    : undefined;
