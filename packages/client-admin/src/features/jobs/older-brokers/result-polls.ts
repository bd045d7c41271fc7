// Waits for results by looking at each job again and again. The looks share a small budget, so that
// thousands of callers do not flood the brokers.

import { jobIdAt } from "@millrace/protocol/internal";
import type { Timer } from "@millrace/runtime";
import type { JobQuery, JobWait, WaitEnd, WaitListener, WaitTransport } from "../job-query.js";
import { isUnfinished } from "./find-job.js";
import { newestOutcome, outcomeAt } from "./job-outcome.js";

const LOOKS_AT_ONCE = 16;
/** The pause between two looks at a job doubles from the first to the second of these. */
const PAUSE_MS = 5;
const PAUSE_MS_MAX = 500;
/** At most 16 looks in this time find their jobs unfinished. */
const POLL_COOLDOWN_MS = 50;

interface Poll {
  wait: JobWait;
  pauseMs: number;
  timer?: Timer;
}

export class ResultPolls implements WaitTransport {
  readonly #query: JobQuery;
  readonly #listener: WaitListener;
  readonly #polls = new Map<number, Poll>();
  readonly #due = new Set<Poll>();
  #lookCount = 0;

  constructor(query: JobQuery, listener: WaitListener) {
    this.#query = query;
    this.#listener = listener;
  }

  add(wait: JobWait): void {
    const poll = { wait, pauseMs: PAUSE_MS };
    this.#polls.set(wait.waitId, poll);
    this.#due.add(poll);
    this.#startLooks();
  }

  drop(waitId: number): void {
    const poll = this.#polls.get(waitId);
    if (poll !== undefined) {
      poll.timer?.cancel();
      this.#polls.delete(waitId);
      this.#due.delete(poll);
    }
  }

  close(): void {
    for (const waitId of this.#polls.keys()) {
      this.drop(waitId);
    }
  }

  #startLooks(): void {
    for (const poll of this.#due) {
      if (this.#lookCount === LOOKS_AT_ONCE) {
        return;
      }
      this.#due.delete(poll);
      void this.#poll(poll);
    }
  }

  /** Never rejects. */
  async #poll(poll: Poll): Promise<void> {
    const { clock } = this.#query.context.client.runtime;
    const { waitId } = poll.wait;
    const freePlace = (): void => {
      this.#lookCount -= 1;
      this.#startLooks();
    };
    this.#lookCount += 1;
    try {
      const end = await look(this.#query, poll);
      const ended = end ? [{ waitId, value: null, errorCode: 0, errorMessage: null, ...end }] : [];
      this.#listener.onResponse({ ended, updated: [poll.wait] });
    } catch (error) {
      if (this.#polls.has(waitId)) {
        this.#listener.onFailure(error);
      }
    }
    if (!this.#polls.has(waitId)) {
      freePlace();
      return;
    }
    clock.setTimer(POLL_COOLDOWN_MS, freePlace, { keepsAlive: true });
    const lookAgain = (): void => {
      this.#due.add(poll);
      this.#startLooks();
    };
    poll.timer = clock.setTimer(poll.pauseMs, lookAgain, { keepsAlive: true });
    poll.pauseMs = Math.min(2 * poll.pauseMs, PAUSE_MS_MAX);
  }
}

/** Resolves to undefined while the job is unfinished. Updates the poll's wait. */
async function look(
  query: JobQuery,
  poll: Poll,
): Promise<(Partial<WaitEnd> & Pick<WaitEnd, "end">) | undefined> {
  const { groupId: topic } = query;
  const { wait } = poll;
  const {
    jobId,
    record = null,
    result,
    status,
  } = await (wait.record === null
    ? newestOutcome(query, { topic, jobId: wait.jobId })
    : outcomeAt(query, wait.jobId, { ...wait.record, topic }));
  const recordName = record === null ? "" : jobIdAt(record);
  if (status.state === "delayed") {
    poll.wait = { ...wait, jobId, previous: recordName };
    return undefined;
  }
  // The delayed job has left no trace. An earlier job's outcome is not its own.
  const isGone = (recordName === wait.previous || recordName === "") && status.offset !== -1;
  if (wait.record === null && wait.previous !== null && isGone) {
    return { end: "gone" };
  }
  poll.wait = { ...wait, jobId, record };
  if (result !== undefined && status.state !== "removed") {
    return { end: "result", value: result.value };
  }
  const errorMessage = status.state === "failed" ? (status.error ?? null) : null;
  return isUnfinished(status) ? undefined : { end: status.state as WaitEnd["end"], errorMessage };
}
