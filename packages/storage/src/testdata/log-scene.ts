// One log on a simulated disk, for the tests of limits and failures.

import { type ServerRuntime, silentLogger } from "@millrace/runtime";
import { StallMonitor } from "@millrace/runtime";
import { createSimRuntime, type SimNode } from "@millrace/simulation";
import { segmentFileName } from "../files/segment-name.js";
import type { Log, LogManager, StorageConfig } from "../index.js";
import { appendFlushed, batchOf, createLog, openManager } from "./harness.js";

export interface LogScene {
  readonly disk: SimNode["disk"];
  readonly runtime: ServerRuntime;
  readonly stalls: StallMonitor;
  readonly manager: LogManager;
  readonly log: Log;
  /** The warnings and errors that were logged. */
  readonly logged: readonly string[];
  /** Cuts the power, starts again and returns the recovered log. */
  readonly restart: () => Promise<Log>;
}

export interface SceneOptions {
  readonly topic?: Record<string, string>;
  readonly storage?: Partial<StorageConfig>;
}

/** The size of each batch that `appendBatches` writes. */
export const BATCH_BYTES: number = batchOf({ values: ["value"] }).length;

export const segmentPath = (baseOffset: number): string =>
  `/data/events-0/${segmentFileName(baseOffset, ".log")}`;

export async function appendBatches(log: Log, count: number): Promise<void> {
  for (let index = 0; index < count; index++) {
    await appendFlushed(log, { values: ["value"] });
  }
}

/** The log has no tail cache, so every read goes to the disk. */
export function withLog(options: SceneOptions, test: (scene: LogScene) => Promise<void> | void): Promise<void> {
  const { simulation, node, runtime: plain } = createSimRuntime();
  const logged: string[] = [];
  const note = (_: unknown, message: string): void => void logged.push(message);
  const logger = { ...silentLogger, warn: note, error: note };
  const config = { tailCacheBytes: 0, ...options.storage };
  const restart = async (): Promise<Log> => {
    node.crash({ powerLoss: true });
    const manager = await openManager({ runtime: { ...node.runtime(), logger }, config });
    return manager.getLog("events", 0) as Log;
  };
  return simulation.run(async () => {
    const stalls = new StallMonitor(plain);
    const runtime = { ...plain, logger, stalls };
    const manager = await openManager({ runtime, config });
    const log = await createLog(manager, options.topic);
    await test({ disk: node.disk, runtime, stalls, manager, log, logged, restart });
  });
}
