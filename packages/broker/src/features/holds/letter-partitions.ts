// Tells the partitions with dead letters from others. Letters have no marks until the first one is finished.

import { deadLetterHeaders, type Offset } from "@millrace/protocol";
import type { Compute } from "@millrace/runtime";
import { BatchCursor } from "../../partitions/batch-cursor.js";
import { COMMITTED, type Partition } from "../../partitions/partition.js";

/** Other records may precede the first letter, such as those of a test. The search passes this much of them. */
const BATCHES_MAX = 1_000;
const BYTES_MAX = 256 * 1024;

/** How far the search from a log's start has come. */
interface Search {
  readonly start: Offset;
  next: Offset;
  batches: number;
  bytes: number;
  hasLetter: boolean;
}

export class LetterPartitions {
  readonly #compute: Compute;
  readonly #searches = new WeakMap<Partition, Search>();

  constructor(compute: Compute) {
    this.#compute = compute;
  }

  /** Returns what `has` would resolve to, unless that needs a read. */
  known(partition: Partition): boolean | undefined {
    const { batches, bytes, hasLetter, next } = this.#searchOf(partition);
    const isOver =
      batches >= BATCHES_MAX || bytes >= BYTES_MAX || next >= partition.lastStableOffset;
    return hasLetter || (isOver ? false : undefined);
  }

  /** Resolves to undefined if a read fails. */
  async has(partition: Partition): Promise<boolean | undefined> {
    const cursor = new BatchCursor(partition, this.#compute, BYTES_MAX);
    try {
      while (this.known(partition) === undefined) {
        const search = this.#searchOf(partition);
        const batch = await cursor.get(search.next, COMMITTED);
        const first = batch.offsets[batch.indexOf(search.next)];
        const { headers = [] } = (first === undefined ? undefined : batch.record(first)) ?? {};
        search.hasLetter ||= headers.some(({ key }) => key === deadLetterHeaders.topic);
        search.next = Math.max(search.next, batch.header.lastOffset + 1);
        search.batches += 1;
        search.bytes += batch.bytes.length;
      }
    } catch {
      return undefined;
    }
    return this.known(partition);
  }

  #searchOf(partition: Partition): Search {
    const { lastStableOffset, log, logStartOffset } = partition;
    // A record on disk needs no object store.
    const start = log.logStartOffset < lastStableOffset ? log.logStartOffset : logStartOffset;
    const known = this.#searches.get(partition);
    const search =
      known?.hasLetter || known?.start === start
        ? known
        : { start, next: start, batches: 0, bytes: 0, hasLetter: false };
    this.#searches.set(partition, search);
    return search;
  }
}
