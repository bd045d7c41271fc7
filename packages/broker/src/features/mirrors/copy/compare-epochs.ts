// Shows by leader epochs that a source's new leader still has a copy's records. The comparison of the
// last batch may have to wait for the source's object store, and would hold up all cuts meanwhile.

import { EpochEnds, type SendFetch } from "../../../history/epoch-ends.js";
import { partitionKey } from "../../../util/partition-map.js";
import type { PartitionCopy } from "./partition-copy.js";

/** Advances `comparedEpoch` where the last batch's epoch still reaches the copy's end. It never rejects. */
export async function compareEpochs(
  copies: readonly PartitionCopy[],
  sendFetch: SendFetch,
): Promise<void> {
  const places = copies.flatMap((copy) => {
    const { lastBatchEpoch: epoch, partition, route } = copy;
    return route !== undefined && epoch >= 0 && epoch < route.leaderEpoch
      ? { topicId: route.topicId, partition: partition.partition, epoch, copy, route }
      : [];
  });
  const routes = new Map(places.map((place) => [partitionKey(place), place.route]));
  const ends = new EpochEnds(sendFetch);
  await ends.ask(places, (place) => routes.get(partitionKey(place)));
  for (const place of places) {
    const { copy, route } = place;
    if (ends.reaches(place, copy.partition.log.logEndOffset)) {
      copy.comparedEpoch = Math.max(copy.comparedEpoch, route.leaderEpoch);
    }
  }
}
