// npm run bench:peers -- --codecs [--against CHECKOUT]
//
// Measures Millrace's codecs beside native ones, in turns in one process: MB per CPU second for 1 MB
// of JSON-like records. `--against` adds the codecs of another built checkout.

import { join, resolve } from "node:path";
import { fileURLToPath, pathToFileURL } from "node:url";
import { parseArgs } from "node:util";
import type { CompressionCodec, Compute } from "@millrace/runtime";
import { median } from "@millrace/tests/statistics";
import { compressFrameSync, decompressFrameSync } from "lz4-napi";
import { compressSync, uncompressSync } from "snappy";
import { createPayloads } from "./payload.js";

const INPUT_BYTES = 1_000_000;
const ROUNDS = 7;
const CALLS_PER_ROUND = 10;

type Convert = (bytes: Buffer) => Uint8Array | Promise<Uint8Array>;

interface Candidate {
  readonly name: string;
  readonly compress: Convert;
  readonly decompress: Convert;
}

const natives: Partial<Record<CompressionCodec, Candidate>> = {
  lz4: { name: "lz4-napi", compress: compressFrameSync, decompress: decompressFrameSync },
  snappy: {
    name: "snappy (native)",
    compress: (bytes) => compressSync(bytes),
    decompress: (bytes) => uncompressSync(bytes, { asBuffer: true }) as Buffer,
  },
};

async function computeOf(checkout: string): Promise<Compute> {
  const entry = pathToFileURL(join(checkout, "packages/runtime/dist/node/index.js"));
  const { createNodeRuntime } = (await import(entry.href)) as {
    createNodeRuntime(): { compute: Compute };
  };
  return createNodeRuntime().compute;
}

async function megabytesPerCpuSecond(convert: Convert, bytes: Buffer): Promise<number> {
  const before = process.cpuUsage();
  for (let call = 0; call < CALLS_PER_ROUND; call++) {
    await convert(bytes);
  }
  const { user, system } = process.cpuUsage(before);
  return (CALLS_PER_ROUND * INPUT_BYTES) / (user + system);
}

async function compare(codec: string, candidates: readonly Candidate[]): Promise<void> {
  const rows = [];
  for (const candidate of candidates) {
    const packed = Buffer.from(await candidate.compress(input));
    if (!input.equals(await candidate.decompress(packed))) {
      throw new Error(`${candidate.name} does not restore its own ${codec}`);
    }
    rows.push({ ...candidate, packed, writes: [] as number[], reads: [] as number[] });
  }
  for (let round = 0; round < ROUNDS; round++) {
    for (const { compress, decompress, packed, reads, writes } of rows) {
      writes.push(await megabytesPerCpuSecond(compress, input));
      reads.push(await megabytesPerCpuSecond(decompress, packed));
    }
  }
  const cell = (values: number[], own: number[] = []): string =>
    `${median(values).toFixed(0)} (${(median(own) / median(values)).toFixed(2)})`;
  for (const { name, packed, reads, writes } of rows) {
    const rates = `${cell(writes, rows[0]?.writes)} | ${cell(reads, rows[0]?.reads)}`;
    const size = (packed.length / INPUT_BYTES).toFixed(3);
    process.stdout.write(`| ${codec} | ${name} | ${rates} | ${size} |\n`);
  }
}

const { values } = parseArgs({
  options: { codecs: { type: "boolean" }, against: { type: "string" } },
});
const input = Buffer.concat(createPayloads("json", 1024), INPUT_BYTES);
const computes = new Map([
  ["Millrace", await computeOf(fileURLToPath(new URL("../../..", import.meta.url)))],
]);
if (values.against !== undefined) {
  computes.set(values.against, await computeOf(resolve(values.against)));
}

process.stdout.write(`Node ${process.versions.node}: MB per CPU second (Millrace's ratio to it)

| codec | implementation | compress | decompress | size |
| --- | --- | ---: | ---: | ---: |
`);
for (const codec of ["lz4", "snappy", "zstd", "gzip"] as const) {
  const ours = Array.from(
    computes,
    ([name, compute]): Candidate => ({
      name,
      compress: (bytes) => compute.compress(codec, bytes),
      decompress: (bytes) => compute.decompress(codec, bytes, INPUT_BYTES),
    }),
  );
  const native = natives[codec];
  await compare(codec, native === undefined ? ours : [...ours, native]);
}
