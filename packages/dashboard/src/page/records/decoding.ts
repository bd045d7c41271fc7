// Detects the format of bytes, and decodes them. Key and value are untrusted, so every result is
// plain text.

import { cborText, hex } from "./cbor-text.js";
import { laidOut, type Token, tokensOf } from "./json-text.js";

export type Format = "JSON" | "Text" | "CBOR" | "Hex" | "Null";

/** So much is shown at once; more would freeze the page. */
export const SHOWN_BYTES = 64 * 1024;

const strict = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });
const lenient = new TextDecoder();
// biome-ignore lint/suspicious/noControlCharactersInRegex: they are what is looked for.
const unusualControls = /[\u0000-\u0008\u000b\u000c\u000e-\u001a\u001c-\u001f]/g;
/** Text may have this share of unusual control characters, such as a bell in a log line. */
const CONTROL_SHARE_MAX = 0.1;

/** The text, if the bytes are one that people can read. */
export function textOf(bytes: Uint8Array): string | undefined {
  try {
    const text = strict.decode(bytes);
    const head = text.slice(0, 1000);
    const controlCount = head.match(unusualControls)?.length ?? 0;
    return head.includes("\0") || controlCount > head.length * CONTROL_SHARE_MAX ? undefined : text;
  } catch {
    return undefined;
  }
}

/** Many single bytes are valid CBOR by chance. */
const likelyCbor = (bytes: Uint8Array): string | undefined =>
  bytes.length > 1 ? cborText(bytes) : undefined;

export function formatOf(bytes: Uint8Array | null): Format {
  if (bytes === null) {
    return "Null";
  }
  const text = textOf(bytes);
  if (text !== undefined) {
    return /^\s*[{["\d-]|^(true|false|null)$/.test(text) && tokensOf(text) !== undefined
      ? "JSON"
      : "Text";
  }
  return likelyCbor(bytes) === undefined ? "Hex" : "CBOR";
}

/** As tokens, the way a format reads; the plain text for the others. */
export function readable(bytes: Uint8Array, format: Format): readonly Token[] {
  if (format === "JSON") {
    const tokens = tokensOf(lenient.decode(bytes));
    if (tokens !== undefined) {
      return laidOut(tokens);
    }
  }
  const text =
    format === "Hex"
      ? hexDump(bytes)
      : (format === "CBOR" && cborText(bytes)) || lenient.decode(bytes);
  return [{ kind: "space", text }];
}

/** Offset, eight bytes, and what of them is readable. */
export function hexDump(bytes: Uint8Array): string {
  const lines: string[] = [];
  for (let at = 0; at < bytes.length; at += 8) {
    const row = bytes.subarray(at, at + 8);
    const pairs = hex(row).replace(/../g, "$& ").padEnd(25);
    const text = Array.from(row, (byte) =>
      byte >= 32 && byte < 127 ? String.fromCharCode(byte) : "·",
    );
    lines.push(`${at.toString(16).padStart(6, "0")}  ${pairs}${text.join("")}`);
  }
  return lines.join("\n");
}

/** Returns binary data in CBOR's diagnostic notation if it is CBOR, else as `0x00ff`. */
export const binaryText = (bytes: Uint8Array): string => likelyCbor(bytes) ?? `0x${hex(bytes)}`;

export interface Preview {
  readonly text: string;
  /** True when `text` is a notation for binary data. */
  readonly isBinary: boolean;
}

// biome-ignore lint/suspicious/noControlCharactersInRegex: they are what is looked for.
const controls = /[\u0000-\u001f]/g;
/** A table cell decodes CBOR up to this size. */
const PREVIEW_CBOR_BYTES = 16 * 1024;

/** Returns one line for a table. Control characters appear as escapes, such as \x1b. */
export function preview(bytes: Uint8Array, length = 300): Preview {
  let end = Math.min(bytes.length, length * 4);
  // The cut moves back to the start of a UTF-8 sequence.
  for (let step = 0; step < 3 && ((bytes[end] ?? 0) & 0xc0) === 0x80; step++) {
    end -= 1;
  }
  const head = bytes.subarray(0, end);
  const text = textOf(head);
  if (text === undefined) {
    const shown = binaryText(bytes.length <= PREVIEW_CBOR_BYTES ? bytes : head);
    return { text: shown.slice(0, length), isBinary: true };
  }
  const line = text
    .replace(/\s+/g, " ")
    .slice(0, length)
    .replace(controls, (control) => `\\x${hex(Uint8Array.of(control.charCodeAt(0)))}`);
  return { text: line, isBinary: false };
}
