// `produce --stream`: a log line at an interval, until it is stopped, each told with its place. The
// producer retries while a broker is away, and permanent failures are reported and counted.

import { setTimeout as sleep } from "node:timers/promises";
import type { Producer } from "@millrace/client-producer";
import type { CommandContext } from "../../context.js";
import { describeError } from "../../describe-error.js";
import { truncate } from "../../terminal/text.js";
import type { LineRecordOptions } from "./input/line-record.js";
import { lineToRecord } from "./input/line-record.js";
import { placeOf } from "./interactive.js";
import { createLogLine, type LogLine } from "./log-lines.js";

export interface LogStreamOptions {
  readonly producer: Producer;
  readonly record: LineRecordOptions;
  readonly intervalMs: number;
  /** Undefined: until stopped. */
  readonly max: number | undefined;
}

export interface LogStreamResult {
  readonly acknowledged: number;
  readonly failed: number;
  readonly perPartition: ReadonlyMap<number, number>;
}

/**
 * Resolves when `signal` is aborted or `max` lines are sent.
 * @throws what can never succeed, such as a deleted topic
 */
export async function streamLogLines(
  context: CommandContext,
  options: LogStreamOptions,
): Promise<LogStreamResult> {
  const { signal } = context;
  const { max = Number.POSITIVE_INFINITY } = options;
  const perPartition = new Map<number, number>();
  const source = { nowMs: Date.now, random: Math.random };
  let acknowledged = 0;
  let failed = 0;
  let dueAt = performance.now();
  while (!signal.aborted && acknowledged + failed < max) {
    const partition = await sendLine(context, createLogLine(source), options);
    if (partition === undefined) {
      failed += 1;
    } else {
      acknowledged += 1;
      perPartition.set(partition, (perPartition.get(partition) ?? 0) + 1);
    }
    dueAt = Math.max(dueAt + options.intervalMs, performance.now());
    if (acknowledged + failed < max) {
      await pause(dueAt - performance.now(), signal);
    }
  }
  return { acknowledged, failed, perPartition };
}

async function pause(milliseconds: number, signal: AbortSignal): Promise<void> {
  try {
    await sleep(Math.max(0, milliseconds), undefined, { signal });
  } catch (error) {
    if (!signal.aborted) {
      throw error;
    }
  }
}

/** @returns the partition; undefined when it failed and another try may succeed */
async function sendLine(
  context: CommandContext,
  line: LogLine,
  options: LogStreamOptions,
): Promise<number | undefined> {
  const { terminal, signal } = context;
  const { noteColors: colors } = terminal;
  const record = { ...lineToRecord(options.record)(Buffer.from(line.value)), key: line.key };
  try {
    const metadata = await options.producer.send(record);
    if (terminal.showsProgress) {
      const place = `${colors.green("✓")} ${placeOf(metadata)}`;
      const width = (terminal.columns ?? 80) - placeOf(metadata).length - 4;
      terminal.note(`${place}  ${colors.dim(truncate(line.value, width))}`);
    }
    return metadata.partition;
  } catch (error) {
    const { code, message } = describeError(error);
    if (signal.aborted) {
      terminal.note(
        `${colors.red("✗")} the last line was not acknowledged, and may or may not be stored`,
      );
      return undefined;
    }
    if (code !== "DELIVERY_TIMEOUT" && code !== "BUFFER_FULL") {
      throw error;
    }
    terminal.note(`${colors.red("✗")} ${message}`);
    return undefined;
  }
}
