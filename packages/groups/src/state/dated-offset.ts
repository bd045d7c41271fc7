// The only form in which a coordinator stores an offset. After a loss, a bare offset means another record,
// so the compiler demands the leader epoch that shows the loss (ADR 30).

import type { GroupRecordBody, LeaderEpoch } from "@millrace/protocol";

declare const isDated: unique symbol;

export type DatedOffset = GroupRecordBody<"offset"> & { readonly [isDated]: true };

/**
 * The leader epoch after which a position knows no record, or the field that has it already: a member's
 * `leaderEpoch`, or a queue's claim in `metadata`. -1 stands for an unknown one.
 */
export type PositionEpoch = LeaderEpoch | "in leaderEpoch" | "in metadata";

type Position = Pick<GroupRecordBody<"offset">, "leaderEpoch" | "metadata" | "offset" | "progress">;

export function dated(
  { leaderEpoch, metadata, offset, progress }: Position,
  epoch: PositionEpoch,
): DatedOffset {
  const positionEpoch = typeof epoch === "number" ? epoch : undefined;
  return { offset, leaderEpoch, metadata, progress, positionEpoch } as DatedOffset;
}
