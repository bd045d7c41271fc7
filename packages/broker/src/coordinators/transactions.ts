// Transactions across the nodes: each producer's are coordinated by the leader of one partition of `__consumer_offsets`, and each
// partition that they write to has a leader, which asks before it stores the first record, and hears how they ended.

import { type ClusterMetadata, CONSUMER_OFFSETS_TOPIC } from "@millrace/controller";
import type { CommitRequest } from "@millrace/groups";
import {
  encodeCbor,
  isMillraceError,
  MillraceError,
  type ProducerId,
  reasonOf,
  wireErrors,
} from "@millrace/protocol";
import type { ServerRuntime } from "@millrace/runtime";
import type { AnswerOf, CommandKind, CommandOf } from "@millrace/transactions";
import { decodePlain } from "../nodes/command-codec.js";
import type { NodeRequests } from "../nodes/node-requests.js";
import type { PartitionSet } from "../partitions/partition-set.js";
import { writeMarker } from "../partitions/transaction-records.js";
import type { GroupCoordinators } from "./group-coordinators.js";
import { type CoordinatorMarker, type Place, RecentMarkers } from "./recent-markers.js";

/** Commands of clients and of partitions' leaders. */
type Asked = Extract<
  CommandKind,
  "register" | "takeOver" | "join" | "end" | "abort" | "disconnected"
>;

/** A node's request to the coordinator. */
interface Order<K extends Asked> {
  readonly producerId: ProducerId;
  readonly command: CommandOf<K>;
  /** With a transaction's commit; else null. */
  readonly offsets: CommitRequest | null;
}

export interface TransactionsOptions {
  readonly runtime: ServerRuntime;
  readonly controller: ClusterMetadata;
  readonly partitions: PartitionSet;
  readonly nodes: NodeRequests;
  readonly coordinators: Pick<
    GroupCoordinators,
    "fits" | "groupsIn" | "locateTransactions" | "transactionsOf"
  >;
}

/** A node that cannot be reached is replaced soon: the client tries again. Its refusals are passed on. */
const forClient = (error: unknown): unknown =>
  isMillraceError(error) && !(error.code in wireErrors)
    ? new MillraceError("COORDINATOR_NOT_AVAILABLE", reasonOf(error), { cause: error })
    : error;

export class Transactions {
  readonly #options: TransactionsOptions;
  readonly #marked = new RecentMarkers();

  constructor(options: TransactionsOptions) {
    this.#options = options;
  }

  /** Asks the coordinator of the producer, wherever it is. @throws MillraceError its refusal, or why it cannot be asked */
  async submit<K extends Asked>(
    producerId: ProducerId,
    command: CommandOf<K>,
    offsets: CommitRequest | null = null,
  ): Promise<AnswerOf<K>> {
    const { controller, coordinators, nodes } = this.#options;
    const nodeId = await coordinators.locateTransactions(producerId);
    if (nodeId === controller.nodeId) {
      return await this.#decide({ producerId, command, offsets });
    }
    const request = { command: encodeCbor({ producerId, command, offsets }) };
    const { body } = await nodes
      .request(nodeId, "coordinateTxn", request, { channel: "control" })
      .catch((error: unknown) => {
        throw forClient(error);
      });
    return (decodePlain(body.answer) as { answer: AnswerOf<K> }).answer;
  }

  /** For another node. @throws MillraceError `NOT_COORDINATOR`, or the coordinator's refusal */
  async serve(request: Uint8Array): Promise<Uint8Array> {
    return encodeCbor({ answer: await this.#decide(decodePlain(request) as Order<Asked>) });
  }

  async #decide<K extends Asked>(order: Order<K>): Promise<AnswerOf<K>> {
    const { offsets, producerId } = order;
    const { coordinators } = this.#options;
    const { groups, transactions } = coordinators.transactionsOf(producerId);
    if (offsets === null) {
      return await transactions.submit(order.command);
    }
    if (!coordinators.fits(producerId, offsets.groupId)) {
      const message = `producer ${producerId} cannot commit for ${offsets.groupId}: ask for a producer id with this groupId`;
      throw new MillraceError("INVALID_REQUEST", message);
    }
    const command = order.command as CommandOf<"end">;
    const answer = await transactions.commitWith(command, () => groups.commitWith(offsets));
    return answer as AnswerOf<K>;
  }

  /**
   * Resolves when the partition has the marker, or has been deleted. @throws MillraceError why not;
   * try again
   */
  async mark(place: Place, marker: CoordinatorMarker): Promise<void> {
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

  async #markAtLeader({ partition, topicId }: Place, marker: CoordinatorMarker): Promise<void> {
    const { controller, nodes } = this.#options;
    if (!controller.image.topicsById.has(topicId)) {
      // Changes nothing; its response comes when the image here is as new as the controller's.
      await controller.submit("createTopics", { topics: [], validateOnly: true });
    }
    const topic = controller.image.topicsById.get(topicId);
    if (topic === undefined) {
      return;
    }
    const leader = topic.partitions[partition]?.leader ?? -1;
    if (leader === controller.nodeId) {
      await this.markHere({ partition, topicId }, marker);
    } else if (leader < 0) {
      throw new MillraceError("LEADER_NOT_AVAILABLE");
    } else {
      const { epoch: producerEpoch, isCommit: committed, ...rest } = marker;
      const request = { ...rest, producerEpoch, committed, partition, topicId };
      await nodes.request(leader, "writeTxnMarkers", request, { channel: "control" });
    }
  }

  /** As `mark`, when this node leads the partition. */
  async markHere(place: Place, marker: CoordinatorMarker): Promise<void> {
    if (!this.#marked.has(place, marker)) {
      await this.#write(place, marker);
      this.#marked.add(place, marker);
    }
  }

  async #write({ partition, topicId }: Place, marker: CoordinatorMarker): Promise<void> {
    const { controller, coordinators } = this.#options;
    if (controller.image.topicsById.get(topicId)?.name === CONSUMER_OFFSETS_TOPIC) {
      await coordinators.groupsIn(partition).transactionEnded(marker);
      return;
    }
    const lookup = this.#options.partitions.findWritable(topicId, partition);
    if (!lookup.ok) {
      throw new MillraceError(lookup.error);
    }
    await writeMarker(lookup.partition, marker, this.#options.runtime);
  }
}
