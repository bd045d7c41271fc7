// Creating topics: names, numbers, configuration and placement are checked here and nowhere else;
// the topics file and the API come through the same door. Each topic of a request stands for
// itself.

import {
  AUDIT_TOPIC,
  isMillraceError,
  type NodeId,
  reasonOf,
  topicNameProblem,
} from "@millrace/protocol";
import { canonicalTopicConfigValue, parseLogConfig } from "@millrace/storage";
import { type MetadataImage, metricName } from "../../image/metadata-image.js";
import { type MetadataRecord, topicConfigRecord } from "../../image/metadata-record.js";
import { CONSUMER_OFFSETS_TOPIC, METADATA_TOPIC } from "../../image/metadata-topic.js";
import { capabilityProblem, needsOf, type TopicNeeds } from "../../partitions/capabilities.js";
import { takesRecords } from "../../partitions/fitness.js";
import { pinRecord } from "../../partitions/pins.js";
import {
  Placement,
  placeableBrokers,
  replicasMax,
  replicasProblem,
} from "../../partitions/placement.js";
import { wantedReplicasRecord } from "../../partitions/wanted-replicas.js";
import {
  type CommandContext,
  type CommandOutcome,
  failure,
  type ItemResult,
  success,
  type TopicPolicy,
} from "../command.js";
import { alterQueue } from "../features/queue-objects.js";
import { definedRole } from "../features/queue-roles.js";
import { tieringProblem } from "../features/tiering.js";
import { ReplicaRoom } from "../replica-room.js";
import { newTopicPolicy, policyFor } from "../settings/effective-policy.js";
import { defaultReplicationFactor, minInsyncDefault } from "../settings/replication-defaults.js";
import { BATCH_LIMIT_KEY, batchLimitProblem } from "./batch-limit.js";
import { flagDefinedRetention, RETENTION_KEY } from "./defined-retention.js";
import { flagNewTopic } from "./retention-segments.js";
import { roleChangeRecord } from "./topic-roles.js";

/** By partition. */
export type ChosenReplicas = readonly (readonly NodeId[])[];

export interface NewTopic {
  readonly name: string;
  /** -1: the node's default. */
  readonly partitions: number;
  /** -1: the node's default. */
  readonly replicationFactor: number;
  /**
   * The brokers of each partition, preferred leader first; undefined: the controller chooses. Goes
   * before the two numbers.
   */
  readonly replicas?: ChosenReplicas | undefined;
  /** By Kafka's topic keys. */
  readonly config: Readonly<Record<string, string>>;
  /** Only brokers write to an internal topic, and it cannot be deleted. Default false. */
  readonly isInternal?: boolean;
  /** The queue whose definition creates the topic. All topics of a request have the same one. */
  readonly queue?: string;
  /** A mirror or a restore creates the topic, with settings that its source had. */
  readonly isCopy?: boolean;
}

export interface CreateTopicsRequest {
  readonly topics: readonly NewTopic[];
  readonly validateOnly: boolean;
}

export interface CreatedTopic extends ItemResult {
  readonly name: string;
  /** null on failure and with `validateOnly`. */
  readonly topicId: string | null;
  /** The topic's actual or planned value; -1 on failure. */
  readonly partitions: number;
  readonly replicationFactor: number;
}

/** Names taken and partitions added by earlier topics of the same request. */
interface Batch {
  readonly nameByMetricName: Map<string, string>;
  readonly names: Set<string>;
  partitionCount: number;
}

