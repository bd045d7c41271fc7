// A partition's leader states why the jobs of a queue do not finish, and how their attempts have fared.

import type { QueueActivity, Wait } from "@millrace/protocol";
import { FAILURES_IN_A_ROW } from "@millrace/protocol";
import { jobClock } from "@millrace/runtime";
import { openEnd } from "../../../../coordinators/group-lags.js";
import type { Partition } from "../../../../partitions/partition.js";
import type { AttemptHistory } from "../../jobs/attempt-history.js";
import { ALWAYS_DUE_MS } from "../../jobs/job-page.js";
import { stateOf } from "../../jobs/job-states.js";
import type { QueueHolder } from "../../jobs/queue-holder.js";
import type { QueueWindow } from "../../jobs/queue-window.js";
import type { QueueBroker } from "../../services.js";
import { QueueSettings } from "../../settings/queue-settings.js";
import type { DelayedJobs } from "./delayed-jobs.js";

export interface LedQueue {
  readonly groupId: string;
  readonly partition: Partition;
  readonly window: QueueWindow<QueueHolder>;
  readonly counts: { readonly waiting: number; readonly running: number; readonly delayed: number };
  readonly delayed: DelayedJobs;
  /** Resolves to the timestamp of the first record at or behind the offset; -1 for none. */
  timestampFrom(offset: number): Promise<number>;
}

const NEVER = Number.POSITIVE_INFINITY;
/** The most parked jobs that the search for the longest wait passes. */
const PASSED_JOBS_MAX = 16;

export async function stateWaits(
  broker: QueueBroker,
  queue: LedQueue,
): Promise<{ activity: QueueActivity | undefined; waits: Wait[] }> {
  const { counts, delayed, groupId, partition, window } = queue;
  const clock = jobClock(broker.runtime.clock);
  const forMs = counts.waiting > 0 ? await longestWaitMs(broker, queue) : 0;
  const nowMs = Math.floor(clock.nowMs());
  const runs = window.ranges.flatMap(({ holder, startedAt = nowMs }) =>
    holder ? Math.max(0, nowMs - startedAt) : [],
  );
  const history = broker.queues.attempts.find(groupId, partition);
  const withoutFailure = delayed.unreported ? "unreported" : "postponed";
  const delay = delayed.hasFailed ? "backing-off" : withoutFailure;
  const waits: Wait[] = counts.delayed > 0 ? [{ reason: delay, forMs: 0 }] : [];
  if (new QueueSettings(groupId, broker).values.paused) {
    waits.push({ reason: "paused", forMs });
  } else if (counts.waiting > 0) {
    const reason = broker.queues.find(groupId, partition)?.delivery?.obstacle ?? "awaiting-worker";
    const quietMs = Math.min(forMs, history?.quietMs ?? NEVER, ...runs);
    waits.push({ reason, forMs: reason === "blocked" ? quietMs : forMs });
    if (reason === "awaiting-worker") {
      // The coordinator withdraws this if all workers are busy.
      waits.push({ reason: "unserved", forMs: quietMs });
    }
  }
  const activity = history && {
    succeededAgoMs: history.succeededAgoMs,
    retryingForMs: failingMsOf(history, queue),
    longestRunMs: Math.max(0, ...runs),
    minutes: history.minutes,
    // A new leader has seen no attempt, but a job's own count shows its failures.
    failedAgoMs:
      history.succeededAgoMs === null && delayed.mostAttempts >= FAILURES_IN_A_ROW
        ? Array.from({ length: FAILURES_IN_A_ROW }, () => history.unsuccessfulMs)
        : history.failedAgoMs,
  };
  return { activity, waits };
}

/** A backoff counts as failing. A running attempt does not until it fails, because it may be sound. */
function failingMsOf(history: AttemptHistory, { counts, delayed }: LedQueue): number {
  const isBackingOff = delayed.mostAttempts > 0 || (history.isFailing && delayed.hasFailed);
  const isEmpty = counts.waiting + counts.running === 0;
  if (isBackingOff || (isEmpty && history.hasBurst && history.isRecent)) {
    return history.unsuccessfulMs;
  }
  return !isEmpty || history.isRecent ? history.failuresSpanMs : 0;
}

/** A new job has waited since its arrival, and any other since it became due. */
async function longestWaitMs({ queues, runtime }: QueueBroker, queue: LedQueue): Promise<number> {
  const { partition, window } = queue;
  const { parked, removed } = window;
  const nowMs = jobClock(runtime.clock).monotonicMs();
  let longestMs = 0;
  let firstNew = window.next;
  const jobs = window.ranges.filter((range) => stateOf(range, nowMs) === "waiting");
  for (let from = 0, passed = 0; passed < PASSED_JOBS_MAX; passed++) {
    const job = parked.find(parked.firstDueWithin(from, -NEVER, nowMs));
    if (job === undefined) {
      break;
    }
    jobs.push(job);
    from = job.first + 1;
  }
  for (const { attempts, first, untilMs } of jobs.filter((it) => !removed.pending.has(it.first))) {
    // A job has no due time if it was held back for its key or its priority, or passed by a claim.
    if (untilMs > ALWAYS_DUE_MS / 2 && untilMs !== 0) {
      longestMs = Math.max(longestMs, nowMs - untilMs);
    } else if (attempts === 0) {
      firstNew = Math.min(firstNew, first);
    }
  }
  while (removed.pending.has(firstNew)) {
    firstNew += 1;
  }
  const timestamp = firstNew < openEnd(partition) ? await queue.timestampFrom(firstNew) : -1;
  const newMs = timestamp < 0 ? 0 : queues.arrivals.ageMs(partition, firstNew, timestamp);
  return Math.round(Math.max(longestMs, newMs));
}
