// The encoding of the progress that a consumer commits with an offset.

import { checkedItem, encodeCbor } from "../cbor/codec.js";
import { offsetProgress } from "../messages/groups/groups.js";
import type { Infer } from "../schema.js";
import { decodeRanges, type OffsetRange } from "./offset-ranges.js";

export type OffsetProgress = Infer<typeof offsetProgress>;

/** @throws MillraceError `INVALID_ARGUMENT` when a number does not fit. */
export function encodeOffsetProgress(progress: OffsetProgress): Uint8Array {
  return encodeCbor(progress, offsetProgress);
}

/** @throws ProtocolError `INVALID_REQUEST` when the bytes hold something else. */
export function decodeOffsetProgress(bytes: Uint8Array): OffsetProgress {
  return checkedItem(bytes).as(offsetProgress, "progress");
}

/** Returns the offsets that a commit has finished, in order. */
export function finishedRanges({
  offset,
  progress,
}: {
  readonly offset: number;
  readonly progress: Uint8Array | null;
}): OffsetRange[] {
  const done = progress === null ? [] : decodeOffsetProgress(progress).done;
  return [{ from: 0, to: offset }, ...decodeRanges(offset, done)];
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

/** Returns the progress if it knows any record beyond its offset. */
export function progressAhead(bytes: Uint8Array | null): OffsetProgress | undefined {
  const progress = ifReadable(bytes, decodeOffsetProgress);
  return progress && progress.done.length + progress.attempts.length > 0 ? progress : undefined;
}