export function createTopics(
  image: MetadataImage,
  request: CreateTopicsRequest,
  given: CommandContext,
): CommandOutcome<readonly CreatedTopic[]> {
  const context = { ...given, policy: newTopicPolicy(image, given.policy) };
  const records: MetadataRecord[] = [];
  const batch: Batch = {
    nameByMetricName: new Map(),
    names: new Set(),
    partitionCount: image.partitionCount,
  };
  const duplicates = duplicateNames(request.topics);
  const room = new ReplicaRoom(image, context);
  const placement = new Placement(image, { roomOf: context.doubts?.roomOf });
  const response = request.topics.map((topic) => {
    const policy = policyFor(image, context.policy, topic);
    const problem = duplicates.has(topic.name)
      ? failure("INVALID_REQUEST", "the request names this topic more than once")
      : topicProblem(image, batch, topic, policy);
    const refused = { name: topic.name, topicId: null, partitions: -1, replicationFactor: -1 };
    if (problem !== undefined) {
      return { ...problem, ...refused };
    }
    const shape = topicShape(image, topic, policy);
    const topicId = request.validateOnly ? null : context.randomUuid();
    const placed = { ...topic, ...shape, topicId: topicId ?? "" };
    const own = topicRecords(image, placed, { placement, context });
    // The brokers' reserves hold the few partitions without which a cluster does not work.
    const shortage = topic.isInternal === true ? undefined : room.take(own);
    if (shortage !== undefined) {
      return { ...shortage, ...refused };
    }
    batch.names.add(topic.name);
    batch.nameByMetricName.set(metricName(topic.name), topic.name);
    batch.partitionCount += shape.partitions;
    if (topicId !== null) {
      records.push(...own);
      // Internal topics grow by a rule of their own.
      if (topic.isInternal !== true) {
        const wanted = topic.replicas?.[0]?.length ?? topic.replicationFactor;
        records.push(wantedReplicasRecord(topicId, wanted));
      }
    }
    return { ...success, name: topic.name, topicId, ...shape };
  });
  const ofQueue = queueRecords(image, request, response, context.nowMs);
  return { ok: true, records: [...records, ...ofQueue], response };
}

/** Records the roles of the new topics, that they may be deleted with their queue, and that its definition has set their retention. */
function queueRecords(
  image: MetadataImage,
  { topics }: CreateTopicsRequest,
  created: readonly CreatedTopic[],
  nowMs: number,
): MetadataRecord[] {
  const groupId = topics[0]?.queue;
  if (groupId === undefined) {
    return [];
  }
  const own = created.flatMap(({ name, topicId }, index) =>
    topicId === null ? [] : { name, topicId, retentionMs: topics[index]?.config[RETENTION_KEY] },
  );
  if (own.length === 0) {
    return [];
  }
  const claim = alterQueue(image, { groupId, newTopicIds: own.map(({ topicId }) => topicId) });
  // A queue works without its object.
  return [
    ...(claim.ok ? claim.records : []),
    ...own.map((topic) => roleChangeRecord(definedRole(image, groupId, topic), nowMs)),
    ...own.flatMap(({ retentionMs, topicId }) =>
      retentionMs === undefined ? [] : flagDefinedRetention(topicId, Number(retentionMs)),
    ),
  ];
}

function duplicateNames(topics: readonly NewTopic[]): Set<string> {
  const seen = new Set<string>();
  const duplicates = new Set<string>();
  for (const { name } of topics) {
    if (seen.has(name)) {
      duplicates.add(name);
    }
    seen.add(name);
  }
  return duplicates;
}

/**
 * The numbers with defaults filled in and, where the policy allows it, the replication factor
 * lowered.
 */
function topicShape(
  image: MetadataImage,
  topic: NewTopic,
  policy: TopicPolicy,
): { partitions: number; replicationFactor: number } {
  if (topic.replicas !== undefined) {
    return {
      partitions: topic.replicas.length,
      replicationFactor: topic.replicas[0]?.length ?? 0,
    };
  }
  const wanted =
    topic.replicationFactor === -1
      ? defaultReplicationFactor(image, policy)
      : topic.replicationFactor;
  return {
    partitions: topic.partitions === -1 ? policy.defaultPartitions : topic.partitions,
    // Consumer groups begin with what is there, and get more replicas when brokers join.
    replicationFactor:
      policy.clampReplication || topic.isInternal === true
        ? Math.min(wanted, Math.max(1, replicasMax(image, needsOfNew(topic))))
        : wanted,
  };
}

