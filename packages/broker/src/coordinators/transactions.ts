// Transactions across the nodes: commands go to the producer's coordinator, and markers go to the
// leader of each partition that the transaction wrote to.

import { CONSUMER_OFFSETS_TOPIC, readBarrier, takesMarkers } from "@millrace/controller";
import { MillraceError, type ProducerId, SCHEDULED_TOPIC } from "@millrace/protocol";
import type { AnswerOf, CommandOf } from "@millrace/transactions";
import type { InternalTopicServices } from "../partitions/internal-topic.js";
import { writeMarker } from "../partitions/producers/transaction-records.js";
import type { PartitionName } from "../util/partition-map.js";
import { type JoiningProducer, MergedJoins } from "./merged-joins.js";
import { type CoordinatorMarker, RecentMarkers } from "./recent-markers.js";
import type { OffsetsHost, SubmittedKind, TransactionRequest } from "./transaction-commands.js";

export class Transactions {
  readonly #host: OffsetsHost;
  readonly #options: InternalTopicServices;
  readonly #marked = new RecentMarkers();
  readonly #joins = new MergedJoins((command) => this.submit<"join">(command.producerId, command));

  constructor(host: OffsetsHost, options: InternalTopicServices) {
    this.#host = host;
    this.#options = options;
  }

  /** Submits a command to the producer's coordinator. See `ShardHost.submit`. */
  async submit<K extends SubmittedKind>(
    producerId: ProducerId,
    command: CommandOf<K>,
    offsets: TransactionRequest["offsets"] = null,
  ): Promise<AnswerOf<K>> {
    const request = { producerId, command, offsets } as TransactionRequest;
    return (await this.#host.submit(request)).answer as AnswerOf<K>;
  }

  /** Resolves when the coordinator counts the partition as part of the producer's transaction. */
  join(producer: JoiningProducer, partition: PartitionName): Promise<void> {
    return this.#joins.join(producer, partition);
  }

  /**
   * Resolves when the partition has the marker, or has been deleted. @throws MillraceError why not;
   * try again
   */
  async mark(place: PartitionName, marker: CoordinatorMarker): Promise<void> {
    const { controller, runtime } = this.#options;
    const topic = controller.image.topicsById.get(place.topicId)?.name ?? place.topicId;
    const work = {
      operation: "writing transaction markers",
      subject: `${topic}-${place.partition}`,
    };
    try {
      await this.#markAtLeader(place, marker);
      runtime.stalls?.resolved(work);
    } catch (error) {
      runtime.stalls?.retrying(work, error);
      throw error;
    }
  }

  async #markAtLeader(
    { partition, topicId }: PartitionName,
    marker: CoordinatorMarker,
  ): Promise<void> {
    const { controller, nodes } = this.#options;
    if (!controller.image.topicsById.has(topicId)) {
      await readBarrier(controller);
    }
    const topic = controller.image.topicsById.get(topicId);
    if (topic === undefined) {
      return;
    }
    const leader = topic.partitions[partition]?.leader ?? -1;
    if (leader < 0) {
      throw new MillraceError("LEADER_NOT_AVAILABLE");
    }
    const { epoch: producerEpoch, isCommit: committed, ...rest } = marker;
    const request = { ...rest, producerEpoch, committed, partition, topicId };
    await nodes.request(leader, "writeTxnMarkers", request, { channel: "control" });
  }

  /** As `mark`, when this node leads the partition. */
  async markHere(place: PartitionName, marker: CoordinatorMarker): Promise<void> {
    if (!this.#marked.has(place, marker)) {
      await this.#write(place, marker);
      this.#marked.add(place, marker);
    }
  }

  async #write({ partition, topicId }: PartitionName, marker: CoordinatorMarker): Promise<void> {
    const name = this.#options.controller.image.topicsById.get(topicId)?.name;
    if (name === CONSUMER_OFFSETS_TOPIC) {
      await this.#host.local(() => partition).groups.transactionEnded(marker);
      return;
    }
    const lookup = this.#options.partitions[name === SCHEDULED_TOPIC ? "find" : "findWritable"](
      topicId,
      partition,
    );
    if (!lookup.ok) {
      throw new MillraceError(lookup.error);
    }
    // A mirror has refused the transaction's records, and all its offsets are the source's.
    if (takesMarkers(this.#options.controller.image, topicId)) {
      await writeMarker(lookup.partition, marker, this.#options.runtime);
    }
  }
}
