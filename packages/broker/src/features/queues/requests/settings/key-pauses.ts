// Stores the pauses and resumes of keys. All paused keys of a queue are one entry of the metadata, so the
// calls that arrive during a write share the next one.

import { PAUSED_TEXT_MAX, type PausedKeysChange } from "@millrace/controller";
import { isMillraceError } from "@millrace/protocol";
import type { Needs } from "../../../../broker-services.js";
import { whenApplied } from "./operations.js";

interface Call {
  readonly change: PausedKeysChange;
  resolve(applied: Promise<void>): void;
  reject(error: unknown): void;
}

/** Returns the one change that has the effect of these, in their order. */
function merged(calls: readonly Call[]): PausedKeysChange {
  const isPaused = new Map(
    calls.flatMap(({ change }) => [
      ...change.pause.map((word) => [word, true] as const),
      ...change.resume.map((word) => [word, false] as const),
    ]),
  );
  const words = [...isPaused.keys()];
  return {
    pause: words.filter((word) => isPaused.get(word)),
    resume: words.filter((word) => !isPaused.get(word)),
  };
}

/** Takes the first calls, as far as their keys are no longer than an entry, and at least one. */
function takeNext(waiting: Call[]): Call[] {
  let length = 0;
  const end = waiting.findIndex(({ change }) => {
    length += [...change.pause, ...change.resume].join(",").length;
    return length > PAUSED_TEXT_MAX;
  });
  return waiting.splice(0, end < 0 ? waiting.length : Math.max(1, end));
}

export class KeyPauses {
  readonly #broker: Needs<"controller" | "nodes">;
  /** Has each queue whose write is under way. */
  readonly #waiting = new Map<string, Call[]>();

  constructor(broker: Needs<"controller" | "nodes">) {
    this.#broker = broker;
  }

  /**
   * Resolves when the brokers apply the change.
   * @throws MillraceError `INVALID_CONFIG` if the paused keys would pass their limit
   */
  change(groupId: string, change: PausedKeysChange): Promise<void> {
    return new Promise((resolve, reject) => {
      const waiting = this.#waiting.get(groupId);
      if (waiting === undefined) {
        void this.#writeAll(groupId, [{ change, resolve, reject }]);
      } else {
        waiting.push({ change, resolve, reject });
      }
    });
  }

  async #writeAll(groupId: string, waiting: Call[]): Promise<void> {
    this.#waiting.set(groupId, waiting);
    while (waiting.length > 0) {
      await this.#write(groupId, takeNext(waiting));
    }
    this.#waiting.delete(groupId);
  }

  /** Never rejects. Refused calls are halved, so that only those beyond the limit fail. */
  async #write(groupId: string, calls: readonly Call[]): Promise<void> {
    try {
      const request = { groupId, changes: [], pausedKeys: merged(calls), validateOnly: false };
      await this.#broker.controller.submit("alterGroupConfig", request);
      const applied = whenApplied(this.#broker, groupId);
      for (const { resolve } of calls) {
        resolve(applied);
      }
    } catch (error) {
      if (calls.length > 1 && isMillraceError(error) && error.code === "INVALID_CONFIG") {
        await this.#write(groupId, calls.slice(0, calls.length / 2));
        await this.#write(groupId, calls.slice(calls.length / 2));
        return;
      }
      for (const { reject } of calls) {
        reject(error);
      }
    }
  }
}
