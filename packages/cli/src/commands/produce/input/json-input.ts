// `produce --input-format json`: each item of one JSON array is a record's value, or each value of a
// sequence, such as one object or JSON Lines. An item loses its white space and keeps all else, so
// large numbers stay exact. Only one item is in memory at a time.

import { quoteInput } from "@millrace/client-core";
import { peek } from "./input-encoding.js";
import { encodingError, type InputRecord, isText, lineError, type Note } from "./input-line.js";
import { fieldOf } from "./json-field.js";
import { type LineRecordOptions, lineToRecord } from "./line-record.js";
import { noteRecordLines } from "./lines-input.js";

/** A record may have 64 MiB, and its indentation as much again. */
const ITEM_BYTES_MAX = 128 * 1024 * 1024;
/** A longer first line that is an array counts as the whole input. */
const FIRST_LINE_BYTES_MAX = 1024 * 1024;
const INITIAL_BYTES = 256;
const [
  LINE_FEED,
  SPACE,
  QUOTE,
  BACKSLASH,
  COMMA,
  OPEN_ARRAY,
  CLOSE_ARRAY,
  OPEN_OBJECT,
  CLOSE_OBJECT,
] = Buffer.from('\n "\\,[]{}');
const LINES_HINT = "For one JSON value in each line, use --input-format lines.";

const isSpace = (byte: number): boolean =>
  byte === SPACE || byte === LINE_FEED || byte === 0x09 || byte === 0x0d;

/** Collects the bytes of one item. */
class Item {
  readonly line: number;
  #written = Buffer.allocUnsafe(INITIAL_BYTES);
  #writtenBytes = 0;
  #compact = Buffer.allocUnsafe(INITIAL_BYTES);
  #compactBytes = 0;
  #depth = 0;
  #isInString = false;
  #isEscaped = false;

  constructor(line: number) {
    this.line = line;
  }

  /** Whether no string and no bracket is open. */
  get isOutside(): boolean {
    return !this.#isInString && this.#depth <= 0;
  }

  add(byte: number): void {
    if (this.#writtenBytes === this.#written.length) {
      this.#grow();
    }
    this.#written[this.#writtenBytes++] = byte;
    if (this.#isInString || !isSpace(byte)) {
      this.#compact[this.#compactBytes++] = byte;
    }
    if (this.#isInString) {
      this.#isInString = this.#isEscaped || byte !== QUOTE;
      this.#isEscaped = !this.#isEscaped && byte === BACKSLASH;
    } else if (byte === OPEN_ARRAY || byte === OPEN_OBJECT) {
      this.#depth += 1;
    } else if (byte === CLOSE_ARRAY || byte === CLOSE_OBJECT) {
      this.#depth -= 1;
    } else {
      this.#isInString = byte === QUOTE;
    }
  }

  /** Checks the item as it was written, because `1 2` would pass without its space. */
  value(number: number): Buffer {
    const written = this.#written.subarray(0, this.#writtenBytes);
    if (!isText(written)) {
      throw encodingError(this.line);
    }
    try {
      JSON.parse(written.toString());
    } catch {
      const problem =
        written.length === 0
          ? "An item is missing beside a comma."
          : `Item ${number}, which begins in this line, is not JSON.`;
      throw lineError(this.line, problem);
    }
    return this.#compact.subarray(0, this.#compactBytes);
  }

  #grow(): void {
    if (this.#writtenBytes >= ITEM_BYTES_MAX) {
      throw lineError(this.line, `The item that begins here exceeds ${ITEM_BYTES_MAX} bytes.`);
    }
    this.#written = Buffer.concat([this.#written], 2 * this.#writtenBytes);
    this.#compact = Buffer.concat([this.#compact], 2 * this.#writtenBytes);
  }
}

interface Scanner {
  /** Returns the item that this byte ends. */
  push(byte: number): Item | undefined;
  /** Returns the item that the input's end completes. @throws CliError if the input is cut short */
  end(): Item | undefined;
}

class SequenceScanner implements Scanner {
  #line = 1;
  #item: Item | undefined;

