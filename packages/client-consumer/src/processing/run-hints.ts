// Hints for options that belong to a run. They are apart from its rules, which a page that only reads does not load.

import type { OptionHints } from "@millrace/client-core";

/** Options of BullMQ's workers. */
export const workerHints: OptionHints = {
  limiter: "call admin.queues.setRateLimit(group, { max, perMs }), which limits all workers",
  lockDuration:
    "the worker renews its locks; the broker's group.share.record.lock.duration.ms sets their length",
  attempts: "write run(handler, { retry: { attempts } })",
  backoff: "write run(handler, { retry: { attempts, backoffMs } })",
};

const FOR_RUN = "that is for run(handler, { ... })";

/** Hints for options of a run, or of a worker of BullMQ, that are passed to its consumer. */
export const runOptionHints = {
  ...workerHints,
  concurrency: FOR_RUN,
  orderBy: FOR_RUN,
  retry: FOR_RUN,
  deadLetter: FOR_RUN,
  deadLetterExpired: FOR_RUN,
  timeoutMs: FOR_RUN,
  holdAfterTimeout: FOR_RUN,
  transactional: FOR_RUN,
  compression: FOR_RUN,
  signal: FOR_RUN,
} satisfies OptionHints;
