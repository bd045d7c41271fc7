// The leader epoch by which a stored position shows that its log has lost records (ADR 30).

import { type GroupRecordBody, progressAhead } from "@millrace/protocol";
import type { KeptPosition } from "../command.js";
import { claimOf } from "../queues/queue-state.js";
import type { Group } from "../state/group-state.js";

type Stored = Pick<
  GroupRecordBody<"offset">,
  "leaderEpoch" | "metadata" | "positionEpoch" | "progress"
>;

export interface GroupKind {
  readonly isQueue: boolean;
  /**
   * Its members check their leader epochs, as the SDK and the clients of Kafka's new protocol do. Older
   * clients and tools may commit 0, or the epoch of a much earlier record.
   */
  readonly hasTrueEpochs: boolean;
}

export type StoredPosition = KeptPosition & GroupKind & Pick<Stored, "metadata">;

export const kindOf = ({ classic, epoch, share }: Group): GroupKind => ({
  isQueue: share !== undefined,
  hasTrueEpochs: classic === undefined && epoch > 0,
});

/** Returns the leader epoch after which the position knows no record; -1 if it is unknown. */
export function positionEpochOf(stored: Stored, { hasTrueEpochs, isQueue }: GroupKind): number {
  const { leaderEpoch, positionEpoch, progress } = stored;
  if (isQueue) {
    return claimOf(stored).positionEpoch ?? leaderEpoch;
  }
  if (positionEpoch !== undefined || !hasTrueEpochs || leaderEpoch < 0) {
    return positionEpoch ?? -1;
  }
  const ahead = progressAhead(progress);
  return ahead === undefined ? leaderEpoch : (ahead.leaderEpoch ?? -1);
}