  push(byte: number): Item | undefined {
    this.#line += byte === LINE_FEED ? 1 : 0;
    if (isSpace(byte) && this.#item?.isOutside !== false) {
      return this.end();
    }
    this.#item ??= new Item(this.#line);
    this.#item.add(byte);
    const isClosed = byte === CLOSE_OBJECT || byte === CLOSE_ARRAY;
    return isClosed && this.#item.isOutside ? this.end() : undefined;
  }

  end(): Item | undefined {
    const item = this.#item;
    this.#item = undefined;
    return item;
  }
}

class ArrayScanner implements Scanner {
  #line = 1;
  #place: "before" | "first" | "later" | "after" = "before";
  #item: Item | undefined;

  push(byte: number): Item | undefined {
    this.#line += byte === LINE_FEED ? 1 : 0;
    if (this.#item === undefined && (isSpace(byte) || this.#isBracket(byte))) {
      return undefined;
    }
    const item = this.#item ?? new Item(this.#line);
    if (item.isOutside && (byte === COMMA || byte === CLOSE_ARRAY)) {
      this.#place = byte === COMMA ? "later" : "after";
      this.#item = undefined;
      return item;
    }
    this.#item = item;
    item.add(byte);
    return undefined;
  }

  end(): undefined {
    if (this.#place === "first" || this.#place === "later") {
      throw lineError(this.#item?.line ?? this.#line, "The input ends before its array does.");
    }
  }

  /** Whether the byte opens the array, or closes an empty one. */
  #isBracket(byte: number): boolean {
    if (this.#place === "after") {
      throw lineError(this.#line, "The input goes on behind its array.", LINES_HINT);
    }
    if (this.#place === "before" || (this.#place === "first" && byte === CLOSE_ARRAY)) {
      this.#place = byte === OPEN_ARRAY ? "first" : "after";
      return true;
    }
    return false;
  }
}

export interface JsonOptions extends LineRecordOptions {
  /** The field that has each item's key. Dots lead into nested objects. */
  readonly keyField?: string | undefined;
}

function keyOf(value: Buffer, field: string, line: number, number: number): Buffer {
  const { hint, text: key } = fieldOf(value.toString(), field.split("."));
  if (key === undefined) {
    const problem = `Item ${number} has no usable field ${quoteInput(field)} for its key.`;
    throw lineError(line, problem, hint);
  }
  return Buffer.from(key);
}

/** A whole array in the first line, with more behind it, is the first of JSON Lines. */
const ARRAY_LINE = /^\s*\[[^\n]*\][ \t\r]*\n\s*[^\s,\]}]/;

/** Whether the start shows that the input is no array, or has more than its first line. */
const showsLayout = (head: Buffer): boolean =>
  head.length >= FIRST_LINE_BYTES_MAX || /^\s*([^\s[]|\[[^\n]*\n\s*\S)/.test(head.toString());

function scannerFor(head: string): Scanner {
  if (head.trim() === "") {
    throw lineError(1, "The input is empty.", "An array without items is written as [].");
  }
  const isArray = head.trimStart().startsWith("[") && !ARRAY_LINE.test(head);
  return isArray ? new ArrayScanner() : new SequenceScanner();
}

export async function* readJson(
  chunks: AsyncIterable<Buffer>,
  options: JsonOptions,
  note: Note,
): AsyncGenerator<InputRecord> {
  const { keyField } = options;
  const toRecord = lineToRecord(options);
  let count = 0;
  const inputOf = (item: Item): InputRecord => {
    const value = item.value(++count);
    const key = keyField === undefined ? null : keyOf(value, keyField, item.line, count);
    return { line: item.line, record: { ...toRecord(value), key } };
  };
  const { all, head } = await peek(chunks, showsLayout);
  const scanner = scannerFor(head.toString());
  noteRecordLines(head.toString(), note);
  for await (const chunk of all) {
    for (const byte of chunk) {
      const item = scanner.push(byte);
      if (item !== undefined) {
        yield inputOf(item);
      }
    }
  }
  const last = scanner.end();
  if (last !== undefined) {
    yield inputOf(last);
  }
}
