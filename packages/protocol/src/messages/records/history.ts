// The history of a topic, and the check of positions that are kept outside its logs (ADR 30).

import {
  array,
  type Infer,
  map,
  nullable,
  oneOf,
  sparse,
  text,
  tuple,
  withOptional,
} from "../../schema.js";
import { count, int32, safeInteger, topicId } from "../fields.js";

export const stamp = text(249);

export const branchKind = oneOf("planned", "forced", "unknown");

/** The restores and promotions that a topic's records came through. */
export const topicHistory = map({
  /** The topic's ids in the clusters that it was copied from, as text. */
  topicIds: array(text(36)),
  /** Oldest first. */
  branches: array(
    map({
      id: text(16),
      /** By partition: the first offset that may differ from the parent's. A missing entry is 0. */
      starts: array(safeInteger),
      /** By partition: the end of the records that a promotion took over, with those that it aborted. */
      ends: array(safeInteger),
      /** "planned": the parent had no later records. "forced": no earlier release served the branch. */
      kind: branchKind,
    }),
  ),
});

const witness = tuple({ offset: safeInteger, timestamp: safeInteger, latest: safeInteger });

export const checkPositionsRequest = /* @__PURE__ */ withOptional<"witnesses">()(
  map({
    topicId,
    /** Partitions that this broker leads. */
    positions: array(
      tuple({
        partition: count,
        /** The next offset to read. */
        offset: safeInteger,
        /** The leader epoch of the record before `offset`; -1 if it is unknown. */
        leaderEpoch: int32,
        /** From an earlier response. null: a new position. "": a position that was kept without a stamp. "0": one from before every branch. */
        stamp: nullable(stamp),
      }),
    ),
    /** `[offset, timestamp, latest]`, for each position: the largest timestamp of the batch that holds this offset, or -1, and a time that no batch before the position exceeds. It shows a loss in a copy of the log. */
    witnesses: sparse<readonly (Infer<typeof witness> | null)[] | undefined>(
      array(nullable(witness)),
      undefined,
    ),
  }),
);

export const checkPositionsResponse = map({
  /** The topic's ids in the clusters that it was copied from. */
  formerTopicIds: array(topicId),
  /** The positions at which to continue, in the order of the request. */
  positions: array(
    withOptional<"futureTimestamp">()(
      tuple({
        partition: count,
        /** The requested offset if it is in the log's history; otherwise the lower one at which the two part. */
        offset: safeInteger,
        /** The leader epoch of the record before `offset`; -1 if it is unknown. */
        leaderEpoch: int32,
        /** Names the log and its history. Keep it with every position that is read from now on. */
        stamp,
        /** As in `listOffsets`. */
        futureTimestamp: sparse<number | undefined>(safeInteger, undefined),
      }),
    ),
  ),
});
