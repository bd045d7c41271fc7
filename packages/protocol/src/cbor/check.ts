// Walks a CBOR item (RFC 8949) before anything reads it and refuses whatever Millrace does not use,
// so that the reader meets nothing but small, well-formed, boring input: definite lengths, no tags,
// no floats, no simple values but false, true and null, integers within +-(2^53-1), text keys
// without duplicates, valid UTF-8. Every length is held against the bytes that are there, depth and
// number of items are bounded, and a byte string is stepped over without being touched: the walk
// costs nothing for records, however large.

import { isAscii, isUtf8 } from "../bytes/utf8.js";
import { type ErrorName, ProtocolError } from "../errors.js";
import { CBOR_DEPTH_MAX, CBOR_ITEMS_MAX, CBOR_KEY_BYTES_MAX } from "../limits.js";
import {
  ARRAY,
  argumentSize,
  BYTES,
  FALSE,
  MAP,
  MINUS_ONE,
  NEGATIVE,
  NULL,
  readArgument,
  TAG,
  TEXT,
  UNSIGNED,
} from "./head.js";

export interface CborLimits {
  /** Elements, keys and values in all. Default `CBOR_ITEMS_MAX`. */
  readonly maxItems?: number;
  /** Nested arrays and maps. Default `CBOR_DEPTH_MAX`. */
  readonly maxDepth?: number;
}

const HALF_FLOAT = 0xf9;
const DOUBLE_FLOAT = 0xfb;

/** Up to this many keys are compared pairwise; more go through a Set. */
const COMPARED_KEYS_MAX = 24;

/**
 * Begin and end of the keys of each map under way, those of a map within another behind the
 * other's. For all messages, since one at a time is walked: lists of their own would be half of a
 * small message's garbage.
 */
const keyPlaces: number[] = [];

const dangerousKeys: readonly string[] = ["__proto__", "constructor", "prototype"];

/**
 * Whether a receiver takes this text as a map's key, before it is sent. A UTF-16 unit counts as the
 * three bytes that it may take.
 */
export const isKey = (text: string): boolean =>
  text.length * 3 <= CBOR_KEY_BYTES_MAX && !dangerousKeys.includes(text);

/** One walk over one message. Positions are byte positions in `bytes`. */
export class CborChecker {
  readonly bytes: Uint8Array;
  position = 0;
  #itemsLeft: number;
  /** How much of `keyPlaces` is in use. */
  #placesEnd = 0;
  readonly #maxDepth: number;
  readonly #errorCode: ErrorName;

  constructor(bytes: Uint8Array, limits: CborLimits, errorCode: ErrorName) {
    this.bytes = bytes;
    this.#itemsLeft = limits.maxItems ?? CBOR_ITEMS_MAX;
    this.#maxDepth = limits.maxDepth ?? CBOR_DEPTH_MAX;
    this.#errorCode = errorCode;
  }

