// The reader for text that users provide in files, pipes and environment variables.

import { isUtf8 } from "node:buffer";
import { readFileSync } from "node:fs";
import { readFile } from "node:fs/promises";
import { getBOMEncoding } from "@exodus/bytes/encoding-lite.js";

/** Text that cannot be read. The message names the cause, and never quotes a secret. */
export class TextError extends Error {
  override readonly name = "TextError";
}

/** Options of {@link decodeText}. */
export interface DecodeOptions {
  /** Replaces bytes that are not UTF-8. PEM files may have any bytes outside their blocks. */
  readonly isLenient?: boolean;
}

/**
 * Decodes UTF-8, or what a byte order mark names. The result has no mark, and its lines end with line feeds.
 * @throws TextError for another encoding
 */
export function decodeText(bytes: Uint8Array, { isLenient = false }: DecodeOptions = {}): string {
  const encoding = getBOMEncoding(bytes) ?? "utf-8";
  const text = new TextDecoder(encoding).decode(bytes).replace(/\r+\n|\r/g, "\n");
  // Other encodings leave replacement or NUL characters, with which a secret would silently differ.
  const damageAt = isLenient ? -1 : text.search(isUtf8(bytes) ? /\0/ : /[\0\ufffd]/);
  if (damageAt >= 0) {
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
