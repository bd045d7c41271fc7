// Deletes the records of `keyBy` topics whose processing is committed. Each deletion is an entry of
// the audit log, so a topic is purged only when it is large, or an hour after it has had records.

import { Admin } from "@millrace/client-admin";
import { describeError } from "@millrace/client-core";
import type { AbortSignalLike } from "@millrace/runtime";
import type { OwnedTask, WorkerParts } from "./owned-task.js";

const CHECK_INTERVAL_MS = 30_000;
const KEEP_MS = 3_600_000;
/** Four segments of a partition. */
const KEEP_BYTES = 128 * 2 ** 20;

export async function purgeKeyByTopics(
  { client, deployment }: WorkerParts,
  tasks: ReadonlyMap<number, OwnedTask>,
  signal: AbortSignalLike,
): Promise<void> {
  const { clock, logger } = client.runtime;
  const admin = new Admin({ client });
  /** The monotonic time since which each topic has had records to delete. */
  const dirtySinceMs = new Map<string, number>();

  const purge = async (topic: string): Promise<void> => {
    const { partitions } = await admin.describeTopic(topic, { signal });
    const dirty = partitions.flatMap(({ logStartOffset, partition, sizeBytes }) => {
      const beforeOffset = tasks.get(partition)?.committedOffsets.get(topic) ?? 0;
      const isDirty = logStartOffset >= 0 && beforeOffset > logStartOffset;
      return isDirty ? { partition, beforeOffset, sizeBytes } : [];
    });
    if (dirty.length === 0) {
      return;
    }
    const sinceMs = dirtySinceMs.get(topic) ?? clock.monotonicMs();
    dirtySinceMs.set(topic, sinceMs);
    const isLarge = dirty.some(({ sizeBytes }) => sizeBytes >= KEEP_BYTES);
    if (isLarge || clock.monotonicMs() - sinceMs >= KEEP_MS) {
      const deletions = dirty.map(({ beforeOffset, partition }) => ({ partition, beforeOffset }));
      await admin.deleteRecords(topic, deletions, { signal });
      dirtySinceMs.delete(topic);
    }
  };

  for (;;) {
    await clock.sleep(CHECK_INTERVAL_MS, signal);
    for (const topic of deployment.layout.writers.keys()) {
      await purge(topic).catch((error: unknown) => {
        if (!signal.aborted) {
          const fields = { topic, error: describeError(error) };
          logger.warn(fields, "cannot purge a keyBy topic; it grows");
        }
      });
    }
  }
}
