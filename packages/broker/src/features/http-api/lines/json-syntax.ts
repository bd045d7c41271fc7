// Checks the syntax of JSON (RFC 8259) on its bytes. `JSON.parse` builds the value, which can take
// thirty times the size of its text.

const ascii = (text: string): number[] => Array.from(text, (letter) => letter.charCodeAt(0));

const QUOTE = 0x22;
const COMMA = 0x2c;
const COLON = 0x3a;
const BACKSLASH = 0x5c;
const OPEN_ARRAY = 0x5b;
const OPEN_OBJECT = 0x7b;
const CLOSE_OBJECT = 0x7d;
/** A closing bracket has the code of its opening bracket plus two. */
const TO_CLOSE = 2;

const SPACES = ascii(" \t\r\n");
const ESCAPES = ascii('"\\/bfnrt');
const UNICODE_ESCAPE = ascii("u");
const HEX_DIGITS = ascii("0123456789abcdefABCDEF");
const MINUS = ascii("-");
const SIGNS = ascii("+-");
const ZERO = ascii("0");
const POINT = ascii(".");
const EXPONENT = ascii("eE");
const NULL = ascii("null");
const WORDS = [ascii("true"), ascii("false"), NULL];

/** Each method moves behind its part of the text, and returns whether that part was there. */
class Scanner {
  readonly #bytes: Uint8Array;
  #at = 0;

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes;
  }

  /** Skips white space, and returns the next byte without moving behind it. */
  peek(): number | undefined {
    while (this.#oneOf(SPACES)) {}
    return this.#bytes[this.#at];
  }

  punctuation(byte: number): boolean {
    const isThere = this.peek() === byte;
    this.#at += Number(isThere);
    return isThere;
  }

  memberName(): boolean {
    return this.peek() === QUOTE && this.#string() && this.punctuation(COLON);
  }

  scalar(): boolean {
    const first = this.peek();
    const word = WORDS.find(([letter]) => letter === first);
    if (word !== undefined) {
      return word.every((letter) => this.#bytes[this.#at++] === letter);
    }
    return first === QUOTE ? this.#string() : this.#number();
  }

  #string(): boolean {
    for (this.#at++; ;) {
      const byte = this.#bytes[this.#at++] ?? 0;
      if (byte === QUOTE) {
        return true;
      }
      if (byte < 0x20 || (byte === BACKSLASH && !this.#escape())) {
        return false;
      }
    }
  }

  #escape(): boolean {
    return this.#oneOf(UNICODE_ESCAPE)
      ? [1, 2, 3, 4].every(() => this.#oneOf(HEX_DIGITS))
      : this.#oneOf(ESCAPES);
  }

  #number(): boolean {
    this.#oneOf(MINUS);
    const hasInteger = this.#oneOf(ZERO) || this.#digits();
    if (!hasInteger || (this.#oneOf(POINT) && !this.#digits())) {
      return false;
    }
    if (!this.#oneOf(EXPONENT)) {
      return true;
    }
    this.#oneOf(SIGNS);
    return this.#digits();
  }

  #digits(): boolean {
    const start = this.#at;
    while (isDigit(this.#bytes[this.#at])) {
      this.#at++;
    }
    return this.#at > start;
  }

  #oneOf(choices: readonly number[]): boolean {
    const isThere = choices.includes(this.#bytes[this.#at] ?? -1);
    this.#at += Number(isThere);
    return isThere;
  }
}

const isDigit = (byte = 0): boolean => byte >= 0x30 && byte <= 0x39;

/** The brackets that close the open arrays and objects, at one bit each. */
class Closers {
  #bits = new Uint8Array(8);
  #depth = 0;

  get innermost(): number | undefined {
    const at = this.#depth - 1;
    const isObject = ((this.#bits[at >> 3] ?? 0) >> (at & 7)) & 1;
    return at < 0 ? undefined : (isObject === 1 ? OPEN_OBJECT : OPEN_ARRAY) + TO_CLOSE;
  }

  push(closer: number): void {
    const [index, bit] = [this.#depth >> 3, 1 << (this.#depth & 7)];
    if (index === this.#bits.length) {
      const full = this.#bits;
      this.#bits = new Uint8Array(2 * index);
      this.#bits.set(full);
    }
    const others = (this.#bits[index] ?? 0) & ~bit;
    this.#bits[index] = closer === CLOSE_OBJECT ? others | bit : others;
    this.#depth++;
  }

  pop(): void {
    this.#depth--;
  }
}

/** Returns whether UTF-8 text is one JSON value other than `null`. */
export function isJsonValue(bytes: Uint8Array): boolean {
  const text = new Scanner(bytes);
  const closers = new Closers();
  if (text.peek() === NULL[0]) {
    return false;
  }
  for (;;) {
    if (closers.innermost === CLOSE_OBJECT && !text.memberName()) {
      return false;
    }
    const first = text.peek();
    if (first === OPEN_ARRAY || first === OPEN_OBJECT) {
      text.punctuation(first);
      if (!text.punctuation(first + TO_CLOSE)) {
        closers.push(first + TO_CLOSE);
        continue;
      }
    } else if (!text.scalar()) {
      return false;
    }
    while (closers.innermost !== undefined && text.punctuation(closers.innermost)) {
      closers.pop();
    }
    if (closers.innermost === undefined || !text.punctuation(COMMA)) {
      return closers.innermost === undefined && text.peek() === undefined;
    }
  }
}
