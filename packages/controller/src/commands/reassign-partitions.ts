// Moving replicas: to brokers that an operator names, to as many as he asks for, or away from one
// that is to go. The new ones are added first; the old ones go when all new ones are in sync.

import type { NodeId } from "@millrace/protocol";
import type { MetadataImage, PartitionImage, TopicImage } from "../image/metadata-image.js";
import type { MetadataRecord } from "../image/metadata-record.js";
import {
  changedPartition,
  goalOf,
  isMoving,
  partitionChanges,
  type ReplicationRules,
  reassignmentTo,
  replicationRules,
  without,
} from "../partitions/partition-state.js";
import { isPinned, pinRecord } from "../partitions/pins.js";
import { Placement, replicasProblem } from "../partitions/placement.js";
import { brokerChange } from "./broker-session.js";
import {
  type CommandContext,
  type CommandOutcome,
  failure,
  type ItemResult,
  refusal,
  success,
} from "./command.js";
import { balanceTimer } from "./elect-leaders.js";
import { defaultReplicationFactor, minInsyncRecords } from "./replication-defaults.js";

export interface AlterPartitionReassignmentsRequest {
  readonly topics: readonly ReassignedTopic[];
}

export interface ReassignedTopic {
  readonly name: string;
  /**
   * All partitions get this many replicas, where the controller finds best. -1: as `partitions`
   * lists them.
   */
  readonly replicationFactor: number;
  readonly partitions: readonly {
    readonly partition: number;
    /** Preferred leader first; null: the reassignment under way is cancelled. */
    readonly replicas: readonly NodeId[] | null;
  }[];
}

export interface ReassignedPartition extends ItemResult {
  readonly name: string;
  /** -1: the whole topic. */
  readonly partition: number;
}

export function alterPartitionReassignments(
  image: MetadataImage,
  request: AlterPartitionReassignmentsRequest,
  context: CommandContext,
): CommandOutcome<readonly ReassignedPartition[]> {
  const work = new Reassignment(image);
  const records: MetadataRecord[] = [];
  const response = request.topics.flatMap((wanted): ReassignedPartition[] => {
    const { name, replicationFactor } = wanted;
    const topic = image.topicsByName.get(name);
    if (topic === undefined) {
      const problem = failure("UNKNOWN_TOPIC_OR_PARTITION", `no topic ${name}`);
      return [{ ...problem, name, partition: -1 }];
    }
    if (replicationFactor === -1) {
      return wanted.partitions.map(({ partition, replicas }) => {
        const result = work.move(topic.partitions[partition], replicas);
        const id = { topicId: topic.topicId, partition };
        // A cancelled move is pinned too, or the balancer would start it again.
        if (result.error === "NONE" && !isPinned(image, id)) {
          records.push(pinRecord(id));
        }
        return { ...result, name, partition };
      });
    }
    const result = work.resize(topic, replicationFactor);
    if (result.error === "NONE") {
      records.push(...minInsyncRecords(image, name, { replicationFactor, policy: context.policy }));
    }
    return [{ ...result, name, partition: -1 }];
  });
  return {
    ok: true,
    records: [...records, ...work.records],
    response,
    isDivisible: true,
    timers: balanceTimer(work.changed, context),
  };
}

export interface DrainBrokerRequest {
  readonly nodeId: NodeId;
  /** False: it may get replicas again; what has left stays where it is. */
  readonly isDraining: boolean;
}

export interface DrainBrokerResponse {
  /** Partitions that are moving away. */
  readonly partitions: number;
}

/** Names that a refusal has room for. */
const NAMES_MAX = 20;

function namesOf(topics: readonly string[]): string {
  const names = topics.slice(0, NAMES_MAX).join(", ");
  return topics.length > NAMES_MAX ? `${names} and ${topics.length - NAMES_MAX} more` : names;
}

/** All replicas of the broker go to others. It may be down; what only it has cannot move then. */
export function drainBroker(
  image: MetadataImage,
  { nodeId, isDraining }: DrainBrokerRequest,
): CommandOutcome<DrainBrokerResponse> {
  const broker = image.brokers.get(nodeId);
  if (broker === undefined) {
    return refusal("BROKER_ID_NOT_REGISTERED", `the cluster has no broker ${nodeId}`);
  }
  if (image.brokers.size === 1) {
    return refusal("POLICY_VIOLATION", `broker ${nodeId} is the only one: add another first`);
  }
  const flag = broker.isDraining === isDraining ? [] : [brokerChange(broker, { isDraining })];
  if (!isDraining) {
    return { ok: true, records: flag, response: { partitions: 0 } };
  }
  const work = new Reassignment(image, nodeId);
  let partitions = 0;
  const stuck = new Set<string>();
  for (const topic of image.topicsById.values()) {
    for (const partition of topic.partitions) {
      const goal = goalOf(partition);
      if (!goal.includes(nodeId)) {
        continue;
      }
      const other = work.placement(topic).another(goal);
      if (other === undefined) {
        stuck.add(topic.name);
        break;
      }
      partitions++;
      work.move(
        partition,
        goal.map((node) => (node === nodeId ? other : node)),
      );
    }
  }
  if (stuck.size > 0) {
    const topics = `${stuck.size} topic${stuck.size === 1 ? "" : "s"} (${namesOf([...stuck])})`;
    return refusal(
      "INVALID_REPLICATION_FACTOR",
      `add a broker first: without broker ${nodeId} there are ${work.brokerCount}, too few for the replicas of ${topics}. In a cluster that is to stay this small, give each of them fewer replicas and a lower min.insync.replicas (topics alter)`,
    );
  }
  return {
    ok: true,
    records: [...flag, ...work.records],
    response: { partitions },
    isDivisible: true,
  };
}

