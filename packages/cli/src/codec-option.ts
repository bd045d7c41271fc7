// `--compression`: the platform lists its own codecs.

import type { CompressionCodec } from "@millrace/runtime";
import { nodeCompute } from "@millrace/runtime/node";
import { Option } from "commander";

export function compressionOption(description = "compress batches"): Option {
  return new Option("--compression <codec>", description)
    .choices([...nodeCompute.codecs])
    .default("none" satisfies CompressionCodec);
}
