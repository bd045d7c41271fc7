// Chooses the id of a new copy. The source's id keeps HTTP cursors and disk stores valid through a
// switch-over. But an id must never return to a cluster that has had it: the replicas and the stored
// objects of the deleted topic would pass for the copy's. A doubt therefore means a new id, and the
// copy's entry records the source's.

import type { ClusterMetadata, MetadataImage } from "@millrace/controller";
import {
  DELETED_ENTRIES_MAX,
  deletedMirroredTopics,
  type Mirror,
  mirroredTopics,
  RESTORED_EPOCH_STEP,
} from "@millrace/controller";
import { NO_UUID } from "@millrace/kafka-protocol";
import { isKafka } from "../sources/settings.js";
import type { SourceTopic } from "../sources/source.js";

type KnownPartition = { readonly leaderEpoch: number } | undefined;

const mayBeRestored = (partitions: readonly KnownPartition[]): boolean =>
  partitions.some((each) => each === undefined || each.leaderEpoch >= RESTORED_EPOCH_STEP);

/** Returns whether the cluster has provably never had the id of the source's topic. */
export function isUnusedId(
  { image, removalHistory, replayedRemovals }: ClusterMetadata,
  mirror: Mirror,
  source: SourceTopic,
): boolean {
  const { lineage, partitions, topicId } = source;
  const isKnown = [image.topicsById, mirroredTopics(image), replayedRemovals].some((ids) =>
    ids.has(topicId),
  );
  if (topicId === NO_UUID || isKnown) {
    return false;
  }
  // Kafka's protocol does not tell where a topic came from.
  const isOriginal = !isKafka(mirror.address) && lineage.length === 0 && !mayBeRestored(partitions);
  return removalHistory?.isComplete === true || (isOriginal && knowsAllForeignIds(image));
}

/** Another cluster's id arrives by a mirror, which leaves an entry, or by a restore. */
const knowsAllForeignIds = (image: MetadataImage): boolean =>
  deletedMirroredTopics(image).length < DELETED_ENTRIES_MAX &&
  ![...image.topicsById.values()].some(({ partitions }) => mayBeRestored(partitions));