function topicProblem(
  image: MetadataImage,
  batch: Batch,
  topic: NewTopic,
  policy: TopicPolicy,
): ItemResult | undefined {
  const shape = topicShape(image, topic, policy);
  return (
    nameProblem(image, batch, topic) ??
    partitionCountProblem(shape.partitions, batch.partitionCount, policy) ??
    chosenProblem(image, topic.replicas, shape.replicationFactor) ??
    replicationProblem(shape.replicationFactor, image) ??
    configProblem({ ...policy.topicDefaults, ...topic.config }) ??
    (topic.isCopy ? undefined : batchLimitProblem(topic.config?.[BATCH_LIMIT_KEY])) ??
    tieringProblem(new Map(), new Map(Object.entries(topic.config ?? {})), policy) ??
    servingProblem(image, { ...shape, replicas: topic.replicas }, needsOfNew(topic))
  );
}

const needsOfNew = ({ config = {} }: NewTopic): TopicNeeds =>
  needsOf(new Map(Object.entries(config)));

/** Refuses new partitions that too few brokers, or not all chosen ones, can serve. */
export function servingProblem(
  image: MetadataImage,
  { replicas, replicationFactor }: Pick<NewPartitions, "replicas" | "replicationFactor">,
  needs: TopicNeeds,
): ItemResult | undefined {
  const isShort = replicationFactor > replicasMax(image, needs);
  const brokers =
    replicas?.flat().flatMap((nodeId) => image.brokers.get(nodeId) ?? []) ??
    (isShort ? placeableBrokers(image) : []);
  const problem = capabilityProblem(image, brokers, needs);
  return problem === undefined ? undefined : failure("INVALID_REPLICA_ASSIGNMENT", problem);
}

/**
 * The prefix of future internal topics. Other names with two underscores stay allowed, as in Kafka:
 * Debezium's heartbeat topics have them.
 */
const INTERNAL_PREFIX = "__millrace";

function nameProblem(
  image: MetadataImage,
  batch: Batch,
  { name, isInternal = false }: NewTopic,
): ItemResult | undefined {
  const problem = topicNameProblem(name);
  if (problem !== undefined) {
    return failure("INVALID_TOPIC_EXCEPTION", `the topic name ${problem}`);
  }
  const isOurs = name === CONSUMER_OFFSETS_TOPIC || name === AUDIT_TOPIC;
  if (name === METADATA_TOPIC || (isOurs && !isInternal)) {
    return failure("INVALID_TOPIC_EXCEPTION", `the topic name ${name} belongs to the cluster`);
  }
  if (image.topicsByName.has(name)) {
    return failure("TOPIC_ALREADY_EXISTS", `topic ${name} exists already`);
  }
  if (name.startsWith(INTERNAL_PREFIX) && !isInternal) {
    return failure(
      "INVALID_TOPIC_EXCEPTION",
      `topic names that begin with ${INTERNAL_PREFIX} are reserved for internal topics`,
    );
  }
  const key = metricName(name);
  const other = image.topicNamesByMetricName.get(key) ?? batch.nameByMetricName.get(key);
  return other === undefined
    ? undefined
    : failure(
        "INVALID_TOPIC_EXCEPTION",
        `topic ${name} collides with ${other}: "." and "_" are the same in metric names`,
      );
}

/** `existing`: partitions of the whole cluster before these. */
export function partitionCountProblem(
  partitions: number,
  existing: number,
  policy: TopicPolicy,
): ItemResult | undefined {
  if (partitions < 1 || partitions > policy.maxPartitionsPerTopic) {
    return failure(
      "INVALID_PARTITIONS",
      `a topic has 1 to ${policy.maxPartitionsPerTopic} partitions, not ${partitions}`,
    );
  }
  if (existing + partitions > policy.maxPartitions) {
    return failure(
      "POLICY_VIOLATION",
      `the cluster has ${existing} partitions and may have ${policy.maxPartitions} (max.partitions)`,
    );
  }
  return undefined;
}

/** Replicas that a client chose: of all partitions equally many. */
export function chosenProblem(
  image: MetadataImage,
  replicas: ChosenReplicas | undefined,
  replicationFactor: number,
): ItemResult | undefined {
  for (const chosen of replicas ?? []) {
    const problem =
      replicasProblem(image, chosen) ??
      (chosen.length === replicationFactor
        ? undefined
        : `each partition has ${replicationFactor} replicas, not ${chosen.length}`);
    if (problem !== undefined) {
      return failure("INVALID_REPLICA_ASSIGNMENT", problem);
    }
  }
  return undefined;
}

