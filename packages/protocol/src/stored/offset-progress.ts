// The encoding of the progress that a consumer commits with an offset. Only consumers and tools
// read it.

import { checkedItem, encodeCbor } from "../cbor/codec.js";
import { offsetProgress } from "../messages/groups/groups.js";
import type { Infer } from "../schema.js";

export type OffsetProgress = Infer<typeof offsetProgress>;

/** @throws MillraceError `INVALID_ARGUMENT` when a number does not fit. */
export function encodeOffsetProgress(progress: OffsetProgress): Uint8Array {
  return encodeCbor(progress, offsetProgress);
}

/** @throws ProtocolError `INVALID_REQUEST` when the bytes hold something else. */
export function decodeOffsetProgress(bytes: Uint8Array): OffsetProgress {
  return checkedItem(bytes).as(offsetProgress, "progress");
}

/**
 * Returns the leader epoch after which a group's progress knows no record; undefined if it is unknown.
 * A commit without an epoch may have been copied from another log, whose epochs mean nothing here.
 */
export function progressEpochOf(committed: {
  readonly leaderEpoch?: number | undefined;
  readonly progress?: Uint8Array | null | undefined;
}): number | undefined {
  const { leaderEpoch = -1, progress } = committed;
  try {
    return progress && leaderEpoch >= 0 ? decodeOffsetProgress(progress).leaderEpoch : undefined;
  } catch {
    // Any client can have committed the progress.
    return undefined;
  }
}
