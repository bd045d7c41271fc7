// A reader's view of a log with transactions: markers are hidden, and aborted records are shown
// only to readers of uncommitted records. Batches without records take their place (ADR 6), so that
// offsets have no gap and no client needs a filter.

import { type BatchHeader, batchHeaders, placeholderBatches } from "@millrace/protocol";
import type { Compute } from "@millrace/runtime";
import type { LogSlice } from "../log-types.js";
import type { AbortedRanges } from "../state/aborted-ranges.js";

export interface VisibilityOptions {
  /** Transactions that the reader shall not see; undefined: it sees all records. */
  readonly aborted: Pick<AbortedRanges, "has"> | undefined;
  readonly compute: Pick<Compute, "crc32c">;
}

export function visibleSlice(slice: LogSlice, { aborted, compute }: VisibilityOptions): LogSlice {
  const isHidden = ({ baseOffset, isControl, isTransactional, producerId }: BatchHeader): boolean =>
    isControl || (isTransactional && aborted?.has(producerId, baseOffset) === true);
  const chunks: Uint8Array[] = [];
  let gap: { firstOffset: number; lastOffset: number; readonly leaderEpoch: number } | undefined;
  const fillGap = (): void => {
    if (gap !== undefined) {
      chunks.push(...placeholderBatches({ ...gap, maxTimestamp: -1 }, compute));
      gap = undefined;
    }
  };
  for (const chunk of slice.chunks) {
    let shownFrom = 0;
    for (const { position, header } of batchHeaders(chunk)) {
      const { baseOffset, lastOffset, leaderEpoch, sizeBytes } = header;
      if (!isHidden(header)) {
        fillGap();
        continue;
      }
      if (position > shownFrom) {
        chunks.push(chunk.subarray(shownFrom, position));
      }
      shownFrom = position + sizeBytes;
      if (gap !== undefined && gap.leaderEpoch !== leaderEpoch) {
        fillGap();
      }
      gap = { firstOffset: gap?.firstOffset ?? baseOffset, lastOffset, leaderEpoch };
    }
    if (shownFrom < chunk.length) {
      chunks.push(shownFrom === 0 ? chunk : chunk.subarray(shownFrom));
    }
  }
  fillGap();
  const sizeBytes = chunks.reduce((sum, { byteLength }) => sum + byteLength, 0);
  return { ...slice, chunks, sizeBytes };
}
