// The CRC-32C without native code: long inputs are folded in WebAssembly, where the platform has it.

import { FOLD_BYTES_MIN, FOLD_MEMORY_BYTES, foldingCrc32c } from "../codecs/folding-crc32c.js";
import { webAssemblyEngine } from "../codecs/webassembly-engine.js";
import { crc32c } from "../crc32c.js";

let forLongInputs: typeof crc32c | undefined;

function load(): typeof crc32c {
  const instance = webAssemblyEngine(FOLD_MEMORY_BYTES);
  return instance === undefined ? crc32c : foldingCrc32c(instance);
}

export function webAssemblyCrc32c(bytes: Uint8Array, seed = 0): number {
  if (bytes.length < FOLD_BYTES_MIN) {
    return crc32c(bytes, seed);
  }
  forLongInputs ??= load();
  return forLongInputs(bytes, seed);
}
