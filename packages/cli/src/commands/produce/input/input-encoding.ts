// Turns the input of `produce` into UTF-8 without a byte order mark. Input without a mark stays as it is.

import { getBOMEncoding } from "@exodus/bytes/encoding-lite.js";
import { InvalidArgumentError } from "commander";
import { CliError } from "../../../cli-error.js";
import { exitCodes } from "../../../exit-codes.js";
import type { Note } from "./input-line.js";

export interface EncodingOptions {
  /** `binary`, or a label of `TextDecoder`. Undefined: a byte order mark decides. */
  readonly encoding: string | undefined;
  readonly note: Note;
}

const UTF8_MARK = Buffer.from("\ufeff");

export function parseEncoding(text: string): string {
  try {
    return text === "binary" ? text : new TextDecoder(text).encoding;
  } catch {
    throw new InvalidArgumentError("Expected binary, or an encoding such as windows-1252.");
  }
}

/** Reads the start of a stream until `isEnough`. Returns that start, and the whole stream. */
export async function peek(
  chunks: AsyncIterable<Buffer>,
  isEnough: (head: Buffer) => boolean,
): Promise<{ readonly head: Buffer; readonly all: AsyncIterable<Buffer> }> {
  const iterator = chunks[Symbol.asyncIterator]();
  let head: Buffer = Buffer.alloc(0);
  while (!isEnough(head)) {
    const next = await iterator.next();
    if (next.done === true) {
      break;
    }
    head = Buffer.concat([head, next.value]);
  }
  async function* all(): AsyncGenerator<Buffer> {
    try {
      yield head;
      yield* { [Symbol.asyncIterator]: () => iterator };
    } finally {
      await iterator.return?.();
    }
  }
  return { head, all: all() };
}

async function* transcode(chunks: AsyncIterable<Buffer>, encoding: string): AsyncGenerator<Buffer> {
  const decoder = new TextDecoder(encoding, { fatal: true });
  const decode = (chunk?: Buffer): Buffer => {
    try {
      return Buffer.from(decoder.decode(chunk, { stream: chunk !== undefined }));
    } catch {
      throw new CliError(`The rest of the input is not ${encoding}.`, {
        exitCode: exitCodes.DATA,
        hint: "--encoding names another encoding; --encoding binary keeps the bytes.",
      });
    }
  };
  for await (const chunk of chunks) {
    yield decode(chunk);
  }
  yield decode();
}

/** A slow pipe is held up only while its bytes could be the start of a mark. */
const showsMark = (head: Buffer): boolean =>
  head.length >= UTF8_MARK.length || head.some((byte) => byte < 0x80);

export async function* decodeInput(
  chunks: AsyncIterable<Buffer>,
  options: EncodingOptions,
): AsyncGenerator<Buffer> {
  if (options.encoding === "binary") {
    yield* chunks;
    return;
  }
  const { head, all } = await peek(chunks, showsMark);
  const marked = getBOMEncoding(head);
  const encoding = options.encoding ?? marked ?? "utf-8";
  if (encoding !== "utf-8") {
    if (options.encoding === undefined) {
      options.note(`the input is read as ${encoding}; --encoding binary keeps its bytes.`);
    }
    yield* transcode(all, encoding);
    return;
  }
  // Each format judges its own bytes, so that an error names its line.
  let skipped = marked === "utf-8" ? UTF8_MARK.length : 0;
  for await (const chunk of all) {
    yield chunk.subarray(skipped);
    skipped = 0;
  }
}
