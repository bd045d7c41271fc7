// The kernels: the inner loops of LZ4, Snappy and CRC-32C, on addresses in one memory. This folder
// runs as JavaScript, and `npm run kernels` compiles it to WebAssembly. So it keeps to what means
// the same in both: function declarations, constants, and signed integers of 32 bits.

export { foldCrc32c } from "./crc-fold.js";
export { readLz4Block, writeLz4Block } from "./lz4-block.js";
export { readSnappyElements, writeSnappyElements } from "./snappy-block.js";
