// Writes CBOR items, each in the fewest bytes (RFC 8949, section 4.2.1): equal lists of numbers,
// texts and byte strings have equal bytes in every version. Keys of records in compacted topics
// rely on it, since compaction compares their bytes.

import { writeUtf8 } from "../bytes/utf8.js";
import { unwritable } from "../schema-mismatch.js";
import {
  ARRAY,
  BYTES,
  FALSE,
  HEAD_BYTES_MAX,
  headSize,
  MAP,
  NEGATIVE,
  NULL,
  TEXT,
  TRUE,
  UNSIGNED,
  writeHead,
} from "./head.js";

/** Small messages share memory of this size. */
const SLAB_BYTES = 8192;

/** Writes one message after the other. */
export class CborWriter {
  #bytes = new Uint8Array(SLAB_BYTES);
  /** Where the message under way begins. */
  #start = 0;
  #position = 0;

  /** Begins a message, and forgets one that an error interrupted. */
  begin(): this {
    this.#position = this.#start;
    return this;
  }

  /** The message. Nothing is written to its bytes again. */
  finish(): Uint8Array {
    const message = this.#bytes.subarray(this.#start, this.#position);
    if (this.#bytes.length > SLAB_BYTES) {
      this.#bytes = new Uint8Array(SLAB_BYTES);
      this.#position = 0;
    }
    this.#start = this.#position;
    return message;
  }

  /** @throws MillraceError `INVALID_ARGUMENT` when it is no safe integer, or -0. */
  integer(value: number): void {
    if (!Number.isSafeInteger(value) || Object.is(value, -0)) {
      throw unwritable("", `a safe integer, got ${Object.is(value, -0) ? "-0" : String(value)}`);
    }
    this.#head(value < 0 ? NEGATIVE : UNSIGNED, value < 0 ? -1 - value : value);
  }

  simple(value: boolean | null): void {
    this.reserve(1);
    this.#bytes[this.#position++] = value === null ? NULL : value ? TRUE : FALSE;
  }

  /** The name of a schema's field, which is ASCII. */
  name(name: string): void {
    this.reserve(HEAD_BYTES_MAX + name.length);
    const bytes = this.#bytes;
    const at = writeHead(bytes, this.#position, TEXT, name.length);
    for (let index = 0; index < name.length; index++) {
      bytes[at + index] = name.charCodeAt(index);
    }
    this.#position = at + name.length;
  }

  /** Half of a surrogate pair without the other becomes U+FFFD. */
  text(value: string): void {
    // UTF-8 takes at most three bytes a UTF-16 unit.
    this.reserve(HEAD_BYTES_MAX + value.length * 3);
    const bytes = this.#bytes;
    const likelyAt = this.#position + headSize(value.length);
    const length = writeUtf8(bytes, likelyAt, value);
    const contentAt = this.#position + headSize(length);
    if (contentAt !== likelyAt) {
      bytes.copyWithin(contentAt, likelyAt, likelyAt + length);
    }
    writeHead(bytes, this.#position, TEXT, length);
    this.#position = contentAt + length;
  }

  bytes(value: Uint8Array): void {
    this.bytesHead(value.length);
    this.encoded(value);
  }

  /** The head of a byte string whose content the caller sends behind the message. */
  bytesHead(length: number): void {
    this.#head(BYTES, length);
  }

  /** Makes the empty byte string that was written last the head of one with this length. */
  fillBytesHead(length: number): void {
    this.#position--;
    this.bytesHead(length);
  }

  /** The head of a list. Its items come next. */
  array(length: number): void {
    this.#head(ARRAY, length);
  }

  /** The head of a map. Its entries come next, each a text and an item. */
  map(size: number): void {
    this.#head(MAP, size);
  }

  /** Items that are CBOR already. */
  encoded(items: Uint8Array): void {
    this.reserve(items.length);
    this.#bytes.set(items, this.#position);
    this.#position += items.length;
  }

  /** Puts items that are CBOR already into the list that was written last, which is empty. */
  fillList(items: readonly Uint8Array[]): void {
    this.#position--;
    this.array(items.length);
    this.reserve(items.reduce((sum, { length }) => sum + length, 0));
    for (const item of items) {
      this.encoded(item);
    }
  }

  /** Makes room for `length` more bytes at once. */
  reserve(length: number): void {
    const needed = this.#position - this.#start + length;
    if (this.#start + needed > this.#bytes.length) {
      const larger = new Uint8Array(needed < SLAB_BYTES / 2 ? SLAB_BYTES : needed * 2);
      larger.set(this.#bytes.subarray(this.#start, this.#position));
      this.#bytes = larger;
      this.#position -= this.#start;
      this.#start = 0;
    }
  }

  #head(type: number, argument: number): void {
    if (this.#position + HEAD_BYTES_MAX > this.#bytes.length) {
      this.reserve(HEAD_BYTES_MAX);
    }
    if (argument < 24) {
      this.#bytes[this.#position++] = (type << 5) | argument;
    } else {
      this.#position = writeHead(this.#bytes, this.#position, type, argument);
    }
  }
}
