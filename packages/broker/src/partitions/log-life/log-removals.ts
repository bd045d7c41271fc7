// Logs that this node does not need any more: of deleted topics, and of replicas that went
// elsewhere. The decision is committed; what fails here is tried again, at the latest by the next
// start.

import type { WireErrorName } from "@millrace/protocol";
import { FileError, type ServerRuntime } from "@millrace/runtime";
import type { Log, LogManager } from "@millrace/storage";
import { wireErrorOf } from "../../util/wire-error.js";
import { inParallel } from "../in-parallel.js";

/** Why logs could not be created or removed. */
export interface LogProblem {
  readonly error: WireErrorName;
  readonly message: string;
}

export function logProblem(error: unknown): LogProblem {
  if (!(error instanceof FileError)) {
    return wireErrorOf(error);
  }
  const isFull = error.code === "STORAGE_FULL";
  return { error: isFull ? "STORAGE_FULL" : "KAFKA_STORAGE_ERROR", message: error.message };
}

export class LogRemovals {
  readonly #logs: LogManager;
  readonly #runtime: Pick<ServerRuntime, "logger" | "stalls">;
  readonly #underWay = new Map<string, Promise<void>>();
  readonly #leftovers = new Map<string, { logs: Log[]; problem: LogProblem }>();

  constructor(logs: LogManager, runtime: Pick<ServerRuntime, "logger" | "stalls">) {
    this.#logs = logs;
    this.#runtime = runtime;
  }

  /** A new log may have the name of one that goes: it waits for these. None rejects. */
  get underWay(): readonly Promise<void>[] {
    return [...this.#underWay.values()];
  }

  /** @param key a topic's id, or that and a partition: what `whenDone` asks for */
  remove(key: string, logs: Promise<readonly Log[]>): void {
    const { logger, stalls } = this.#runtime;
    const work = { operation: "deleting logs", subject: key };
    const left: Log[] = [];
    const removal = logs
      .then((all) =>
        inParallel(all, async (log) => {
          if (this.#logs.getLog(log.topic, log.partition) === log) {
            left.push(log);
            await this.#logs.deleteLog(log);
            left.splice(left.indexOf(log), 1);
          }
        }),
      )
      .then(() => {
        this.#leftovers.delete(key);
        stalls?.resolved(work);
      })
      .catch((error: unknown) => {
        stalls?.retrying(work, error);
        const known = this.#leftovers.has(key);
        this.#leftovers.set(key, { logs: left, problem: logProblem(error) });
        if (!known) {
          logger.error({ key, error }, "a log that is not needed cannot be removed yet");
        }
      })
      .finally(() => this.#underWay.delete(key));
    this.#underWay.set(key, removal);
  }

  /** Resolves when the logs are gone from their names, or with why they are not yet. */
  async whenDone(key: string): Promise<LogProblem | undefined> {
    await this.#underWay.get(key);
    return this.#leftovers.get(key)?.problem;
  }

  /** Tries again what failed. */
  retry(): void {
    for (const [key, { logs }] of this.#leftovers) {
      if (!this.#underWay.has(key)) {
        this.remove(key, Promise.resolve(logs));
      }
    }
  }
}
