// Turns the input of `produce` into UTF-8 without a byte-order mark. Binary input stays as it is.

import { byteOrderMarkOf, unmarkedUtf16Of } from "@millrace/server/internal";
import { InvalidArgumentError } from "commander";
import { CliError } from "../../../cli-error.js";
import { exitCodes } from "../../../exit-codes.js";
import type { Note } from "./input-line.js";

export interface EncodingOptions {
  /** `binary`, or a label of `TextDecoder`. Undefined: the first bytes decide. */
  readonly encoding: string | undefined;
  /** The format is text, so a byte-order mark cannot be the start of a binary value. */
  readonly isText: boolean;
  readonly note: Note;
}

const LINE_FEED = 0x0a;
/** The encoding is chosen from at most this many bytes. */
const SAMPLE_BYTES = 4_096;
/** Control characters that text does not have: all but tab, line breaks, form feed and escape. */
// biome-ignore lint/suspicious/noControlCharactersInRegex: control characters are what this finds.
const BINARY = /[\u0000-\u0008\u000e-\u001a\u001c-\u001f]/;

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

function isTextIn(encoding: string, head: Buffer): boolean {
  // Binary lines end with a bare line feed, which no line in little-endian UTF-16 does.
  if (
    encoding === "utf-32" ||
    (encoding === "utf-16le" && head.at(-1) === LINE_FEED && head.length % 2 === 0)
  ) {
    return false;
  }
  try {
    const decoder = new TextDecoder(encoding, { fatal: true });
    const text = decoder.decode(head.subarray(0, SAMPLE_BYTES), { stream: true });
    return /[\n -~]|^$/.test(text) && !BINARY.test(text);
  } catch {
    return false;
  }
}

/** Returns the encoding that the first bytes show, or undefined if the bytes are to stay. */
function detectEncoding(head: Buffer, isText: boolean): string | undefined {
  const marked = byteOrderMarkOf(head)?.encoding;
  const encoding = marked ?? unmarkedUtf16Of(head);
  if (encoding === "utf-32" && isText) {
    throw new CliError("The input is UTF-32.", {
      exitCode: exitCodes.DATA,
      hint: "Save it as UTF-8.",
    });
  }
  if (encoding === undefined || isText) {
    return encoding;
  }
  // Without a mark only a line feed of two bytes tells UTF-16 from values that NUL bytes divide.
  const isPlausible =
    marked !== undefined || head.includes(encoding === "utf-16le" ? "\n\0" : "\0\n");
  return isPlausible && isTextIn(encoding, head) ? encoding : undefined;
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

/** A slow pipe is held up only while its bytes could be the start of a marked or UTF-16 text. */
function isEnoughToDetect(head: Buffer): boolean {
  const [first = 0, second = 0] = head;
  const isPlain = first !== 0 && first < 0xef && second !== 0;
  const lineFeedAt = head.indexOf(LINE_FEED);
  const isLineWhole = lineFeedAt >= 0 && (head.length % 2 === 0 || !head.includes(0));
  return isPlain || isLineWhole || head.length >= SAMPLE_BYTES;
}

export async function* decodeInput(
  chunks: AsyncIterable<Buffer>,
  options: EncodingOptions,
): AsyncGenerator<Buffer> {
  if (options.encoding === "binary") {
    yield* chunks;
    return;
  }
  const { head, all } = await peek(chunks, isEnoughToDetect);
  const encoding = options.encoding ?? detectEncoding(head, options.isText);
  if (encoding !== undefined && encoding !== "utf-8") {
    if (options.encoding === undefined && !options.isText) {
      options.note(`the input is read as ${encoding}; --encoding binary keeps its bytes.`);
    }
    yield* transcode(all, encoding);
    return;
  }
  const mark = byteOrderMarkOf(head);
  let skipped = encoding !== undefined && mark?.encoding === encoding ? mark.bytes.length : 0;
  for await (const chunk of all) {
    yield chunk.subarray(skipped);
    skipped = 0;
  }
}
