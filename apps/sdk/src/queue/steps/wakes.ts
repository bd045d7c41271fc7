// The jobs of `NAME-wakes`, which every worker of a queue with steps also serves.
//
// A wake job ends its run's postponement, and comes again until the run has moved on. One call is not enough:
// the run may not have been postponed yet, and a broker accepts a late postponement after a lost lock.

import { type Admin, findJob, type JobQuery, mapBounded } from "@millrace/client-admin";
import type { QueueRecord } from "@millrace/client-consumer";
import { parseJobRecord } from "@millrace/protocol";
import { isMissing } from "../error-codes.js";
import { childIdPrefix, unfinishedOf } from "./children.js";
import { POSTPONEMENT_MS_MAX } from "./delivery.js";
import type { RunHistory } from "./history.js";
import type { QueueRuns, WakeJob } from "./queue-runs.js";
import { decodeValue } from "./values.js";

/** The pause before the next look, as a factor of the wake job's age. */
const pauses = {
  /** The run is about to be postponed, or the look has failed. */
  unsettled: { factor: 0.5, min: 50, max: 60_000 },
  /** The run waits for a worker or for its key, which may be paused for days. Only a late postponement could stop it. */
  due: { factor: 2, min: 30_000, max: POSTPONEMENT_MS_MAX },
};

export class WakeJobs {
  readonly #runs: QueueRuns;
  readonly #admin: Admin;
  readonly #query: JobQuery;

  constructor(runs: QueueRuns, admin: Admin, query: JobQuery) {
    this.#runs = runs;
    this.#admin = admin;
    this.#query = query;
  }

  /** The handler. It never rejects, because a wake job must not be given up. */
  readonly handle = async (record: QueueRecord): Promise<void> => {
    const runId = runIn(record);
    if (runId === undefined) {
      this.#runs.warn(
        `the topic ${record.topic} has a record that is no wake job; if it has another purpose, give the queue another name`,
      );
    }
    const found =
      runId === undefined
        ? "unsettled"
        : await this.#wake(runId).catch((error: unknown) => {
            this.#runs.warn("a job could not be woken, which is tried again", error);
            return "unsettled" as const;
          });
    if (found !== undefined) {
      const { factor, max, min } = pauses[found];
      const delayMs = Math.floor((this.#runs.nowMs() - record.timestamp) * factor);
      void record.postpone({ delayMs: Math.min(Math.max(delayMs, min), max) });
    }
  };

  /** Resolves to undefined if nothing is left to do. */
  async #wake(runId: string): Promise<keyof typeof pauses | undefined> {
    const { history } = await this.#runs.follow(runId);
    const record = history.last && parseJobRecord(this.#runs.queue, history.last.place);
    const { hasOpenChildren, needsWaking } = history;
    if (!record || !(needsWaking || hasOpenChildren)) {
      return undefined;
    }
    // By its id, the call would also start a delayed job with that id.
    if (needsWaking && (await this.#admin.queues.retryNow(this.#runs.queue, record))) {
      return "due";
    }
    const { status } = await findJob(this.#query, record);
    const state =
      "timestamp" in status && status.timestamp === record.timestamp ? status.state : "unknown";
    if (state === "removed") {
      await this.#removeChildren(runId, history);
    }
    if (needsWaking && state === "waiting") {
      return "due";
    }
    return needsWaking && (state === "running" || state === "retrying") ? "unsettled" : undefined;
  }

  async #removeChildren(runId: string, { calls }: RunHistory): Promise<void> {
    for (const [name, { children }] of calls) {
      if (children === undefined) {
        continue;
      }
      const { queue } = children.added;
      await mapBounded(unfinishedOf(children), (index) => {
        const job = { topic: queue, jobId: childIdPrefix(runId, name) + index };
        return this.#admin.queues.remove(queue, job);
      }).catch((error: unknown) => (isMissing(error) ? [] : Promise.reject(error)));
    }
  }
}

/** Any writer of the topic can add a job. */
function runIn({ value }: QueueRecord): string | undefined {
  try {
    const { runId } = decodeValue(value) as WakeJob;
    return typeof runId === "string" && runId.startsWith("job-") ? runId : undefined;
  } catch {
    return undefined;
  }
}