/** A timer's command after a broker joined: consumer groups must survive it as topics do. */
export function growInternalTopics(
  image: MetadataImage,
  _request: null,
  { policy }: CommandContext,
): CommandOutcome<null> {
  const work = new Reassignment(image);
  const replicationFactor = defaultReplicationFactor(image, policy);
  const records: MetadataRecord[] = [];
  for (const topic of image.topicsById.values()) {
    const isSmall = topic.partitions.some(
      (partition) => goalOf(partition).length < replicationFactor,
    );
    if (topic.isInternal && isSmall && work.resize(topic, replicationFactor).error === "NONE") {
      records.push(...minInsyncRecords(image, topic.name, { replicationFactor, policy }));
    }
  }
  return { ok: true, records: [...records, ...work.records], response: null, isDivisible: true };
}

class Reassignment {
  readonly records: MetadataRecord[] = [];
  readonly changed: PartitionImage[] = [];
  readonly #image: MetadataImage;
  readonly #rules: ReplicationRules;
  readonly #placement: Placement;
  #topic: TopicImage | undefined;

  /** @param leaving a broker that gets nothing */
  constructor(image: MetadataImage, leaving?: NodeId) {
    this.#image = image;
    this.#rules = replicationRules(image);
    this.#placement = new Placement(image, leaving);
  }

  get brokerCount(): number {
    return this.#placement.brokerCount;
  }

  placement(topic: TopicImage): Placement {
    if (topic !== this.#topic) {
      this.#topic = topic;
      this.#placement.beginTopic(topic.partitions.map(goalOf));
    }
    return this.#placement;
  }

  /** @param wanted null: back to where they were */
  move(partition: PartitionImage | undefined, wanted: readonly NodeId[] | null): ItemResult {
    if (partition === undefined) {
      return failure("UNKNOWN_TOPIC_OR_PARTITION", "no such partition");
    }
    if (wanted === null && !isMoving(partition)) {
      return failure("NO_REASSIGNMENT_IN_PROGRESS", "no replicas of the partition are moving");
    }
    const goal = wanted ?? without(partition.replicas, partition.addingReplicas);
    const problem = wanted === null ? undefined : replicasProblem(this.#image, wanted);
    if (problem !== undefined) {
      return failure("INVALID_REPLICA_ASSIGNMENT", problem);
    }
    const after = changedPartition(this.#rules, partition, reassignmentTo(partition, goal));
    if (after.isr.length === 0 && partition.isr.length > 0) {
      return failure(
        "INVALID_REPLICA_ASSIGNMENT",
        "none of the replicas that stay is in sync: wait until one is",
      );
    }
    this.records.push(...partitionChanges(partition, after));
    this.changed.push(after);
    return success;
  }

  /** Those that are in sync stay before others, and the leader before all. */
  resize(topic: TopicImage, replicationFactor: number): ItemResult {
    if (replicationFactor < 1 || replicationFactor > this.brokerCount) {
      return failure(
        "INVALID_REPLICATION_FACTOR",
        `a topic has at least one replica, and each needs a host of its own: the cluster has ${this.brokerCount} for ${replicationFactor}`,
      );
    }
    for (const partition of topic.partitions) {
      const { leader, isr } = partition;
      const rank = (node: NodeId): number => (node === leader ? 0 : isr.includes(node) ? 1 : 2);
      const goal = [...goalOf(partition)];
      const kept = new Set(
        [...goal].sort((one, other) => rank(one) - rank(other)).slice(0, replicationFactor),
      );
      const wanted = goal.filter((node) => kept.has(node));
      while (wanted.length < replicationFactor) {
        wanted.push(this.placement(topic).another(wanted) ?? -1);
      }
      const result = this.move(partition, this.placement(topic).withLeader(wanted));
      if (result.error !== "NONE") {
        return result;
      }
    }
    return success;
  }
}
