// Compresses a batch with its writer's codec, or with the one that makes it fit its topic.

import { type BuildOptions, RecordBatchBuilder } from "@millrace/protocol";
import type { CompressionCodec, Compute } from "@millrace/runtime";
import { recordsOf } from "../batches/producer-batch.js";
import type { Compression } from "../producer-config.js";

interface Method {
  readonly codec: CompressionCodec;
  readonly level: number | undefined;
  /** The method is slow, and is tried only when another has come close to the limit. */
  readonly isSlow?: boolean;
}

/** The order in which `compressToFit` tries. Every client reads gzip, so it comes first. */
const fittingMethods: readonly Method[] = [
  { codec: "gzip", level: 9 },
  { codec: "zstd", level: undefined },
  { codec: "lz4", level: undefined },
  { codec: "snappy", level: undefined },
  { codec: "zstd", level: 19, isSlow: true },
];
/** "Close to the limit" means at most this multiple of it. */
const CLOSE_RATIO = 2;

export interface CompressOptions extends BuildOptions {
  readonly compute: Compute;
  /** The topic's limit. */
  readonly maxBytes: number;
  readonly allocate?: (sizeBytes: number) => Uint8Array;
}

export const mayCompress = ({ compression, compressToFit }: Compression): boolean =>
  compression !== "none" || compressToFit;

/** Whether the batch has to be compressed before it leaves. `maxBytes` is its topic's limit. */
export const needsCompression = (
  { sizeBytes }: RecordBatchBuilder,
  { compression, compressToFit }: Compression,
  maxBytes: number,
): boolean => compression !== "none" || (compressToFit && sizeBytes > maxBytes);

/** Builds the batch. Resolves to the first result that fits, or else to the smallest. */
export async function compress(
  builder: RecordBatchBuilder,
  config: Compression,
  options: CompressOptions,
): Promise<Uint8Array> {
  const { compute, maxBytes } = options;
  const fitsPlain = builder.sizeBytes <= maxBytes;
  const methods: readonly Method[] = [
    { codec: config.compression, level: config.compressionLevel },
    ...(config.compressToFit && !fitsPlain ? fittingMethods : []),
  ].filter(({ codec }) => codec !== "none" && compute.codecs.includes(codec));
  let best: Uint8Array | undefined;
  for (const { isSlow = false, ...method } of methods) {
    if (isSlow && best !== undefined && best.length > CLOSE_RATIO * maxBytes) {
      break;
    }
    const unbuilt = best === undefined ? builder : copyOf(builder, best);
    const bytes = await unbuilt.buildCompressed({ ...options, ...method });
    best = best === undefined || bytes.length < best.length ? bytes : best;
    if (best.length <= maxBytes) {
      return best;
    }
  }
  if (best === undefined) {
    return builder.build(options);
  }
  // Compression makes random bytes longer.
  return fitsPlain ? copyOf(builder, best).build(options) : best;
}

/** Returns a new builder with the same records, since a builder builds once. `built` is its result. */
function copyOf(builder: RecordBatchBuilder, built: Uint8Array): RecordBatchBuilder {
  const copy = new RecordBatchBuilder({ initialBytes: builder.sizeBytes });
  for (const record of recordsOf(built, builder)) {
    copy.append(record);
  }
  return copy;
}
