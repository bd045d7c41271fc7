// LZ4 and Snappy on Node: the kernels, on the event loop.

import { copyOut } from "../../codecs/copy-out.js";
import { readLz4, writeLz4 } from "../../codecs/lz4.js";
import { readSnappy, writeSnappy } from "../../codecs/snappy.js";
import { atOnce } from "../../codecs/steps.js";
import { fastestWorkspaces } from "../../codecs/webassembly-engine.js";
import type { Codec } from "./codec.js";
import { inTurns } from "./in-turns.js";

const blockCodec = (write: typeof writeLz4, read: typeof readLz4): Codec => ({
  compress: async (bytes) => atOnce(copyOut(write(fastestWorkspaces, bytes))),
  decompress: (bytes, maxBytes) => inTurns(copyOut(read(fastestWorkspaces, bytes, maxBytes))),
  decompressBorrowed: (bytes, maxBytes) => inTurns(read(fastestWorkspaces, bytes, maxBytes)),
});

export const lz4: Codec = blockCodec(writeLz4, readLz4);
export const snappy: Codec = blockCodec(writeSnappy, readSnappy);
