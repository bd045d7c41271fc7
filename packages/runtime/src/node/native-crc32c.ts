// The CRC-32C of @node-rs/crc32, which uses the processor's instruction, if that optional
// dependency of the server and the CLI is installed; otherwise the one in WebAssembly. The loaded
// module must first pass known test vectors: every reader would find a wrong checksum, but too late.

import { crc32c as portable } from "../crc32c.js";
import { webAssemblyCrc32c } from "./webassembly-crc32c.js";

export type Crc32c = (bytes: Uint8Array, seed?: number) => number;

/**
 * Below it the call into native code costs more than it wins: 96 ns against 72 for 128 bytes, 223
 * against 493 for 1 KiB.
 */
const NATIVE_FROM_BYTES = 512;

/** The test of the module gives about this much to the portable CRC. */
const LOAD_AFTER_BYTES = 64 * 1024;

/** Lengths around which implementations switch between loops. */
const PROBE_BYTES = [0, 1, 7, 8, 9, 255, 512, 1_025, 70_001];

/**
 * The module, or undefined where it is not installed or does not load (another platform's binary,
 * say).
 */
function load(): unknown {
  try {
    // With an imported `createRequire`, webpack would try to bundle the binary, and fail.
    return process.getBuiltinModule("node:module").createRequire(import.meta.url)("@node-rs/crc32");
  } catch {
    // Optional.
    return undefined;
  }
}

function isRight(native: Crc32c): boolean {
  const bytes = new Uint8Array(Math.max(...PROBE_BYTES) + 1);
  for (let at = 0; at < bytes.length; at++) {
    bytes[at] = at * 31 + (at >> 8);
  }
  try {
    return PROBE_BYTES.every((length, index) => {
      // From the second byte on: not aligned.
      const probe = bytes.subarray(1, 1 + length);
      const seed = index % 2 === 0 ? 0 : 0xfedc_ba98;
      return native(probe, seed) === portable(probe, seed);
    });
  } catch {
    return false;
  }
}

/** The fastest that `module` makes possible; whatever `module` is, the results are right. */
export function fastestCrc32c(module: unknown = load()): Crc32c {
  const native = (module as { crc32c?: unknown } | undefined)?.crc32c;
  if (typeof native !== "function" || !isRight(native as Crc32c)) {
    return webAssemblyCrc32c;
  }
  const crc32c = native as Crc32c;
  return (bytes, seed = 0) =>
    bytes.length < NATIVE_FROM_BYTES ? portable(bytes, seed) : crc32c(bytes, seed);
}

/** Returns a CRC that loads and tests the fastest one only when enough bytes have come to repay that. */
export function deferredCrc32c(loadFastest: () => Crc32c = fastestCrc32c): Crc32c {
  let fastest: Crc32c | undefined;
  let seenBytes = 0;
  return (bytes, seed = 0) => {
    if (fastest === undefined) {
      seenBytes += bytes.length;
      if (seenBytes < LOAD_AFTER_BYTES) {
        return portable(bytes, seed);
      }
      fastest = loadFastest();
    }
    return fastest(bytes, seed);
  };
}
