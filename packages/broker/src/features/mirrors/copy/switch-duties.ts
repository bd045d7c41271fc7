// The work of a partition's leader during a promotion or a reversal. Each duty follows from the
// topic's phase and the log alone, so that a new leader can repeat it.

import { type Mirror, type MirroredTopic, mirroredTopics } from "@millrace/controller";
import type { Offset } from "@millrace/protocol";
import { trim } from "../../../handlers/records/delete-records.js";
import { appendCopies } from "../../../partitions/appending/append-copies.js";
import { type Partition, STORED } from "../../../partitions/partition.js";
import { within } from "../../../util/within.js";
import { Problems } from "../problems.js";
import { partitionName, topicsOf } from "../topics.js";
import type { Worker, WorkerContext } from "../workers/worker.js";
import { assertSaved } from "./end-rules.js";
import { endTransactions } from "./end-transactions.js";
import { LostRecords } from "./lost-records.js";

const TRIM_MS_MAX = 4_000;

const isEndingCopy = ({ isOnce, state }: Mirror): boolean => isOnce && state === "deleting";

export class SwitchDuties implements Worker {
  readonly problems: Problems;
  readonly #context: WorkerContext;
  /** The partition whose trim has yet to reach its followers. */
  #trimming: Partition | undefined;

  constructor(context: WorkerContext) {
    this.problems = new Problems(context.broker.runtime.clock);
    this.#context = context;
  }

  async step(mirror: Mirror): Promise<void> {
    const { broker } = this.#context;
    const topics = topicsOf(
      broker.controller.image,
      mirror,
      "sealing",
      "receiving",
      "cutting",
      ...(isEndingCopy(mirror) ? ["copying" as const] : []),
    );
    for (const partition of topics.flatMap(({ topic }) => broker.partitions.ledOf(topic))) {
      await this.problems.attempt(partitionName(partition), () => this.#serve(partition, mirror));
    }
    this.problems.endPass();
  }

  isChanging(partition: Partition, mirror: Mirror): boolean {
    return partition === this.#trimming || this.#dueStart(partition, mirror) !== undefined;
  }

  /**
   * A log gets whole batches, so it can begin with records before its start. They go before a lost
   * topic or a single copy is released. Returns the start if such records are left.
   */
  #dueStart(partition: Partition, mirror: Mirror): Offset | undefined {
    const entry = this.#entryOf(partition);
    const isDue =
      entry?.phase === "receiving" || (entry?.phase === "copying" && isEndingCopy(mirror));
    const start = isDue ? (entry.starts[partition.partition] ?? 0) : 0;
    return start > partition.logStartOffset && start <= partition.log.logEndOffset
      ? start
      : undefined;
  }

  async #trimToStart(partition: Partition, mirror: Mirror): Promise<void> {
    const { broker } = this.#context;
    const start = this.#dueStart(partition, mirror);
    if (start !== undefined && start <= partition.highWatermark) {
      this.#trimming = partition;
      try {
        await within(broker.runtime.clock, TRIM_MS_MAX, trim(broker, partition, start));
      } finally {
        this.#trimming = undefined;
      }
    }
  }

  /** Returns the topic's current entry, if this broker still leads the partition. */
  #entryOf({ isLeading, isRemoved, topicId }: Partition): MirroredTopic | undefined {
    const { broker, signal } = this.#context;
    const mayWrite = isLeading && !isRemoved && !signal.aborted;
    return mayWrite ? mirroredTopics(broker.controller.image).get(topicId) : undefined;
  }

  async #serve(partition: Partition, mirror: Mirror): Promise<void> {
    const { committing, cutStep } = mirror;
    await this.#trimToStart(partition, mirror);
    const entry = this.#entryOf(partition);
    const stop = entry?.stops[partition.partition] ?? 0;
    if (entry?.phase === "sealing") {
      await endTransactions(partition, this.#context.broker.runtime, committing);
    } else if (entry?.phase === "receiving") {
      await this.#receive(partition, entry, stop);
    } else if (entry?.phase === "cutting" && partition.log.logEndOffset > stop) {
      assertSaved(this.#context.broker.controller.image, partition.topic, entry);
      // A tier states the outcome of its transactions. Those that the promotion aborted may have
      // committed here, so their records are copied again. A rewound copy's tier ends before them.
      const reopened = entry.aborted.filter((each) => each.partition === partition.partition);
      const isStated = partition.wholeLog.copy !== undefined && cutStep !== "rewinding";
      const firstOffsets = isStated ? reopened.map((each) => each.firstOffset) : [];
      await partition.truncateCommitted(Math.min(stop, ...firstOffsets));
    }
  }

  /** Copies the lost records to this partition, at their original offsets. */
  async #receive(partition: Partition, entry: MirroredTopic, stop: number): Promise<void> {
    const { broker, own } = this.#context;
    const { log } = partition;
    const original = broker.controller.image.topicsById.get(entry.sourceTopicId);
    if (original === undefined) {
      return;
    }
    const lost = new LostRecords(own, original, partition.partition, entry);
    while (log.logEndOffset < stop) {
      const offset = Math.max(log.logEndOffset, lost.firstOffset);
      const { nextOffset, records } = await lost.read(offset, STORED);
      if (this.#entryOf(partition)?.phase !== "receiving") {
        return;
      }
      const keeps = lost.includes.bind(lost);
      appendCopies(partition, records, { runtime: broker.runtime, keeps, fillTo: nextOffset });
      await log.whenFlushed(log.logEndOffset - 1);
    }
    // The transactions that were open at the end of a rewound copy.
    await endTransactions(partition, broker.runtime);
  }
}
