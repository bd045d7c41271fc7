// Reads CBOR that `check.ts` has accepted, and no other: it holds no length and no text against the
// rules again. Each method asks for one kind of item. When the next item is of another kind, the
// method answers `undefined`, and the item is still the next.

import { createTextDecoder } from "@millrace/runtime";
import { isAscii } from "../bytes/utf8.js";
import { below } from "../schema-mismatch.js";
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
  TEXT,
  TRUE,
  UNSIGNED,
} from "./head.js";

/** Up to here making a text of its characters beats the platform's decoder. */
const SHORT_TEXT = 24;

const utf8 = createTextDecoder();

/** Reads one item after the other. */
export class CborReader {
  readonly bytes: Uint8Array;
  /** Where the next item begins. */
  position: number;

  constructor(bytes: Uint8Array, position = 0) {
    this.bytes = bytes;
    this.position = position;
  }

  integer(): number | undefined {
    const initial = this.bytes[this.position] as number;
    if (initial < 24 || initial === MINUS_ONE) {
      this.position++;
      return initial < 24 ? initial : -1;
    }
    const type = initial >> 5;
    if (type > NEGATIVE) {
      return undefined;
    }
    const argument = argumentOf(this);
    return type === UNSIGNED ? argument : -1 - argument;
  }

  boolean(): boolean | undefined {
    const initial = this.bytes[this.position];
    if (initial !== TRUE && initial !== FALSE) {
      return undefined;
    }
    this.position++;
    return initial === TRUE;
  }

  /** Whether it was `null`. */
  null(): boolean {
    const isNull = this.bytes[this.position] === NULL;
    if (isNull) {
      this.position++;
    }
    return isNull;
  }

  text(): string | undefined {
    if (typeOf(this) !== TEXT) {
      return undefined;
    }
    const length = argumentOf(this);
    const start = this.position;
    this.position = start + length;
    return (
      (length <= SHORT_TEXT ? asciiText(this.bytes, start, length) : undefined) ??
      utf8.decode(this.bytes.subarray(start, this.position))
    );
  }

  /** A view of the content. */
  byteString(): Uint8Array | undefined {
    if (typeOf(this) !== BYTES) {
      return undefined;
    }
    const length = argumentOf(this);
    this.position += length;
    return this.bytes.subarray(this.position - length, this.position);
  }

  /** Steps over the head of a list and answers how many items follow that belong to it. */
  array(): number | undefined {
    return typeOf(this) === ARRAY ? argumentOf(this) : undefined;
  }

  /** Steps over the head of a map and answers how many entries follow, each a text and an item. */
  map(): number | undefined {
    return typeOf(this) === MAP ? argumentOf(this) : undefined;
  }

  /** Steps over the next item, a text, if it is this one. `expected` is ASCII. */
  isText(expected: string): boolean {
    const start = this.position;
    const length = argumentOf(this);
    const isSame = length === expected.length && isAscii(this.bytes, this.position, expected);
    this.position = isSame ? this.position + length : start;
    return isSame;
  }

  /** Steps over the next item if it has these bytes. */
  isItem(item: Uint8Array): boolean {
    for (let index = 0; index < item.length; index++) {
      if (this.bytes[this.position + index] !== item[index]) {
        return false;
      }
    }
    this.position += item.length;
    return true;
  }

  /** Reads the next item of any kind as a plain value. */
  value(): unknown {
    const length = this.array();
    if (length !== undefined) {
      return Array.from({ length }, () => this.value());
    }
    const size = this.map();
    if (size !== undefined) {
      return Object.fromEntries(Array.from({ length: size }, () => [this.text(), this.value()]));
    }
    return this.null()
      ? null
      : (this.integer() ?? this.text() ?? this.boolean() ?? this.byteString());
  }

  /**
   * Steps over `count` items of any kind, with all that is in them. Returns whether a text among
   * them begins with U+FEFF.
   */
  skip(count: number): boolean {
    let hasByteOrderMark = false;
    for (let left = count; left > 0; left--) {
      const type = typeOf(this);
      const argument = argumentOf(this);
      if (type === BYTES || type === TEXT) {
        hasByteOrderMark ||= type === TEXT && argument >= 3 && this.#isAtByteOrderMark();
        this.position += argument;
      } else if (type === ARRAY) {
        left += argument;
      } else if (type === MAP) {
        left += argument * 2;
      }
    }
    return hasByteOrderMark;
  }

  #isAtByteOrderMark(): boolean {
    const { bytes, position } = this;
    return bytes[position] === 0xef && bytes[position + 1] === 0xbb && bytes[position + 2] === 0xbf;
  }
}

// Functions, not private methods: those look at their receiver at each call until the caller is
// compiled.

const typeOf = ({ bytes, position }: CborReader): number => (bytes[position] as number) >> 5;

/** Steps over a head. */
function argumentOf(reader: CborReader): number {
  const information = (reader.bytes[reader.position++] as number) & 0x1f;
  if (information < 24) {
    return information;
  }
  const at = reader.position;
  reader.position = at + argumentSize(information);
  return readArgument(reader.bytes, at, information);
}

/** The text, unless there is another character than ASCII's in it. */
function asciiText(bytes: Uint8Array, start: number, length: number): string | undefined {
  const codes = new Array<number>(length);
  for (let index = 0; index < length; index++) {
    const code = bytes[start + index] as number;
    if (code >= 0x80) {
      return undefined;
    }
    codes[index] = code;
  }
  return String.fromCharCode(...codes);
}

/**
 * One item that `check.ts` has accepted, not yet read. It is a view of the bytes that it came in.
 */
export class CborItem {
  readonly #bytes: Uint8Array;
  readonly #position: number;

  constructor(bytes: Uint8Array, position = 0) {
    this.#bytes = bytes;
    this.#position = position;
  }

  /**
   * @throws ProtocolError `INVALID_REQUEST` naming the first field that does not fit, by its path
   *   from `path` on.
   */
  as<Codec extends { read(reader: CborReader): unknown }>(
    codec: Codec,
    path: string,
  ): ReturnType<Codec["read"]> {
    try {
      const value = codec.read(new CborReader(this.#bytes, this.#position));
      return value as ReturnType<Codec["read"]>;
    } catch (error) {
      throw below(error, path);
    }
  }
}
