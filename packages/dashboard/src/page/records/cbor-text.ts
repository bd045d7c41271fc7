// CBOR in diagnostic notation (RFC 8949, section 8), as far as people look at it.

class Reader {
  readonly #bytes: Uint8Array;
  readonly #view: DataView;
  readonly #isJson: boolean;
  at = 0;

  constructor(bytes: Uint8Array, isJson: boolean) {
    this.#isJson = isJson;
    this.#bytes = bytes;
    this.#view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  }

  /** @throws RangeError behind the end, or when it is no CBOR */
  item(depth = 0): string {
    const head = this.#view.getUint8(this.at);
    this.at += 1;
    const [major, low] = [head >> 5, head & 31];
    if (depth > 32) {
      throw new RangeError("too deep");
    }
    if (major === 7) {
      const text = this.#simple(low);
      return this.#isJson && /^(undefined|NaN|-?Infinity)$/.test(text) ? `"${text}"` : text;
    }
    const value = this.#argument(low);
    const length = Number(value);
    switch (major) {
      case 0:
        return String(value);
      case 1:
        return String(-1n - value);
      case 2:
        return this.#isJson ? `"0x${hex(this.#take(length))}"` : `h'${hex(this.#take(length))}'`;
      case 3:
        return JSON.stringify(new TextDecoder("utf-8", { fatal: true }).decode(this.#take(length)));
      case 4:
        return `[${this.#items(length, depth).join(", ")}]`;
      case 5:
        return `{${this.#items(length * 2, depth)
          .map((item, index) => (index % 2 === 0 ? `${this.#name(item)}: ` : `${item}, `))
          .join("")
          .slice(0, -2)}}`;
      default:
        return this.#isJson ? this.item(depth + 1) : `${value}(${this.item(depth + 1)})`;
    }
  }

  /** JSON allows only strings as names. */
  #name(item: string): string {
    if (!this.#isJson || item.startsWith('"')) {
      return item;
    }
    return /^[[{]/.test(item) ? '""' : `"${item}"`;
  }

  #items(length: number, depth: number): string[] {
    if (length > this.#bytes.length) {
      throw new RangeError("longer than what is there");
    }
    return Array.from({ length }, () => this.item(depth + 1));
  }

  #take(length: number): Uint8Array {
    if (this.at + length > this.#bytes.length) {
      throw new RangeError("longer than what is there");
    }
    this.at += length;
    return this.#bytes.subarray(this.at - length, this.at);
  }

  #argument(low: number): bigint {
    if (low < 24) {
      return BigInt(low);
    }
    const width = 2 ** (low - 24);
    if (low > 27) {
      throw new RangeError("of indefinite length, or no CBOR");
    }
    return this.#take(width).reduce((value, byte) => value * 256n + BigInt(byte), 0n);
  }

  #simple(low: number): string {
    const from = this.at;
    if (low === 26 || low === 27) {
      this.#take(low === 26 ? 4 : 8);
      return String(low === 26 ? this.#view.getFloat32(from) : this.#view.getFloat64(from));
    }
    const word = ["false", "true", "null", "undefined"][low - 20];
    if (word === undefined) {
      throw new RangeError("no value that people use");
    }
    return word;
  }
}

export const hex = (bytes: Uint8Array): string =>
  Array.from(bytes, (byte) => byte.toString(16).padStart(2, "0")).join("");

/** undefined: the bytes are not exactly one CBOR item. */
export const cborText = (bytes: Uint8Array): string | undefined => readWhole(bytes, false);

/** Returns the item as JSON for searching: tags are dropped, and integers keep their digits. */
export const cborAsJson = (bytes: Uint8Array): string | undefined => readWhole(bytes, true);

function readWhole(bytes: Uint8Array, isJson: boolean): string | undefined {
  try {
    const reader = new Reader(bytes, isJson);
    const text = reader.item();
    return reader.at === bytes.length ? text : undefined;
  } catch {
    return undefined;
  }
}
