// The memory that the kernels work on when they run as JavaScript. In WebAssembly,
// `assembly/memory.ts` of this package replaces this file. Numbers are little-endian.

export interface Memory {
  readonly bytes: Uint8Array;
  readonly view: DataView;
}

export function createMemory(length: number): Memory {
  const bytes = new Uint8Array(length);
  return { bytes, view: new DataView(bytes.buffer) };
}

const NONE = createMemory(0);
let { bytes, view } = NONE;

/** Binds a kernel to a memory. */
export function withMemory<Addresses extends number[]>(
  memory: Memory,
  kernel: (...addresses: Addresses) => number,
): (...addresses: Addresses) => number {
  return (...addresses) => {
    ({ bytes, view } = memory);
    const result = kernel(...addresses);
    // A large memory must not outlive its job.
    ({ bytes, view } = NONE);
    return result;
  };
}

export const load8 = (at: number): number => view.getUint8(at);
export const load16 = (at: number): number => view.getUint16(at, true);
export const load32 = (at: number): number => view.getInt32(at, true);
export const store8 = (at: number, value: number): void => view.setUint8(at, value);
export const store16 = (at: number, value: number): void => view.setUint16(at, value, true);
export const store32 = (at: number, value: number): void => view.setInt32(at, value, true);

/** Copies 16 bytes. The ranges must not overlap. */
export function copy16(to: number, from: number): void {
  const memory = view;
  memory.setInt32(to, memory.getInt32(from, true), true);
  memory.setInt32(to + 4, memory.getInt32(from + 4, true), true);
  memory.setInt32(to + 8, memory.getInt32(from + 8, true), true);
  memory.setInt32(to + 12, memory.getInt32(from + 12, true), true);
}

/** XORs the 16 bytes at each of five addresses into those at `to`. The ranges must not overlap. */
export function xor16(to: number, a: number, b: number, c: number, d: number, e: number): void {
  for (let at = 0; at < 16; at += 4) {
    const sum = load32(a + at) ^ load32(b + at) ^ load32(c + at) ^ load32(d + at) ^ load32(e + at);
    store32(to + at, load32(to + at) ^ sum);
  }
}

export function copy(to: number, from: number, length: number): void {
  bytes.copyWithin(to, from, from + length);
}

export function clear(at: number, length: number): void {
  bytes.fill(0, at, at + length);
}

/** Returns how many of the 16 bytes at both addresses are equal, up to the first difference. */
export function equalBytes(left: number, right: number): number {
  for (let at = 0; at < 16; at += 4) {
    const difference = load32(left + at) ^ load32(right + at);
    if (difference !== 0) {
      return at + trailingZeroBytes(difference);
    }
  }
  return 16;
}

const trailingZeroBytes = (word: number): number => (31 - Math.clz32(word & -word)) >> 3;

/** Returns the low 32 bits of the product. */
export const multiply = (left: number, right: number): number => Math.imul(left, right);
