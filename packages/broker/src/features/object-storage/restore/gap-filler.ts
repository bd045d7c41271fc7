// Lets a restore continue after a tiered log's damaged chunk. All backups share that chunk and no
// disk can replace it, so ending the log there would lose the whole later history.

import { type LeaderEpoch, type ProducerId, transactionMarker } from "@millrace/protocol";
import type { Compute } from "@millrace/runtime";
import { joined } from "@millrace/runtime";
import type { Log } from "@millrace/storage";
import { placeholderBatches } from "@millrace/storage";
import { blocksOf, openBlock } from "../archive/blocks.js";
import type { Chunk, Page } from "../archive/formats.js";
import { flushed } from "./repair-state.js";

export class GapFiller {
  readonly #log: Log;
  readonly #leaderEpoch: LeaderEpoch;
  readonly #compute: Compute;
  /** Whether each producer's open transaction is going to be committed. */
  readonly #commits = new Map<ProducerId, boolean>();

  constructor(log: Log, leaderEpoch: LeaderEpoch, compute: Compute) {
    this.#log = log;
    this.#leaderEpoch = leaderEpoch;
    this.#compute = compute;
  }

  /** Notes the outcomes of the transactions that an appended chunk has left open. */
  noteOutcomes(chunk: Chunk, bytes: Uint8Array): void {
    const open = [...this.#log.producers.transactions.open];
    for (const block of blocksOf(chunk)) {
      const begun = open.filter(
        ([, { firstOffset }]) => block.startOffset <= firstOffset && firstOffset < block.endOffset,
      );
      if (begun.length > 0) {
        const stored = bytes.subarray(block.position, block.position + block.sizeBytes);
        const { abortedOffsets } = openBlock(block, stored);
        for (const [producerId, { firstOffset }] of begun) {
          this.#commits.set(producerId, !abortedOffsets.has(firstOffset));
        }
      }
    }
  }

  /**
   * Fills the offsets of a lost chunk or page. It may have held the markers of the open transactions,
   * so they end here. Returns false, and appends nothing, if the offsets are too few for the markers.
   */
  async fill(lost: Chunk | Page): Promise<boolean> {
    const { endOffset, maxTimestamp, startOffset } = lost;
    const log = this.#log;
    const lastEpoch = "lastEpoch" in lost ? lost.lastEpoch : log.latestEpoch;
    if (log.logEndOffset === log.logStartOffset) {
      await log.truncateFullyAndStartAt(endOffset);
      return true;
    }
    const open = [...log.producers.transactions.open];
    if (open.length > endOffset - startOffset) {
      return false;
    }
    for (const [producerId, { producerEpoch }] of open) {
      const isCommit = this.#commits.get(producerId) === true;
      const end = { isCommit, coordinatorEpoch: this.#leaderEpoch, timestampMs: maxTimestamp };
      const marker = transactionMarker({ ...end, producerId, producerEpoch }, this.#compute);
      await flushed(log, log.append(marker, { leaderEpoch: lastEpoch }));
    }
    if (log.logEndOffset < endOffset) {
      const range = { firstOffset: log.logEndOffset, lastOffset: endOffset - 1 };
      const gap = { ...range, leaderEpoch: lastEpoch, maxTimestamp: -1 };
      const batches = joined(placeholderBatches(gap, this.#compute));
      await flushed(log, log.appendAsFollower(batches, { leaderEpoch: this.#leaderEpoch }));
    }
    return true;
  }
}
