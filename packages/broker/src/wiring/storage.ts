// Retention, compaction and the metrics of the data directory.

import { deletionTime, jobClock, Mutex } from "@millrace/runtime";
import type { CompactionReport, Log } from "@millrace/storage";
import type { MetricsText } from "../monitoring/metrics-text.js";
import type { Partition } from "../partitions/partition.js";
import type { Part, PartContext } from "./part.js";

/** Only retention frees a trimmed active segment, and an operator must not wait minutes for that. */
const FULL_DISK_RETENTION_MS = 5_000;

export function storagePart(broker: PartContext): Part {
  const { config, cuts, logs, partitions, runtime } = broker;
  // A frozen broker could not hand its partitions over, or name its disk.
  const isChosen = config.entries["log.blocking.bytes"] !== undefined;
  logs.limitBlockingSyncs(() => isChosen || broker.controller.image.brokers.size < 2);
  const retentionTurns = new Mutex();
  const applyRetention = (): Promise<void> =>
    retentionTurns.run(async () => {
      await cuts.whenBackedUp();
      const asked = [...partitions].filter(({ log }) => log.uploadedOffset === undefined);
      const held = await broker.extensions.holds?.keptOffsets(asked, "disk");
      const kept = new Map(asked.map((partition) => [partition.log, held?.get(partition)]));
      // A partition that has arrived meanwhile waits for the next pass.
      const keptOffsetOf = (log: Log): number | undefined => (kept.has(log) ? kept.get(log) : 0);
      const offsets = offsetsByLog(broker, ({ lastStableOffset }) => lastStableOffset);
      await partitions.undelivered.countDeleted(partitions, "retention", () =>
        logs.applyRetention(deletionTime(runtime.clock), offsets, keptOffsetOf),
      );
    });
  return {
    timers: [
      {
        name: "retention",
        intervalMs: config["log.retention.check.interval.ms"],
        clock: jobClock(runtime.clock),
        run: applyRetention,
      },
      {
        name: "retention on a tight disk",
        intervalMs: FULL_DISK_RETENTION_MS,
        async run() {
          if (logs.isDiskFull) {
            await applyRetention().finally(() => logs.removeDeletedFiles());
          } else if (broker.extensions.holds?.isPassDue) {
            await applyRetention();
          }
        },
      },
      {
        name: "log cleaner",
        intervalMs: config["log.cleaner.backoff.ms"],
        clock: jobClock(runtime.clock),
        async run() {
          const { cleaning } = partitions;
          const otherReplicasOf = await cleaning.survey(broker.nodes, deletionTime(runtime.clock));
          const reports = await logs.cleaner.clean({
            nowMs: runtime.clock.nowMs(),
            stableOffsetOf: offsetsByLog(broker, ({ holds, lastStableOffset, log }) =>
              cleaning.mayClean(log) ? Math.min(lastStableOffset, holds.stableOffset) : 0,
            ),
            otherReplicasOf,
            dedupeBufferBytes: config["log.cleaner.dedupe.buffer.size"],
            maxBytesPerSecond: config["log.cleaner.io.max.bytes.per.second"],
          });
          countCompacted(broker, reports);
        },
      },
    ],
    metrics: (text) => addStorage(text, broker),
    drain: () => cuts.close(),
    close: (waitFor) => waitFor(logs.cleaner.stop(), "timed out waiting for the log cleaner"),
  };
}

/**
 * Uncommitted records are neither expired nor superseded. A log without a partition here waits for
 * the metadata.
 */
function offsetsByLog(
  { partitions }: PartContext,
  stableOffsetOf: (partition: Partition) => number,
): (log: Log) => number {
  const stable = new Map<Log, number>();
  for (const partition of partitions) {
    stable.set(partition.log, stableOffsetOf(partition));
  }
  return (log) => stable.get(log) ?? log.logStartOffset;
}

/** Every replica compacts its log, and the leader counts. */
function countCompacted(
  { controller, partitions }: PartContext,
  reports: readonly CompactionReport[],
): void {
  for (const { partition, recordsKept, recordsRead, topic } of reports) {
    const topicId = controller.image.topicsByName.get(topic)?.topicId;
    if (topicId !== undefined && partitions.find(topicId, partition).ok) {
      partitions.undelivered.add(topicId, "compacted", recordsRead - recordsKept);
    }
  }
}

function addStorage(text: MetricsText, { figures, logs }: PartContext): void {
  for (const [way, histogram] of Object.entries(figures.commits)) {
    text.addDurations("millrace_commit_duration_seconds", histogram, { way });
  }
  const { cleaner, isDiskFull, scrubTotals } = logs;
  const usedBytes = logs.logs().reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
  text.add("millrace_commits_waiting", figures.commitsWaiting);
  text.add("millrace_storage_used_bytes", usedBytes);
  text.add("millrace_storage_free_bytes", figures.platform.diskFreeBytes);
  text.add("millrace_storage_capacity_bytes", figures.platform.diskCapacityBytes);
  text.add("millrace_storage_full", isDiskFull ? 1 : 0);
  for (const [source, bytes] of Object.entries(figures.readBytes)) {
    text.add("millrace_read_bytes_total", bytes, { source });
  }
  text.add("millrace_scrub_verified_bytes_total", scrubTotals.verifiedBytes);
  text.add("millrace_scrub_damages_total", scrubTotals.damages);
  text.add("millrace_cleaner_removed_bytes_total", cleaner.totals.removedBytes);
  const lastPassSeconds = Math.max(0, cleaner.totals.lastPassMs) / 1000;
  text.add("millrace_cleaner_last_pass_timestamp_seconds", lastPassSeconds);
}
