// The broker that is measured: one that runs already (--bootstrap), or one in a process and a
// directory of its own, which are gone afterwards however the measurement ends.

import { mkdir, mkdtemp, rm, statfs } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { BrokerProcess } from "../../broker-process.js";
import { CliError, usageError } from "../../cli-error.js";
import { DEFAULT_BOOTSTRAP } from "../../command.js";
import type { CommandContext } from "../../context.js";
import { exitCodes } from "../../exit-codes.js";

const START_TIMEOUT_MS = 30_000;
/** The lines of the broker's log that are kept to explain a failed start. */
const LOG_TAIL_LINES = 20;

export interface BenchTarget {
  readonly bootstrap: string;
  /**
   * A directory on the broker's disk, for the baseline; undefined when there is none that we know
   * of.
   */
  readonly directory: string | undefined;
  /** Returns the broker's CPU time so far; undefined for an external broker. */
  cpuSeconds(): Promise<number | undefined>;
}

export interface TargetOptions {
  /** Undefined: start a broker. */
  readonly bootstrap?: string | undefined;
  readonly dataDir?: string | undefined;
  /** One that exists already. */
  readonly topic?: string | undefined;
}

/** f_type of a file system that lives in memory (linux/magic.h: TMPFS_MAGIC, RAMFS_MAGIC). */
const memoryFileSystems = new Set([0x01021994, 0x858458f6]);

async function warnWhenInMemory(context: CommandContext, directory: string): Promise<void> {
  const { type } = await statfs(directory);
  if (memoryFileSystems.has(type)) {
    context.terminal.note(
      `note: ${directory} is in memory, so a sync costs nothing there; --data-dir names a real disk.`,
    );
  }
}

/** @throws CliError with the end of its log when it does not serve */
async function startBroker(dataDirectory: string): Promise<{ broker: BrokerProcess; url: string }> {
  const logTail: string[] = [];
  const broker = new BrokerProcess(["--port", "0", "--data-dir", dataDirectory], (line) => {
    logTail.push(line);
    logTail.splice(0, logTail.length - LOG_TAIL_LINES);
  });
  const timer = setTimeout(() => broker.kill(), START_TIMEOUT_MS);
  try {
    return { broker, url: (await broker.listening).url };
  } catch (error) {
    throw new CliError(`The broker for the measurement did not start: ${String(error)}`, {
      exitCode: exitCodes.UNREACHABLE,
      hint: logTail.join("\n  "),
      cause: error,
    });
  } finally {
    clearTimeout(timer);
  }
}

/** Runs `measure` against the target and cleans up behind it. */
export async function withBenchTarget<Result>(
  context: CommandContext,
  options: TargetOptions,
  measure: (target: BenchTarget) => Promise<Result>,
): Promise<Result> {
  if (options.bootstrap !== undefined) {
    return measure({
      bootstrap: options.bootstrap,
      directory: options.dataDir,
      cpuSeconds: () => Promise.resolve(undefined),
    });
  }
  if (options.topic !== undefined) {
    throw usageError(
      `--topic ${options.topic} needs --bootstrap: without it the measurement starts a broker of its own, which has no topics.`,
      `A broker on this machine is mostly at --bootstrap ${DEFAULT_BOOTSTRAP}`,
    );
  }
  const parent = options.dataDir ?? tmpdir();
  await mkdir(parent, { recursive: true });
  const directory = await mkdtemp(join(parent, "millrace-bench-"));
  try {
    await warnWhenInMemory(context, directory);
    const { broker, url } = await startBroker(join(directory, "data"));
    try {
      return await measure({
        bootstrap: url,
        directory,
        cpuSeconds: () => broker.cpuSeconds(),
      });
    } finally {
      await broker.stop();
    }
  } finally {
    await rm(directory, { recursive: true, force: true });
  }
}
