// The parts that all benchmarks share: their options, their output, and the CPU time of this
// process.

import { type Command, InvalidArgumentError } from "commander";
import { assuming } from "../../assumptions.js";
import type { CliCommand, OutputOptions } from "../../command.js";
import type { CommandContext } from "../../context.js";
import { parseBytes, parseDurationMs, parsePositiveCount } from "../../parse.js";
import { jsonLine } from "../../terminal/json.js";
import { roundTo } from "../../terminal/numbers.js";
import { type BenchResult, type ReportExtras, reportText } from "./bench-result.js";
import type { BenchTarget } from "./bench-target.js";

export interface BenchOptions extends OutputOptions {
  /** Undefined: a broker is started for the measurement. */
  readonly bootstrap?: string;
  readonly dataDir?: string;
  readonly size: number;
  readonly topic?: string;
  readonly partitions: number;
  /** Milliseconds between lines while the load runs. */
  readonly interval?: number;
}

export function addBenchOptions(command: CliCommand): Command {
  return command
    .option("-s, --size <bytes>", "bytes of a record's value", parseBytes, 100)
    .option(
      "-t, --topic <name>",
      "an existing topic of the broker at --bootstrap, kept afterwards (default: a new one, removed)",
    )
    .option(
      "--interval <duration>",
      "print a line at this interval while the load runs: 1s",
      parseIntervalMs,
    )
    .option("--partitions <n>", "partitions of the new topic", parsePositiveCount, 1)
    .option(
      "--data-dir <dir>",
      "the data directory of the started broker; with --bootstrap, a directory on its disk",
    )
    .optionalClientOptions({
      bootstrap: "broker to measure; without it one is started in its own process",
      json: "print one JSON object; with --interval before it one line for each interval",
    });
}

const INTERVAL_MS_MIN = 50;

const parseIntervalMs = assuming(parseDurationMs.assumption, (text: string): number => {
  const interval = parseDurationMs(text);
  if (interval < INTERVAL_MS_MIN) {
    throw new InvalidArgumentError(`Expected ${INTERVAL_MS_MIN} ms or more.`);
  }
  return interval;
});

/** User and system time of this process, in seconds. */
function clientCpuSeconds(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1e6;
}

/** Adds up the CPU time that the broker and this process use during the measured work. */
export class CpuMeter {
  readonly #target: BenchTarget;
  #broker: number | null = 0;
  #client = 0;

  constructor(target: BenchTarget) {
    this.#target = target;
  }

  get seconds(): BenchResult["cpuSeconds"] {
    const broker = this.#broker === null ? null : roundTo(this.#broker);
    return { broker, client: roundTo(this.#client) };
  }

  async during<Result>(work: () => Promise<Result>): Promise<Result> {
    const clientBefore = clientCpuSeconds();
    const before = await this.#target.cpuSeconds();
    const result = await work();
    const after = await this.#target.cpuSeconds();
    this.#client += clientCpuSeconds() - clientBefore;
    this.#broker =
      this.#broker === null || before === undefined || after === undefined
        ? null
        : this.#broker + after - before;
    return result;
  }
}

export function printResult(
  context: CommandContext,
  options: OutputOptions,
  result: BenchResult,
  extras: Omit<ReportExtras, "colors" | "columns">,
): void {
  const { terminal } = context;
  terminal.out(
    options.json
      ? jsonLine(result)
      : reportText(result, { ...extras, colors: terminal.colors, columns: terminal.columns }),
  );
}
