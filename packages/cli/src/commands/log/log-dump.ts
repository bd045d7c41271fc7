// `millrace log dump FILE`: what is in a segment or index file, batch by batch, and record by
// record if asked; in a snapshot, or in a file of the commit journal. Works without a broker, on
// files of Apache Kafka as well.

import { stat } from "node:fs/promises";
import { basename } from "node:path";
import { jsonRecord } from "@millrace/client-core";
import { withoutCredentials } from "@millrace/controller";
import type { DecodedRecord } from "@millrace/protocol";
import { createNodeRuntime } from "@millrace/runtime/node";
import {
  type DumpedBatch,
  type DumpedGap,
  dumpOffsetIndex,
  dumpSegment,
  dumpTimeIndex,
  isCommitJournalFile,
} from "@millrace/storage";
import { CliError } from "../../cli-error.js";
import type { Definition, OutputOptions } from "../../command.js";
import type { CommandContext } from "../../context.js";
import { exitCodes } from "../../exit-codes.js";
import { parsePositiveCount } from "../../parse.js";
import { batchColumnsTitle, batchJson, batchLine, recordLine } from "../../terminal/batch.js";
import { jsonLine } from "../../terminal/json.js";
import { dumpJournal, dumpKafkaProducers, dumpProducers } from "./dump-state.js";

interface DumpOptions extends OutputOptions {
  readonly records?: boolean;
  readonly max?: number;
}

async function dumpBatches(
  context: CommandContext,
  path: string,
  options: DumpOptions,
): Promise<void> {
  const { terminal, signal } = context;
  const { compute, fileSystem } = createNodeRuntime();
  let left = options.max ?? Number.POSITIVE_INFINITY;
  if (!options.json) {
    terminal.out(terminal.colors.bold(batchColumnsTitle));
  }
  await dumpSegment(fileSystem, path, {
    compute,
    records: options.records,
    visit: async (item) => {
      if (item.kind === "gap" || item.problem !== undefined) {
        context.exitCode = exitCodes.FAILURE;
      }
      await terminal.write(options.json ? jsonOf(item, options) : textOf(context, item));
      left -= 1;
      return left > 0 && !signal.aborted;
    },
  });
}

/** Dumps end up in bug reports, and the metadata log holds the logins of mirrors. */
function shownValue({ key, value }: DecodedRecord): Uint8Array | null {
  const mayHoldLogin =
    key === null && value !== null && Buffer.from(value).includes('"credentials":{');
  return mayHoldLogin ? withoutCredentials(value) : value;
}

function jsonOf(batch: DumpedBatch | DumpedGap, options: DumpOptions): string {
  if (batch.kind === "gap") {
    const { position, sizeBytes, problem } = batch;
    return `${jsonLine({ position, sizeBytes, problem })}\n`;
  }
  const head = batchJson(batch);
  if (options.records !== true) {
    return `${jsonLine(head)}\n`;
  }
  const records = Array.from(batch.records, (record) => {
    const { offset, timestamp, key, headers } = record;
    const value = shownValue(record);
    const whole = jsonRecord({ topic: "", partition: 0, offset, timestamp, key, value, headers });
    // The file, not the record, determines the topic and partition.
    const { topic: _topic, partition: _partition, ...rest } = whole;
    return rest;
  });
  return `${jsonLine({ ...head, records })}\n`;
}

function textOf(context: CommandContext, batch: DumpedBatch | DumpedGap): string {
  const { colors } = context.terminal;
  if (batch.kind === "gap") {
    const { position, sizeBytes, problem } = batch;
    return `${colors.red(`bytes ${position} to ${position + sizeBytes} are no batch: ${problem}`)}\n`;
  }
  const line = batchLine(batch);
  const lines = [batch.problem === undefined ? line : colors.red(line)];
  for (const record of batch.records) {
    const { headers, key, offset, timestamp } = record;
    lines.push(recordLine({ offset, timestamp, key, value: shownValue(record), headers }));
  }
  return `${lines.join("\n")}\n`;
}

async function dumpIndex(
  context: CommandContext,
  path: string,
  options: DumpOptions,
): Promise<void> {
  const { terminal } = context;
  const { fileSystem } = createNodeRuntime();
  const isTimeIndex = path.endsWith(".timeindex");
  const entries: readonly object[] = isTimeIndex
    ? await dumpTimeIndex(fileSystem, path)
    : (await dumpOffsetIndex(fileSystem, path)).map(({ lastOffset: offset, position }) => ({
        offset,
        position,
      }));
  if (!options.json) {
    const titles = isTimeIndex ? ["timestamp", "offset"] : ["offset", "position"];
    terminal.out(terminal.colors.bold(titles.map((title) => title.padStart(15)).join("  ")));
  }
  for (const entry of entries.slice(0, options.max)) {
    const cells = Object.values(entry).map((value) => String(value).padStart(15));
    await terminal.write(options.json ? `${jsonLine(entry)}\n` : `${cells.join("  ")}\n`);
  }
}

async function dump(context: CommandContext, path: string, options: DumpOptions): Promise<void> {
  // A missing file is told in the system's words, whatever its name.
  await stat(path);
  if (/\.(?:index|timeindex)$/.test(path)) {
    return dumpIndex(context, path, options);
  }
  // A state machine's snapshot is a row of batches, like a segment.
  if (/\.(?:log|checkpoint)$/.test(path)) {
    return dumpBatches(context, path, options);
  }
  if (path.endsWith(".snapshot")) {
    return dumpKafkaProducers(context, path, options);
  }
  if (path.endsWith(".producer-state")) {
    return dumpProducers(context, path, options);
  }
  if (isCommitJournalFile(basename(path))) {
    return dumpJournal(context, path, options);
  }
  throw new CliError(`${path} is not a log file.`, {
    exitCode: exitCodes.USAGE,
    hint: "Name a .log, .index, .timeindex, .checkpoint, .snapshot, .producer-state or commit-journal file: ./millrace-data/orders-0/00000000000000000000.log",
  });
}

export const logDumpCommand: Definition = (command) =>
  command
    .argument("<file>", "the file")
    .option("--records", "show every record, not only the batches")
    .option("--max <n>", "at most this many batches, entries or commits", parsePositiveCount)
    .jsonOption("one JSON object per line")
    .examples([
      "millrace log dump data/orders-0/00000000000000000000.log --records",
      "millrace log dump ./millrace-data/orders-0/00000000000000000000.timeindex",
      "millrace log dump ./millrace-data/commit-journal-0 --json",
    ])
    .runs(dump);
