// LZ4 and Snappy on Node: the kernels, on the event loop. Much LZ4 is compressed on a thread.

import { copyOut } from "../../codecs/copy-out.js";
import { readLz4, writeLz4 } from "../../codecs/lz4.js";
import { readSnappy, writeSnappy } from "../../codecs/snappy.js";
import { atOnce } from "../../codecs/steps.js";
import { fastestWorkspaces } from "../../codecs/webassembly-engine.js";
import type { Codec } from "./codec.js";
import { inTurns } from "./in-turns.js";
import { Lz4Thread } from "./lz4-thread.js";

const blockCodec = (write: typeof writeLz4, read: typeof readLz4): Codec => ({
  compress: async (bytes) => atOnce(copyOut(write(fastestWorkspaces, bytes))),
  decompress: (bytes, maxBytes) => inTurns(copyOut(read(fastestWorkspaces, bytes, maxBytes))),
  decompressBorrowed: (bytes, maxBytes) => inTurns(read(fastestWorkspaces, bytes, maxBytes)),
});

const inlineLz4 = blockCodec(writeLz4, readLz4);
const thread = new Lz4Thread();

export const lz4: Codec = {
  ...inlineLz4,
  compress(bytes, level) {
    const inline = (): Promise<Uint8Array> => inlineLz4.compress(bytes, level);
    return thread.compress(bytes)?.then((frame) => frame ?? inline()) ?? inline();
  },
};
export const snappy: Codec = blockCodec(writeSnappy, readSnappy);
