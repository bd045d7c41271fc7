// `produce --input-format json`: each item of one JSON array is a record's value. An item loses its
// white space and keeps all else, so large numbers stay exact. Only one item is in memory at a time.

import { isUtf8 } from "node:buffer";
import { quoteInput } from "@millrace/client-core/internal";
import { encodingError, type InputRecord, lineError } from "./input-line.js";
import { fieldOf } from "./json-field.js";
import { type LineRecordOptions, lineToRecord } from "./line-record.js";

/** A record may have 64 MiB, and its indentation as much again. */
const ITEM_BYTES_MAX = 128 * 1024 * 1024;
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

  endsBefore(byte: number): boolean {
    return !this.#isInString && this.#depth <= 0 && (byte === COMMA || byte === CLOSE_ARRAY);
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
    if (!isUtf8(written)) {
      throw encodingError(this.line);
    }
    try {
      JSON.parse(written.toString());
    } catch {
      const problem =
        written.length === 0
          ? "An item is missing beside a comma."
          : `Item ${number} of the array, which begins in this line, is not JSON.`;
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

class ArrayScanner {
  #line = 1;
  #place: "before" | "first" | "later" | "after" = "before";
  #item: Item | undefined;

  /** Returns the item that this byte ends. */
  push(byte: number): Item | undefined {
    this.#line += byte === LINE_FEED ? 1 : 0;
    if (this.#item === undefined && (isSpace(byte) || this.#isBracket(byte))) {
      return undefined;
    }
    const item = this.#item ?? new Item(this.#line);
    if (item.endsBefore(byte)) {
      this.#place = byte === COMMA ? "later" : "after";
      this.#item = undefined;
      return item;
    }
    this.#item = item;
    item.add(byte);
    return undefined;
  }

  end(): void {
    if (this.#place === "before") {
      throw lineError(1, "The input is empty.", "An array without items is written as [].");
    }
    if (this.#place === "first" || this.#place === "later") {
      throw lineError(this.#item?.line ?? this.#line, "The input ends before its array does.");
    }
  }

  /** Whether the byte opens the array, or closes an empty one. */
  #isBracket(byte: number): boolean {
    if (this.#place === "after" || (this.#place === "before" && byte !== OPEN_ARRAY)) {
      const problem =
        this.#place === "after"
          ? "The input goes on behind its array."
          : "The input is no JSON array.";
      throw lineError(this.#line, problem, LINES_HINT);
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

export async function* readJsonArray(
  chunks: AsyncIterable<Buffer>,
  options: JsonOptions,
): AsyncGenerator<InputRecord> {
  const { keyField } = options;
  const toRecord = lineToRecord(options);
  const scanner = new ArrayScanner();
  let count = 0;
  for await (const chunk of chunks) {
    for (const byte of chunk) {
      const item = scanner.push(byte);
      if (item !== undefined) {
        const value = item.value(++count);
        const key = keyField === undefined ? null : keyOf(value, keyField, item.line, count);
        yield { line: item.line, record: { ...toRecord(value), key } };
      }
    }
  }
  scanner.end();
}
