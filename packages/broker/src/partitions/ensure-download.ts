// Keeps a reader of several tiered partitions going when the block cache is full of unread blocks.
// Each reader may then displace one block at a time, and only when it has no other block to read.
// Its downloads therefore follow its own pace.

import type { Offset } from "@millrace/protocol";
import type { WholeLog } from "./whole-log.js";

/** The next offset that a reader wants of a partition. */
export interface ReadPosition {
  readonly partition: { readonly wholeLog: WholeLog };
  readonly offset: Offset;
}

/** Starts the first deferred download, unless another position's block is there or on its way. */
export function ensureDownload(positions: Iterable<ReadPosition>): void {
  let deferred: ReadPosition | undefined;
  for (const position of positions) {
    const state = position.partition.wholeLog.prepare(position.offset);
    if (state === "ready" || state === "loading") {
      return;
    }
    if (state === "deferred") {
      deferred ??= position;
    }
  }
  deferred?.partition.wholeLog.prepare(deferred.offset, "demand");
}
