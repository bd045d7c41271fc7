// Typed arrays that grow, and that lie one behind the other in a file. They keep the machine's byte
// order, so a file is used as it was read.

type Column = Float64Array | Uint8Array | Uint16Array | Uint32Array;

interface ColumnType<T> {
  new (buffer: ArrayBuffer, byteOffset: number, length: number): T;
}

const ALIGNMENT = 8;
const aligned = (bytes: number): number => Math.ceil(bytes / ALIGNMENT) * ALIGNMENT;

export function resized<T extends Column>(column: T, length: number): T {
  if (column.length === length) {
    return column;
  }
  const copy = new (column.constructor as new (length: number) => T)(length);
  copy.set(column.subarray(0, length));
  return copy;
}

export const bytesOf = ({ buffer, byteLength, byteOffset }: ArrayBufferView): Uint8Array =>
  new Uint8Array(buffer, byteOffset, byteLength);

export function joinColumns(columns: readonly ArrayBufferView[]): Uint8Array {
  const bytes = new Uint8Array(columns.reduce((sum, it) => sum + aligned(it.byteLength), 0));
  let at = 0;
  for (const column of columns) {
    bytes.set(bytesOf(column), at);
    at += aligned(column.byteLength);
  }
  return bytes;
}

/** Reads what `joinColumns` has written. The columns are views of the bytes. */
export class Columns {
  readonly #bytes: Uint8Array;
  #at = 0;

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes.byteOffset % ALIGNMENT === 0 ? bytes : new Uint8Array(bytes);
  }

  next<T extends Column>(type: ColumnType<T>, length: number): T {
    const { buffer, byteOffset } = this.#bytes;
    const column = new type(buffer as ArrayBuffer, byteOffset + this.#at, length);
    this.#at += aligned(column.byteLength);
    return column;
  }
}

export const hasBit = (bits: Uint8Array, index: number): boolean =>
  ((bits[index >> 3] as number) & (1 << (index & 7))) !== 0;

export function setBit(bits: Uint8Array, index: number): void {
  (bits[index >> 3] as number) |= 1 << (index & 7);
}
