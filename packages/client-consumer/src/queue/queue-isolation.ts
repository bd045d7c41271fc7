// Runs a suspect alone, so that a crash of the worker is charged to its culprit. A busy worker
// returns the suspect, lets its jobs finish, and asks that leader again, so that an idle worker
// can take the suspect meanwhile.

import type { NodeId } from "@millrace/protocol";
import type { QueueLink } from "./queue-link.js";
import type { QueueLocks } from "./queue-locks.js";
import type { Job } from "./queue-record.js";

/** A job that has run for this long delays no other, because it may hang. */
const ISOLATION_TIMEOUT_MS = 30_000;

export class QueueIsolation {
  /** The leader whose suspect the worker has returned, and asks for once it is idle. */
  wantedFrom: NodeId | undefined;
  readonly #link: QueueLink;
  readonly #locks: QueueLocks;
  #suspect: Job | undefined;

  constructor(link: QueueLink, locks: QueueLocks) {
    this.#link = link;
    this.#locks = locks;
  }

  /** Two suspects never run side by side, however long one takes. */
  get hasSuspect(): boolean {
    if (this.#suspect !== undefined && !this.#locks.held.has(this.#suspect)) {
      this.#suspect = undefined;
    }
    return this.#suspect !== undefined;
  }

  /** How long the worker takes no record, unless its jobs end earlier. */
  get pauseMs(): number {
    if (this.hasSuspect) {
      return this.#remainingWaitMs([this.#suspect as Job]);
    }
    return this.wantedFrom === undefined ? 0 : this.#remainingWaitMs(this.#locks.held);
  }

  /** Returns whether the worker keeps a job that this leader has delivered. */
  admit(job: Job, nodeId: NodeId): boolean {
    if (!job.isSuspect) {
      return this.wantedFrom === undefined && this.pauseMs === 0;
    }
    if (this.hasSuspect) {
      return false;
    }
    const isIdle = this.#remainingWaitMs(this.#locks.held) === 0;
    this.wantedFrom = isIdle ? undefined : nodeId;
    this.#suspect = isIdle ? job : undefined;
    return isIdle;
  }

  #remainingWaitMs(jobs: Iterable<Job>): number {
    const { nowMs } = this.#link;
    let untilMs = nowMs;
    for (const { startedAtMs = nowMs } of jobs) {
      untilMs = Math.max(untilMs, startedAtMs + ISOLATION_TIMEOUT_MS);
    }
    return Math.ceil(untilMs - nowMs);
  }
}
