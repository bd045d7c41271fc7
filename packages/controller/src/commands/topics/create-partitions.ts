// Adding partitions to topics. There is no way back: records of a removed partition would be lost.

import { type MetadataImage, type TopicImage, topicConfig } from "../../image/metadata-image.js";
import type { MetadataRecord } from "../../image/metadata-record.js";
import { readOnlyReason } from "../../mirrors/mirror-entries.js";
import { needsOf } from "../../partitions/capabilities.js";
import { goalOf } from "../../partitions/partition-state.js";
import { Placement, replicasMax } from "../../partitions/placement.js";
import {
  type CommandContext,
  type CommandOutcome,
  failure,
  type ItemResult,
  success,
} from "../command.js";
import { limitedTopics } from "../features/share-groups.js";
import { ReplicaRoom } from "../replica-room.js";
import {
  type ChosenReplicas,
  chosenProblem,
  partitionCountProblem,
  partitionRecords,
  servingProblem,
} from "./create-topics.js";
import { keyIndexProblem } from "./key-index.js";
import { notePartitionsAdded } from "./record-ids.js";

export interface CreatePartitionsRequest {
  readonly topics: readonly {
    readonly name: string;
    /** How many there shall be in all. */
    readonly totalCount: number;
    /**
     * The brokers of each new partition, preferred leader first; undefined: the controller chooses.
     */
    readonly replicas?: ChosenReplicas | undefined;
  }[];
  readonly validateOnly: boolean;
  /** A mirror follows its source; clients cannot extend its topics. Default false. */
  readonly isMirror?: boolean | undefined;
}

export interface ExtendedTopic extends ItemResult {
  readonly name: string;
  readonly topicId: string | null;
}

export function createPartitions(
  image: MetadataImage,
  request: CreatePartitionsRequest,
  context: CommandContext,
): CommandOutcome<readonly ExtendedTopic[]> {
  const records: MetadataRecord[] = [];
  const seen = new Set<string>();
  const room = new ReplicaRoom(image, context);
  const placement = new Placement(image, { roomOf: context.doubts?.roomOf });
  const limitProblem = limitedTopics(image, request);
  let partitionCount = image.partitionCount;
  const response = request.topics.map(({ name, replicas, totalCount }): ExtendedTopic => {
    const topic = image.topicsByName.get(name);
    if (topic === undefined) {
      return { ...failure("UNKNOWN_TOPIC_OR_PARTITION", `no topic ${name}`), name, topicId: null };
    }
    const { topicId, partitions } = topic;
    if (seen.has(name)) {
      const problem = failure("INVALID_REQUEST", "the request names this topic more than once");
      return { ...problem, name, topicId };
    }
    seen.add(name);
    const readOnly = request.isMirror === true ? undefined : readOnlyReason(image, topicId);
    if (readOnly !== undefined) {
      return { ...failure("POLICY_VIOLATION", readOnly), name, topicId };
    }
    const added = totalCount - partitions.length;
    const factor = partitions[0] === undefined ? 1 : goalOf(partitions[0]).length;
    const needs = needsOf(topicConfig(image, name));
    const replicationFactor = Math.min(factor, replicasMax(image));
    const problem =
      growthProblem(topic, totalCount) ??
      partitionCountProblem(totalCount, partitionCount - partitions.length, context.policy) ??
      limitProblem(name) ??
      keyIndexProblem(image, name) ??
      replicasProblem(image, { added, replicas, factor }) ??
      servingProblem(image, { replicas, replicationFactor }, needs);
    if (problem !== undefined) {
      return { ...problem, name, topicId };
    }
    placement.beginTopic(partitions.map(goalOf), needs);
    const placed = partitionRecords(image, placement, {
      topicId,
      firstPartition: partitions.length,
      partitionCount: added,
      replicationFactor,
      replicas,
    });
    const shortage = room.take(placed);
    if (shortage !== undefined) {
      return { ...shortage, name, topicId };
    }
    partitionCount += added;
    if (!request.validateOnly) {
      records.push(notePartitionsAdded(topic.topicId, context.nowMs), ...placed);
    }
    return { ...success, name, topicId };
  });
  return { ok: true, records, response };
}

function growthProblem(
  { isInternal, name, partitions }: TopicImage,
  totalCount: number,
): ItemResult | undefined {
  if (isInternal) {
    return failure("POLICY_VIOLATION", `${name} is an internal topic`);
  }
  return totalCount > partitions.length
    ? undefined
    : failure(
        "INVALID_PARTITIONS",
        `topic ${name} has ${partitions.length} partitions; their number can only grow, not become ${totalCount}`,
      );
}

function replicasProblem(
  image: MetadataImage,
  wanted: { added: number; factor: number; replicas: ChosenReplicas | undefined },
): ItemResult | undefined {
  const { added, factor, replicas } = wanted;
  return replicas !== undefined && replicas.length !== added
    ? failure(
        "INVALID_REPLICA_ASSIGNMENT",
        `${added} partitions are new, and ${replicas.length} have replicas`,
      )
    : chosenProblem(image, replicas, factor);
}
