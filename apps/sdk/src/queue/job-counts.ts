// The result of `queue.counts()`.

/** The unfinished jobs of a queue, by state. */
export type JobCounts = Readonly<Record<"delayed" | "retrying" | "running" | "waiting", number>>;

/** The result of `counts`. */
export type QueueCounts = JobCounts & {
  /**
   * The open dead letters. It is not enumerable, so `Object.values` gives only the unfinished jobs.
   * It is absent while the dead-letter topic has no leader, and with a broker up to 0.7.0.
   */
  readonly failed?: number;
};

/** Programs add up the values to wait for an empty queue, and a failed job must not keep them waiting. */
export function queueCountsOf(
  counts: JobCounts & { readonly failed?: number | undefined },
): QueueCounts {
  const { failed, ...unfinished } = counts;
  const shownForm = {
    value(this: QueueCounts): object {
      return { ...this, failed: this.failed };
    },
  };
  return failed === undefined
    ? unfinished
    : Object.defineProperties(unfinished, {
        failed: { value: failed, writable: true },
        toJSON: shownForm,
        [Symbol.for("nodejs.util.inspect.custom")]: shownForm,
      });
}
