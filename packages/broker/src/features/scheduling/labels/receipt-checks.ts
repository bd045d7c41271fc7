// Asks a topic whether it still has the id of a receipt that a new record has met. A trim, a changed
// window or a restore may have freed that id. The question runs beside the rounds, so only the new
// record waits for the topic's leader.

import { textBytes } from "@millrace/client-core";
import type { Offset, TopicId } from "@millrace/protocol";
import { decodeDuplicates } from "@millrace/protocol";
import { Budget, retry, stallReport } from "@millrace/runtime";
import type { SchedulerContext } from "../context.js";
import type { Doubt } from "../waiting/conflicts.js";

const IDS_PER_REQUEST = new Budget("delay.check.ids", 1_000);
const TIMEOUT_MS = 5_000;
const NO_PRODUCER = { producerId: -1, producerEpoch: -1 };

type Check =
  | { readonly state: "asking"; readonly answered: Promise<void> }
  | { readonly state: "answered"; readonly isInTopic: boolean };

export class ReceiptChecks {
  readonly #context: SchedulerContext;
  readonly #onAnswer: (topicId: TopicId, offsets: readonly Offset[]) => void;
  /** By the offset of the new record. */
  readonly #checks = new Map<Offset, Check>();

  constructor(
    context: SchedulerContext,
    onAnswer: (topicId: TopicId, offsets: readonly Offset[]) => void,
  ) {
    this.#context = context;
    this.#onAnswer = onAnswer;
  }

  /** Whether the record must not be delivered yet. */
  has(offset: Offset): boolean {
    return this.#checks.has(offset);
  }

  /** Returns the topic's answer for a record; undefined if there is none. */
  isInTopic(offset: Offset): boolean | undefined {
    const check = this.#checks.get(offset);
    return check?.state === "answered" ? check.isInTopic : undefined;
  }

  delete(offset: Offset): void {
    this.#checks.delete(offset);
  }

  /** Resolves when the doubts have their answers, or have ended otherwise. It never rejects. */
  async ask(doubts: readonly Doubt[]): Promise<void> {
    const fresh = doubts.filter(({ record }) => !this.#checks.has(record.offset));
    const byTarget = Map.groupBy(fresh, ({ receipt }) => `${receipt.topicId} ${receipt.partition}`);
    for (const [, all] of byTarget) {
      let answered = Promise.resolve();
      for (let from = 0; from < all.length; from += IDS_PER_REQUEST.limit) {
        const some = all.slice(from, from + IDS_PER_REQUEST.limit);
        answered = answered.then(() => this.#answer(some));
        for (const { record } of some) {
          this.#checks.set(record.offset, { state: "asking", answered });
        }
      }
    }
    const checks = doubts.map(({ record }) => this.#checks.get(record.offset));
    await Promise.all(
      checks.flatMap((check) => (check?.state === "asking" ? [check.answered] : [])),
    );
  }

  /** @param doubts of one partition */
  async #answer(doubts: readonly Doubt[]): Promise<void> {
    const { log, services } = this.#context;
    const { clock, stalls } = services.runtime;
    const { partition, topicId } = (doubts[0] as Doubt).receipt;
    const topic = services.controller.image.topicsById.get(topicId)?.name ?? topicId;
    const work = {
      operation: "checking the ids of delayed records",
      subject: `${topic}-${partition}`,
    };
    const isOver = (): boolean =>
      !log.isLed || !doubts.some(({ record }) => this.has(record.offset));
    const recordIds = doubts.map(({ record }) => textBytes(record.label?.name ?? ""));
    const found = await retry({ clock, isOver, report: stallReport(stalls, work) }, () =>
      this.#find(topicId, partition, recordIds),
    );
    if (found === undefined) {
      return;
    }
    const offsets: Offset[] = [];
    for (const [place, { record }] of doubts.entries()) {
      if (this.has(record.offset)) {
        this.#checks.set(record.offset, { state: "answered", isInTopic: found.has(place) });
        offsets.push(record.offset);
      }
    }
    this.#onAnswer(topicId, offsets);
  }

  /** Resolves to the places of the ids that the partition has. */
  async #find(
    topicId: TopicId,
    partition: number,
    recordIds: readonly Uint8Array[],
  ): Promise<ReadonlySet<number>> {
    const { controller, nodes } = this.#context.services;
    const partitions = controller.image.topicsById.get(topicId)?.partitions ?? [];
    const leader = partitions[partition]?.leader;
    if (leader === undefined) {
      return new Set();
    }
    const place = { topicId, asking: partition, partitions: [partition] };
    const request = {
      ...place,
      ...NO_PRODUCER,
      partitionCount: partitions.length,
      recordIds,
      contents: [],
    };
    const options = { channel: "record-ids", timeoutMs: TIMEOUT_MS } as const;
    const { body } = await nodes.request(leader, "findDuplicates", request, options);
    return new Set(decodeDuplicates(body.duplicates).keys());
  }
}
