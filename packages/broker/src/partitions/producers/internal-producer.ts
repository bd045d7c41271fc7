// The broker's own writes. Each counts when all in-sync replicas have it.

import {
  type Duplicates,
  decodeDuplicates,
  errorName,
  type LeaderEpoch,
  MillraceError,
  type Offset,
} from "@millrace/protocol";
import type { AppendOutcome, FlushWaiter } from "@millrace/storage";
import type { PartitionName } from "../../util/partition-map.js";
import {
  createInternalTopic,
  type InternalTopic,
  type InternalTopicServices,
  takenByUser,
} from "../internal-topic.js";
import type { Partition } from "../partition.js";

const ALL_REPLICAS = -1;
const TIMEOUT_MS = 10_000;

export interface LeaderAppend {
  readonly leaderEpoch: LeaderEpoch;
  /** Whether the batch may use the space that the log reserves for a full disk. */
  readonly mayUseReserve: boolean;
  /** Hears when the batch is replicated or lost, unless the log refuses it. */
  readonly waiter: FlushWaiter;
}

export class InternalProducer {
  readonly #services: InternalTopicServices;

  constructor(services: InternalTopicServices) {
    this.#services = services;
  }

  /**
   * Appends to a partition that this node leads, in call order. It skips the checks for producers,
   * so it takes control batches, and appends with too few in-sync replicas.
   */
  static append(
    partition: Partition,
    batch: Uint8Array,
    { waiter, ...options }: LeaderAppend,
  ): AppendOutcome {
    const outcome = partition.log.append(batch, options);
    if (outcome.ok) {
      partition.awaitDurability(outcome.lastOffset, ALL_REPLICAS, waiter);
    }
    return outcome;
  }

  /** Like `append`, as a promise, in the current epoch and with the log's reserve. */
  static write(partition: Partition, batch: Uint8Array): Promise<void> {
    return new Promise((resolve, failed) => {
      const outcome = InternalProducer.append(partition, batch, {
        leaderEpoch: partition.leaderEpoch,
        mayUseReserve: true,
        waiter: { flushed: () => resolve(), failed },
      });
      if (!outcome.ok) {
        throw new MillraceError(outcome.error, outcome.message);
      }
    });
  }

  /** Resolves when all in-sync replicas have the log up to `lastOffset`; at once for -1. */
  static async whenReplicated(partition: Partition, lastOffset: Offset): Promise<void> {
    if (lastOffset >= 0) {
      await new Promise<void>((resolve, failed) =>
        partition.awaitDurability(lastOffset, ALL_REPLICAS, { flushed: () => resolve(), failed }),
      );
    }
  }

  /**
   * Produces a batch to an internal topic from any node, and creates the topic if it is missing.
   * @throws MillraceError the reason of this one attempt. After a timeout the batch may be stored.
   */
  async send(topic: InternalTopic, partition: number, batch: Uint8Array): Promise<void> {
    const { controller } = this.#services;
    const { isInternal, topicId } =
      controller.image.topicsByName.get(topic.name) ??
      (await createInternalTopic(topic, this.#services));
    if (!isInternal) {
      throw takenByUser(topic.name);
    }
    await this.sendTo({ topicId, partition }, batch);
  }

  /** Like `send`, for a partition of any existing topic. */
  async sendTo({ partition, topicId }: PartitionName, batch: Uint8Array): Promise<Duplicates> {
    const { controller, nodes } = this.#services;
    const leader = controller.image.topicsById.get(topicId)?.partitions[partition]?.leader ?? -1;
    const request = {
      acks: ALL_REPLICAS,
      timeoutMs: TIMEOUT_MS,
      partitions: [{ topicId, partition, recordsLength: batch.length }],
    };
    const options = { channel: "control", records: batch, timeoutMs: 2 * TIMEOUT_MS } as const;
    const [produced] = (await nodes.request(leader, "produce", request, options)).body.partitions;
    if (produced !== undefined && produced.errorCode !== 0) {
      throw new MillraceError(errorName(produced.errorCode), produced.errorMessage ?? undefined);
    }
    return decodeDuplicates(produced?.duplicates ?? new Uint8Array(0));
  }
}