function replicationProblem(factor: number, image: MetadataImage): ItemResult | undefined {
  const brokers = replicasMax(image);
  if (factor < 1) {
    return failure(
      "INVALID_REPLICATION_FACTOR",
      `the replication factor is at least 1, not ${factor}`,
    );
  }
  if (factor <= brokers) {
    return undefined;
  }
  const draining = [...image.brokers.values()].find(({ isDraining }) => isDraining);
  if (draining !== undefined) {
    return failure(
      "INVALID_REPLICATION_FACTOR",
      `replication factor ${factor} needs more than the ${brokers} hosts that stay while broker ${draining.nodeId} is being drained: add a broker, lower the factor (for all topics: millrace config set default.replication.factor=${brokers}), or end the drain (millrace brokers drain ${draining.nodeId} --cancel)`,
    );
  }
  const unit = brokers < placeableBrokers(image).length ? "host" : "broker";
  const nodes = brokers === 1 ? `1 ${unit}` : `${brokers} ${unit}s`;
  return failure(
    "INVALID_REPLICATION_FACTOR",
    `replication factor ${factor} needs ${factor} ${unit}s, and this cluster has ${nodes}; start the broker with --clamp-replication to create the topic with ${brokers}`,
  );
}

/** `config`: the topic's own entries over the node's defaults. */
export function configProblem(config: Readonly<Record<string, string>>): ItemResult | undefined {
  try {
    parseLogConfig(config);
    return undefined;
  } catch (error) {
    if (isMillraceError(error)) {
      return failure("INVALID_CONFIG", reasonOf(error));
    }
    throw error;
  }
}

function topicRecords(
  image: MetadataImage,
  topic: NewTopic & { readonly topicId: string },
  { placement, context }: { readonly placement: Placement; readonly context: CommandContext },
): MetadataRecord[] {
  const { name, topicId, replicationFactor, isInternal = false } = topic;
  const minInsync = minInsyncDefault(replicationFactor, policyFor(image, context.policy, topic));
  const config = {
    ...(minInsync === undefined ? {} : { "min.insync.replicas": minInsync }),
    ...topic.config,
  };
  placement.beginTopic([], needsOfNew(topic));
  return [
    { kind: "topic", body: { name, topicId, isInternal } },
    ...Object.entries(config).map(([key, value]) =>
      topicConfigRecord(name, key, canonicalTopicConfigValue(key, value)),
    ),
    ...partitionRecords(image, placement, {
      topicId,
      firstPartition: 0,
      partitionCount: topic.partitions,
      replicationFactor,
      replicas: topic.replicas,
    }),
    ...flagNewTopic({ isInternal, topicId }),
  ];
}

export interface NewPartitions {
  readonly topicId: string;
  readonly firstPartition: number;
  readonly partitionCount: number;
  readonly replicationFactor: number;
  readonly replicas: ChosenReplicas | undefined;
}

/**
 * The records of placed partitions. All replicas whose brokers are there are in sync, because all
 * are empty, and the first leads. Replicas that the caller chose are pinned.
 */
export function partitionRecords(
  image: MetadataImage,
  placement: Placement,
  { topicId, firstPartition, partitionCount, replicationFactor, replicas: chosen }: NewPartitions,
): readonly MetadataRecord[] {
  const partitions = Array.from({ length: partitionCount }, (_, index): MetadataRecord => {
    const wanted = chosen?.[index];
    const replicas =
      wanted === undefined
        ? placement.newPartition(replicationFactor)
        : placement.chosenPartition(wanted);
    const isr = replicas.filter((nodeId) => takesRecords(image.brokers.get(nodeId)));
    return {
      kind: "partition",
      body: {
        topicId,
        partition: firstPartition + index,
        replicas,
        isr,
        leader: isr[0] ?? -1,
        leaderEpoch: 0,
        partitionEpoch: 0,
        eligibleLeaderReplicas: isr.length === 0 ? replicas : [],
        addingReplicas: [],
        removingReplicas: [],
        replicasWithLog: [],
      },
    };
  });
  const pins = chosen?.map((_, index) => pinRecord({ topicId, partition: firstPartition + index }));
  return [...partitions, ...(pins ?? [])];
}
