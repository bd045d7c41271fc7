// Gives up a replica that has an unreadable segment on a disk that otherwise works. Its log is
// quarantined like one with a bad checksum: another replica leads, and this one is fetched again.

import { type ClusterMetadata, minInsyncReplicas } from "@millrace/controller";
import type { FileError } from "@millrace/runtime";
import { splitPath } from "@millrace/runtime";
import type { LogManager } from "@millrace/storage";
import { parsePartitionDirectory } from "@millrace/storage";

export interface ReplicaOwner {
  readonly controller: Pick<ClusterMetadata, "image" | "nodeId">;
  readonly logs: Pick<LogManager, "getLog">;
}

/** A replica that is out of sync cannot catch up from this one, so waiting for it may never end. */
const PATIENCE_MS = 30_000;

/**
 * Does nothing unless enough other replicas are in sync, because the error may still pass. Once it
 * has lasted, one is enough. Never rejects.
 */
export async function giveUpReplica(
  { controller, logs }: ReplicaOwner,
  error: FileError,
  position: number,
  lastedMs: number,
): Promise<void> {
  const { image, nodeId } = controller;
  const name = parsePartitionDirectory(splitPath(splitPath(error.path).parent).name);
  const log = name && logs.getLog(name.topic, name.partition);
  const state = log && image.topicsById.get(log.topicId)?.partitions[log.partition];
  const others = state?.isr.filter((replica) => replica !== nodeId) ?? [];
  const needed = state && lastedMs < PATIENCE_MS ? minInsyncReplicas(image, state) : 1;
  if (others.length >= needed) {
    await log?.quarantineUnreadable(error, position);
  }
}
