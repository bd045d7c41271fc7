// LZ4, Snappy and zstd in a page. They run as JavaScript, because a Content-Security-Policy may forbid
// WebAssembly, and the browser reports even an attempt as a violation. The dashboard's build loads
// this file at its first use.

import { copyOut } from "../codecs/copy-out.js";
import { javaScriptWorkspaces } from "../codecs/javascript-engine.js";
import { readLz4, writeLz4 } from "../codecs/lz4.js";
import { readSnappy, writeSnappy } from "../codecs/snappy.js";
import { atOnce } from "../codecs/steps.js";
import { decompressZstd } from "../codecs/zstd/zstd-decompress.js";

type BlockCodec = "lz4" | "snappy";

export function compressBlocks(codec: BlockCodec, bytes: Uint8Array): Uint8Array {
  const write = codec === "lz4" ? writeLz4 : writeSnappy;
  return atOnce(copyOut(write(javaScriptWorkspaces, bytes)));
}

/** @throws ComputeError `MALFORMED`, `TOO_LARGE` */
export function decompressBlocks(
  codec: BlockCodec,
  bytes: Uint8Array,
  maxBytes: number,
): Uint8Array {
  const read = codec === "lz4" ? readLz4 : readSnappy;
  return atOnce(copyOut(read(javaScriptWorkspaces, bytes, maxBytes)));
}

export const readZstd = (bytes: Uint8Array, maxBytes: number): Uint8Array =>
  atOnce(decompressZstd(bytes, maxBytes));
