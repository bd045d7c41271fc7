// The options of measurements that produce.

import type { CompressionCodec } from "@millrace/runtime";
import { type Command, Option } from "commander";
import { compressionOption } from "../../codec-option.js";
import {
  type Acks,
  parseAcks,
  parseBytes,
  parseMilliseconds,
  parsePositiveCount,
} from "../../parse.js";

export interface ProducerBenchOptions {
  readonly producers: number;
  readonly acks: Acks;
  readonly batchBytes: number;
  readonly linger: number;
  readonly window: number;
  readonly compression: CompressionCodec;
}

const DEFAULT_BATCH_BYTES = 1024 * 1024;
const DEFAULT_WINDOW_BYTES = 8 * 1024 * 1024;

export function addProducerOptions(command: Command): Command {
  return command
    .option("-P, --producers <n>", "producers, each with its own connection", parsePositiveCount, 1)
    .addOption(
      new Option("--acks <acks>", "0, 1 or all").argParser(parseAcks).default("all" as Acks, "all"),
    )
    .option(
      "--batch-bytes <bytes>",
      "batch size; the SDK's default is 256 KiB",
      parseBytes,
      DEFAULT_BATCH_BYTES,
    )
    .option("--linger <ms>", "the linger time of a batch", parseMilliseconds, 5)
    .option(
      "--window <bytes>",
      "unacknowledged bytes per producer",
      parseBytes,
      DEFAULT_WINDOW_BYTES,
    )
    .addOption(compressionOption("compress batches, of JSON-like records instead of random text"));
}
