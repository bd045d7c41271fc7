// Moving replicas: to the brokers that an operator names, or to as many as the operator asks for.
// The new ones are added first; the old ones go when all new ones are in sync.

import type { NodeId } from "@millrace/protocol";
import {
  type MetadataImage,
  type PartitionImage,
  type TopicImage,
  topicConfig,
} from "../../image/metadata-image.js";
import type { MetadataRecord } from "../../image/metadata-record.js";
import { capabilityProblem, needsOf, type TopicNeeds } from "../../partitions/capabilities.js";
import { diskReportOf, type PlainDiskReport } from "../../partitions/disk-reports.js";
import {
  changedPartition,
  goalOf,
  isMoving,
  partitionChanges,
  type ReplicationRules,
  reassignmentTo,
  replicationRules,
} from "../../partitions/partition-state.js";
import { isPinned, pinRecord } from "../../partitions/pins.js";
import {
  Placement,
  type PlacementOptions,
  placeableBrokers,
  replicasProblem,
} from "../../partitions/placement.js";
import { without } from "../../partitions/replica-sets.js";
import { forgetWantedReplicas, wantedReplicasRecord } from "../../partitions/wanted-replicas.js";
import {
  type CommandContext,
  type CommandOutcome,
  failure,
  type ItemResult,
  refusal,
  success,
} from "../command.js";
import { ReplicaRoom } from "../replica-room.js";
import { defaultReplicationFactor, minInsyncRecords } from "../settings/replication-defaults.js";
import { balanceTimer } from "./elect-leaders.js";

export interface WithDisks {
  /** The reports of the running brokers. Default: none, so every copy counts as fitting. */
  readonly disks?: readonly (PlainDiskReport & { readonly nodeId: NodeId })[] | undefined;
}

export interface AlterPartitionReassignmentsRequest extends WithDisks {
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
  const work = new Reassignment(image, { disks: request.disks, roomOf: context.doubts?.roomOf });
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
        const before = topic.partitions[partition];
        const result = work.move(before, replicas);
        // The balancer must not add a replica that an operator has taken away.
        if (
          result.error === "NONE" &&
          before &&
          replicas &&
          replicas.length < goalOf(before).length
        ) {
          records.push(...forgetWantedReplicas(image, topic.topicId));
        }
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
      if (!topic.isInternal) {
        records.push(wantedReplicasRecord(topic.topicId, replicationFactor));
      }
    }
    return [{ ...result, name, partition: -1 }];
  });
  const shortage = new ReplicaRoom(image, context).take(work.records);
  if (shortage !== undefined) {
    return refusal(shortage.error, shortage.message ?? "");
  }
  return {
    ok: true,
    records: [...records, ...work.records],
    response,
    isDivisible: true,
    timers: balanceTimer(work.changed, context),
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

export class Reassignment {
  readonly records: MetadataRecord[] = [];
  readonly changed: PartitionImage[] = [];
  readonly #image: MetadataImage;
  readonly #rules: ReplicationRules;
  readonly #placement: Placement;
  #topic: TopicImage | undefined;

  constructor(
    image: MetadataImage,
    { disks = [], ...options }: WithDisks & Omit<PlacementOptions, "reports"> = {},
  ) {
    const reports = new Map(disks.map((disk) => [disk.nodeId, diskReportOf(disk)]));
    this.#image = image;
    this.#rules = replicationRules(image);
    this.#placement = new Placement(image, { ...options, reports });
  }

  #needsOf(topicId: string): TopicNeeds {
    return needsOf(topicConfig(this.#image, this.#image.topicsById.get(topicId)?.name ?? ""));
  }

  placement(topic: TopicImage): Placement {
    if (topic !== this.#topic) {
      this.#topic = topic;
      this.#placement.beginTopic(topic.partitions.map(goalOf), this.#needsOf(topic.topicId));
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
    // A broker that has a replica already may keep it, whatever it can serve.
    const added = without(goal, partition.replicas).flatMap(
      (node) => this.#image.brokers.get(node) ?? [],
    );
    const problem =
      wanted === null
        ? undefined
        : (replicasProblem(this.#image, wanted) ??
          capabilityProblem(this.#image, added, this.#needsOf(partition.topicId)));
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
    const placement = this.placement(topic);
    if (replicationFactor < 1 || replicationFactor > placement.brokerCount) {
      return failure(
        "INVALID_REPLICATION_FACTOR",
        capabilityProblem(
          this.#image,
          placeableBrokers(this.#image),
          this.#needsOf(topic.topicId),
        ) ??
          `a topic has at least one replica, and each needs a host of its own: the cluster has ${placement.brokerCount} for ${replicationFactor}`,
      );
    }
    // All goals come first, so that a topic without room stays as it is.
    const goals = new Map<PartitionImage, readonly NodeId[]>();
    for (const partition of topic.partitions) {
      const { leader, isr } = partition;
      const rank = (node: NodeId): number => (node === leader ? 0 : isr.includes(node) ? 1 : 2);
      const goal = [...goalOf(partition)];
      const kept = new Set(
        [...goal].sort((one, other) => rank(one) - rank(other)).slice(0, replicationFactor),
      );
      const wanted = goal.filter((node) => kept.has(node));
      while (wanted.length < replicationFactor) {
        const choice = placement.another(partition, wanted);
        if (choice.kind === "no room") {
          const name = `${topic.name}-${partition.partition}`;
          return failure(
            "POLICY_VIOLATION",
            `${name} cannot get another replica, because ${choice.reason}`,
          );
        }
        wanted.push(choice.kind === "chosen" ? choice.nodeId : -1);
      }
      goals.set(partition, placement.withLeader(wanted));
    }
    for (const [partition, goal] of goals) {
      const result = this.move(partition, goal);
      if (result.error !== "NONE") {
        return result;
      }
    }
    return success;
  }
}
