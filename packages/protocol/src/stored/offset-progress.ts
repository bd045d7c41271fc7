// The encoding of the progress that a consumer commits with an offset.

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

/** Any client can have committed a progress, so one that cannot be read counts as none. */
export function ifReadable<T>(
  bytes: Uint8Array | null | undefined,
  decode: (bytes: Uint8Array) => T,
): T | undefined {
  try {
    return bytes ? decode(bytes) : undefined;
  } catch {
    return undefined;
  }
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
  return leaderEpoch < 0 ? undefined : ifReadable(progress, decodeOffsetProgress)?.leaderEpoch;
}
