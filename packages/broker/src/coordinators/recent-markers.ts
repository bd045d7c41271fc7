// The ends of transactions whose producers keep their epoch (EndTxn up to version 4). A marker that
// was sent twice may be late, and would end the producer's next transaction: no epoch tells them
// apart. So who wrote one remembers which it was.

import type { Marker } from "@millrace/transactions";
import type { PartitionName } from "../util/partition-map.js";
import { setNewest } from "../util/set-newest.js";

/** `coordinatorEpoch`: the leader epoch under which the coordinator sends it. */
export type CoordinatorMarker = Marker & { readonly coordinatorEpoch: number };

/** Only markers that are still in flight matter. */
const REMEMBERED_MAX = 10_000;

export class RecentMarkers {
  /** By producer and partition, the newest at the end. */
  readonly #newest = new Map<string, CoordinatorMarker>();

  /** Whether this marker, or a later one of its producer, was written there. */
  has(
    place: PartitionName,
    { coordinatorEpoch, decidedAt, ...marker }: CoordinatorMarker,
  ): boolean {
    const newest = this.#newest.get(keyOf(place, marker));
    return (
      newest !== undefined &&
      (coordinatorEpoch < newest.coordinatorEpoch ||
        (coordinatorEpoch === newest.coordinatorEpoch && decidedAt <= newest.decidedAt))
    );
  }

  add(place: PartitionName, marker: CoordinatorMarker): void {
    if (marker.keepsEpoch) {
      const key = keyOf(place, marker);
      setNewest(this.#newest, { key, value: marker, max: REMEMBERED_MAX });
    }
  }
}

const keyOf = (
  { partition, topicId }: PartitionName,
  { producerId }: Pick<Marker, "producerId">,
): string => `${producerId}/${topicId}/${partition}`;
