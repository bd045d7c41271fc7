// Waits until a queue's workers have finished its jobs.

import { duration, integerFrom, readOptions, withDefault } from "@millrace/client-core";
import { MillraceError } from "@millrace/protocol";
import { nodeClock } from "@millrace/runtime/node";
import type { Duration, Millrace, QueueDefinition, RateLimit } from "millrace";

/** The options of `drain`. */
export interface DrainOptions {
  /** The longest wait, in real time. Default: 4 seconds, which is less than a test runner allows. */
  readonly timeoutMs?: Duration | undefined;
}

const POLL_MS = 5;
const drainOptions = { timeoutMs: withDefault(duration(integerFrom(0, 0x7fffffff)), 4_000) };

export async function drainQueue<In, Out>(
  client: Millrace,
  definition: QueueDefinition<In, Out>,
  options: DrainOptions,
): Promise<void> {
  const { timeoutMs } = readOptions(options, drainOptions);
  const queue = client.queue(definition);
  const { queues } = client.admin();
  const deadlineMs = nodeClock.monotonicMs() + timeoutMs;
  let lifted: Record<keyof RateLimit, number> | undefined;
  try {
    // A count is no snapshot, so it can miss a job that a finishing handler adds.
    for (let emptyCounts = 0; emptyCounts < 2; ) {
      const { retrying, running, waiting } = await queue.counts();
      const leftMs = deadlineMs - nodeClock.monotonicMs();
      emptyCounts = retrying + running + waiting === 0 ? emptyCounts + 1 : 0;
      if (emptyCounts === 0 && leftMs <= 0) {
        throw new MillraceError(
          "REQUEST_TIMED_OUT",
          `after ${timeoutMs} ms, queue ${queue.name} has ${waiting} waiting, ${running} running and ${retrying} retrying jobs; check that it has a worker and is not paused, or raise timeoutMs`,
        );
      }
      if (retrying > 0) {
        await queues.retryAll(queue.name);
      }
      // A worker that starts meanwhile sets its definition's limit again.
      const limit = waiting > 0 ? (await queues.settings(queue.name)).rateLimit : null;
      if (limit !== null && (waiting * limit.perMs) / limit.max > leftMs) {
        lifted = limit;
        await queues.setRateLimit(queue.name, null);
      }
      await nodeClock.sleep(POLL_MS);
    }
  } finally {
    if (lifted !== undefined) {
      await queues.setRateLimit(queue.name, lifted);
    }
  }
}
