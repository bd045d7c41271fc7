// The reader for text that users provide in files, pipes and environment variables. It accepts the
// encodings and line endings that editors and shells write.

import { isUtf8 } from "node:buffer";
import { readFileSync } from "node:fs";
import { readFile } from "node:fs/promises";

/** Text that cannot be read. The message names the cause, and never quotes a secret. */
export class TextError extends Error {
  override readonly name = "TextError";
}

/** The mark at the start of a text. */
export interface ByteOrderMark {
  readonly encoding: "utf-8" | "utf-16le" | "utf-16be" | "utf-32";
  readonly bytes: readonly number[];
}

/** UTF-32 comes first, because its little-endian mark begins with that of UTF-16. */
const marks: readonly ByteOrderMark[] = [
  { encoding: "utf-32", bytes: [0xff, 0xfe, 0, 0] },
  { encoding: "utf-32", bytes: [0, 0, 0xfe, 0xff] },
  { encoding: "utf-8", bytes: [0xef, 0xbb, 0xbf] },
  { encoding: "utf-16le", bytes: [0xff, 0xfe] },
  { encoding: "utf-16be", bytes: [0xfe, 0xff] },
];

/** Returns the byte-order mark with which the bytes begin. */
export function byteOrderMarkOf(bytes: Uint8Array): ByteOrderMark | undefined {
  return marks.find((mark) => mark.bytes.every((byte, index) => bytes[index] === byte));
}

/** Recognizes UTF-16 without a mark by its first two characters, if they are ASCII. */
export function unmarkedUtf16Of(bytes: Uint8Array): "utf-16le" | "utf-16be" | undefined {
  const zeros = Array.from(bytes.subarray(0, 4), (byte) => (byte === 0 ? "0" : "x")).join("");
  return zeros === "x0x0" ? "utf-16le" : zeros === "0x0x" ? "utf-16be" : undefined;
}

/** Options of {@link decodeText}. */
export interface DecodeOptions {
  /** Replaces bytes that are not UTF-8. PEM files may have any bytes outside their blocks. */
  readonly isLenient?: boolean;
}

/**
 * Decodes UTF-8 or UTF-16. The result has no byte-order mark, and its lines end with line feeds.
 * @throws TextError for another encoding
 */
export function decodeText(bytes: Uint8Array, { isLenient = false }: DecodeOptions = {}): string {
  const encoding = byteOrderMarkOf(bytes)?.encoding ?? unmarkedUtf16Of(bytes) ?? "utf-8";
  if (encoding === "utf-32") {
    throw new TextError("the text is UTF-32; save it as UTF-8");
  }
  const text = new TextDecoder(encoding).decode(bytes).replace(/\r+\n|\r/g, "\n");
  const damageAt = text.indexOf("\ufffd");
  if (damageAt >= 0 && !isLenient && !(encoding === "utf-8" && isUtf8(bytes))) {
    const line = text.slice(0, damageAt).split("\n").length;
    throw new TextError(`line ${line} is not ${encoding.toUpperCase()}; save the text as UTF-8`);
  }
  return text;
}

/** Reads a file with {@link decodeText}. @throws TextError, or the system's error */
export async function readTextFile(path: string, options?: DecodeOptions): Promise<string> {
  return decodeText(await readFile(path), options);
}

/** Reads a file with {@link decodeText}. @throws TextError, or the system's error */
export function readTextFileSync(path: string, options?: DecodeOptions): string {
  return decodeText(readFileSync(path), options);
}

/** Returns the first line that is not blank. Its spaces stay, because a password may have them. */
export function cleanPassword(text: string): string {
  const line = text.split(/[\r\n]/).find((each) => each.trim() !== "") ?? "";
  return line.replace(/^[\t\ufeff]+|\t+$/g, "");
}

type Environment = Readonly<Record<string, string | undefined>>;

/** Drops the white space and the byte-order mark that files leave around Millrace's variables. */
export function cleanEnvironment(environment: Environment): Environment {
  return Object.fromEntries(
    Object.entries(environment).map(([name, value]) => {
      if (value === undefined || !name.startsWith("MILLRACE_")) {
        return [name, value];
      }
      return [name, name === "MILLRACE_PASSWORD" ? cleanPassword(value) : value.trim()];
    }),
  );
}
