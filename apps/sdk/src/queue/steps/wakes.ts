// The jobs of `NAME-wakes`, which every worker of a queue with steps also serves.
//
// A wake job ends its run's postponement, and comes again until the run has moved on. One call is not enough:
// the run may not have been postponed yet, and a broker accepts a late postponement after a lost lock.

import { type Admin, findJob, type JobQuery, mapBounded } from "@millrace/client-admin";
import type { QueueRecord } from "@millrace/client-consumer";
import { parseJobRecord } from "@millrace/protocol";
import { isMissing } from "../error-codes.js";
import { childIdPrefix, unfinishedOf } from "./children.js";
import type { RunHistory } from "./history.js";
import type { QueueRuns, WakeJob } from "./queue-runs.js";
import { decodeValue } from "./values.js";

const AGAIN_MS = { min: 50, max: 60_000 };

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
    const isDone =
      runId !== undefined &&
      (await this.#wake(runId).catch((error: unknown) => {
        this.#runs.warn("a job could not be woken, which is tried again", error);
        return false;
      }));
    if (!isDone) {
      const delayMs = Math.floor((this.#runs.nowMs() - record.timestamp) / 2);
      void record.postpone({ delayMs: Math.min(Math.max(delayMs, AGAIN_MS.min), AGAIN_MS.max) });
    }
  };

  /** Resolves to whether nothing is left to do. */
  async #wake(runId: string): Promise<boolean> {
    const { history } = await this.#runs.follow(runId);
    const record = history.last && parseJobRecord(this.#runs.queue, history.last.place);
    const { hasOpenChildren, needsWaking } = history;
    if (!record || !(needsWaking || hasOpenChildren)) {
      return true;
    }
    // By its id, the call would also start a delayed job with that id.
    if (needsWaking && (await this.#admin.queues.retryNow(this.#runs.queue, record))) {
      return false;
    }
    const { status } = await findJob(this.#query, record);
    const state =
      "timestamp" in status && status.timestamp === record.timestamp ? status.state : "unknown";
    if (state === "removed") {
      await this.#removeChildren(runId, history);
    }
    return !(needsWaking && ["waiting", "running", "retrying"].includes(state));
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
