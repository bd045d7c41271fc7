// Lists the faults of this broker's logs among its stalls, which every health report shows.

import type { ServerRuntime } from "@millrace/runtime";
import type { Log } from "@millrace/storage";

interface Fault {
  readonly operation: string;
  /** Returns undefined for a log without this fault. */
  causeOf(log: Log): string | undefined;
}

const QUARANTINED =
  "its log is damaged and quarantined. Another in-sync replica refills it; only without one, stop the broker and run millrace log repair";

const faults: readonly Fault[] = [
  {
    operation: "writing to a partition",
    causeOf: ({ state }) => (state === "quarantined" ? QUARANTINED : undefined),
  },
  { operation: "compacting a partition", causeOf: ({ uncleanable }) => uncleanable },
];

/** Returns the task that brings the stalls up to date. */
export function logFaultReporter(
  partitions: Iterable<{ readonly log: Log }>,
  stalls: ServerRuntime["stalls"],
): () => void {
  const reporters = faults.map(({ causeOf, operation }) => {
    let reported = new Set<string>();
    return (): void => {
      const ended = reported;
      reported = new Set();
      for (const { log } of partitions) {
        const cause = causeOf(log);
        if (cause !== undefined) {
          const subject = `${log.topic}-${log.partition}`;
          stalls?.blocked({ operation, subject }, cause);
          reported.add(subject);
          ended.delete(subject);
        }
      }
      for (const subject of ended) {
        stalls?.resolved({ operation, subject });
      }
    };
  });
  return () => {
    for (const report of reporters) {
      report();
    }
  };
}
