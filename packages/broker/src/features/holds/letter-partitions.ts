// Tells the partitions with dead letters from others. The topic's role decides. Without one, the first
// records are searched for a letter, because readers of 0.11.0 declare nothing.

import { letterStanding } from "@millrace/controller";
import { Letter, type Offset } from "@millrace/protocol";
import { BatchCursor } from "../../partitions/batch-cursor.js";
import { COMMITTED, type Partition } from "../../partitions/partition.js";
import type { HoldsBroker } from "./services.js";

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
  readonly #broker: HoldsBroker;
  readonly #searches = new WeakMap<Partition, Search>();

  constructor(broker: HoldsBroker) {
    this.#broker = broker;
  }

  /** Returns what `has` would resolve to, unless that needs a read. */
  known(partition: Partition): boolean | undefined {
    const standing = letterStanding(this.#broker.controller.image, partition.topicId);
    if (standing !== "guessed") {
      return standing === "declared";
    }
    const { batches, bytes, hasLetter, next } = this.#searchOf(partition);
    const isOver =
      batches >= BATCHES_MAX || bytes >= BYTES_MAX || next >= partition.lastStableOffset;
    return hasLetter || (isOver ? false : undefined);
  }

  /** Resolves to undefined if a read fails. */
  async has(partition: Partition): Promise<boolean | undefined> {
    const cursor = new BatchCursor(partition, this.#broker.runtime.compute, BYTES_MAX);
    try {
      while (this.known(partition) === undefined) {
        const search = this.#searchOf(partition);
        const batch = await cursor.get(search.next, COMMITTED);
        const first = batch.offsets[batch.indexOf(search.next)];
        const record = first === undefined ? undefined : batch.record(first);
        // A letter that names its own topic has been sent back there.
        const { topic = partition.topic } = (record && new Letter(record).origin) ?? {};
        search.hasLetter ||= topic !== partition.topic;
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
