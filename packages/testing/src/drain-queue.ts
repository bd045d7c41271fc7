// Waits until a queue's workers have finished its jobs.

import { integerFrom, readOptions, withDefault } from "@millrace/client-core";
import { duration } from "@millrace/client-core/internal";
import { MillraceError } from "@millrace/protocol";
import { nodeClock } from "@millrace/runtime/node";
import type { Duration, Millrace, QueueDefinition } from "millrace";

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
  // A count is no snapshot, so it can miss a job that a finishing handler adds.
  for (let emptyCounts = 0; emptyCounts < 2; ) {
    const { retrying, running, waiting } = await queue.counts();
    emptyCounts = retrying + running + waiting === 0 ? emptyCounts + 1 : 0;
    if (emptyCounts === 0 && nodeClock.monotonicMs() >= deadlineMs) {
      throw new MillraceError(
        "REQUEST_TIMED_OUT",
        `after ${timeoutMs} ms, queue ${queue.name} has ${waiting} waiting, ${running} running and ${retrying} retrying jobs; check that it has a worker and is neither paused nor limited, or raise timeoutMs`,
      );
    }
    if (retrying > 0) {
      await queues.retryAll(queue.name);
    }
    await nodeClock.sleep(POLL_MS);
  }
}