  refuse(problem: string, at = this.position): ProtocolError {
    return new ProtocolError(this.#errorCode, `malformed CBOR at byte ${at}: ${problem}`, {
      details: { position: at },
    });
  }

  /** Steps over one item of any kind, all checked. `depth` counts the arrays and maps around it. */
  skipItem(depth: number): void {
    const at = this.position++;
    const initial = this.bytes[at] ?? this.#cutOff(at);
    if (initial < 24 || initial === MINUS_ONE) {
      return;
    }
    switch (initial >> 5) {
      case UNSIGNED:
      case NEGATIVE:
        this.#argument(initial);
        return;
      case BYTES:
        this.#skipString(this.#argument(initial), at);
        return;
      case TEXT:
        this.#skipText(initial, at);
        return;
      case ARRAY:
        this.#skipArray(this.#argument(initial), depth);
        return;
      case MAP:
        this.#skipMap(this.#argument(initial), depth);
        return;
      case TAG:
        throw this.refuse("tags are not allowed", at);
      default:
        if (initial >= HALF_FLOAT && initial <= DOUBLE_FLOAT) {
          throw this.refuse("floats are not allowed; write whole numbers as integers", at);
        }
        if (initial < FALSE || initial > NULL) {
          throw this.refuse("only false, true and null of the simple values are allowed", at);
        }
    }
  }

  /**
   * Reads the head of an array and returns its length, which fits into the bytes and the items
   * left.
   */
  openArray(expected: string): number {
    const at = this.position++;
    const initial = this.bytes[at] ?? this.#cutOff(at);
    if (initial >> 5 !== ARRAY) {
      throw this.refuse(`expected ${expected}`, at);
    }
    const length = this.#argument(initial);
    this.#take(length, length);
    return length;
  }

  /** Reads an integer. */
  readInteger(expected: string): number {
    const at = this.position++;
    const initial = this.bytes[at] ?? this.#cutOff(at);
    if (initial >> 5 > NEGATIVE) {
      throw this.refuse(`expected ${expected}`, at);
    }
    const value = this.#argument(initial);
    return initial >> 5 === UNSIGNED ? value : -1 - value;
  }

  /** Steps over the head and content of a byte string; returns a view of the content. */
  readBytes(expected: string): Uint8Array {
    const at = this.position++;
    const initial = this.bytes[at] ?? this.#cutOff(at);
    if (initial >> 5 !== BYTES) {
      throw this.refuse(`expected ${expected}`, at);
    }
    const length = this.#argument(initial);
    this.#skipString(length, at);
    return this.bytes.subarray(this.position - length, this.position);
  }

  /** @throws ProtocolError when bytes are left. */
  finish(): void {
    if (this.position !== this.bytes.length) {
      throw this.refuse(`${this.bytes.length - this.position} bytes follow the item`);
    }
  }

  #cutOff(at: number): never {
    throw this.refuse("the item is cut off", at);
  }

  /** The argument of an initial byte: the value itself, or the 1, 2, 4 or 8 bytes behind it. */
  #argument(initial: number): number {
    const information = initial & 0x1f;
    if (information < 24) {
      return information;
    }
    if (information > 27) {
      throw this.refuse(
        information === 31 ? "indefinite lengths are not allowed" : "a reserved length code",
        this.position - 1,
      );
    }
    const at = this.position;
    const end = at + argumentSize(information);
    if (end > this.bytes.length) {
      this.#cutOff(at);
    }
    this.position = end;
    const value = readArgument(this.bytes, at, information);
    const isNegative = initial >> 5 === NEGATIVE;
    if (value < 0 || !Number.isSafeInteger(isNegative ? value + 1 : value)) {
      throw this.refuse("a number beyond 2^53-1", at - 1);
    }
    return value;
  }

  #skipString(length: number, at: number): void {
    if (length > this.bytes.length - this.position) {
      throw this.refuse(`a string of ${length} bytes does not fit`, at);
    }
    this.position += length;
  }

  /** Returns the position of the text's content. */
  #skipText(initial: number, at: number): number {
    const length = this.#argument(initial);
    this.#skipString(length, at);
    if (!isUtf8(this.bytes, this.position - length, this.position)) {
      throw this.refuse("text that is not UTF-8", at);
    }
    return this.position - length;
  }

  #skipArray(length: number, depth: number): void {
    this.#enter(depth);
    this.#take(length, length);
    for (let index = 0; index < length; index++) {
      this.skipItem(depth + 1);
    }
  }

  #skipMap(size: number, depth: number): void {
    this.#enter(depth);
    this.#take(size * 2, size);
    const keys = size > COMPARED_KEYS_MAX ? new Set<string>() : undefined;
    const placesAt = this.#placesEnd;
    for (let index = 0; index < size; index++) {
      const at = this.position++;
      const initial = this.bytes[at] ?? this.#cutOff(at);
      if (initial >> 5 !== TEXT) {
        throw this.refuse("a key that is not text", at);
      }
      const start = this.#skipText(initial, at);
      this.#checkKey(start, this.position);
      if (keys === undefined) {
        if (this.#isAmong(placesAt, start)) {
          throw this.refuse("a key occurs twice", at);
        }
        keyPlaces[this.#placesEnd++] = start;
        keyPlaces[this.#placesEnd++] = this.position;
      } else {
        this.#addKey(keys, start, this.position);
      }
      this.skipItem(depth + 1);
    }
    this.#placesEnd = placesAt;
  }

  #enter(depth: number): void {
    if (depth >= this.#maxDepth) {
      throw this.refuse(`nested more than ${this.#maxDepth} deep`);
    }
  }

  /** Books `items`, each of which takes a byte at least. */
  #take(items: number, entries: number): void {
    if (items > this.bytes.length - this.position) {
      throw this.refuse(`${entries} entries do not fit`);
    }
    this.#itemsLeft -= items;
    if (this.#itemsLeft < 0) {
      throw this.refuse("too many items");
    }
  }

  /** Refuses keys out of all proportion, and names that would reach an object's prototype. */
  #checkKey(start: number, end: number): void {
    const length = end - start;
    if (length > CBOR_KEY_BYTES_MAX) {
      throw this.refuse(`a key of ${length} bytes`, start);
    }
    for (let index = 0; index < dangerousKeys.length; index++) {
      const key = dangerousKeys[index] as string;
      if (length === key.length && isAscii(this.bytes, start, key)) {
        throw this.refuse(`the key ${key} is not allowed`, start);
      }
    }
  }

  /**
   * Whether the key that begins at `start` and ends here is one of those whose places are kept from
   * `placesAt` on.
   */
  #isAmong(placesAt: number, start: number): boolean {
    const length = this.position - start;
    for (let index = placesAt; index < this.#placesEnd; index += 2) {
      const other = keyPlaces[index] as number;
      const end = keyPlaces[index + 1] as number;
      if (end - other === length && this.#isSame(other, start, length)) {
        return true;
      }
    }
    return false;
  }

  #isSame(left: number, right: number, length: number): boolean {
    for (let index = 0; index < length; index++) {
      if (this.bytes[left + index] !== this.bytes[right + index]) {
        return false;
      }
    }
    return true;
  }

  #addKey(keys: Set<string>, start: number, end: number): void {
    const key = this.#asLatin1(start, end);
    if (keys.has(key)) {
      throw this.refuse("a key occurs twice", start);
    }
    keys.add(key);
  }

  /** One character a byte: cheap, and different for different bytes. */
  #asLatin1(start: number, end: number): string {
    let text = "";
    for (let at = start; at < end; at++) {
      text += String.fromCharCode(this.bytes[at] as number);
    }
    return text;
  }
}

/**
 * Checks that `bytes` are one item of the kind Millrace uses, and nothing more.
 * @throws ProtocolError `INVALID_REQUEST` naming the first problem and its position.
 */
export function checkCbor(bytes: Uint8Array, limits: CborLimits = {}): void {
  const checker = new CborChecker(bytes, limits, "INVALID_REQUEST");
  checker.skipItem(0);
  checker.finish();
}
