// The permissions that each API needs, in one table for both protocols. An API that is not in it
// does not compile, and a test asks each of them without rights, with them, and with a rule that
// takes them away.

import type {
  ApiName as KafkaApiName,
  RequestOf as KafkaRequestOf,
  ResponseInput as KafkaResponse,
} from "@millrace/kafka-protocol";
import type { ApiName, RequestOf } from "@millrace/protocol";
import type { Operations, Resource } from "./access.js";

export interface Right<Request> extends Operations {
  /**
   * The permission for the whole request, checked before any work. Absent: the handler asks for
   * each topic or group alone, or leaves out of a list what the caller may not know of.
   */
  readonly whole?: (request: Request) => readonly Resource[];
}

const topic = (name: string): Resource => ({ type: "topic", name });
const group = (name: string): Resource => ({ type: "group", name });
const transactionalId = (name: string): Resource => ({ type: "transactionalId", name });
const cluster: Resource = { type: "cluster", name: "" };
const named = ({ name }: { readonly name: string }): Resource => topic(name);
const ofGroup = ({ groupId }: { readonly groupId: string }): readonly Resource[] => [
  group(groupId),
];

/** For those who have logged in, and before. */
const open = {};
const describesCluster = { cluster: "describe", whole: () => [cluster] } as const;
const altersCluster = { cluster: "alter", whole: () => [cluster] } as const;
const describesQuotas = { cluster: "describeConfigs", whole: () => [cluster] } as const;
const altersQuotas = { cluster: "alterConfigs", whole: () => [cluster] } as const;
/** Only nodes may call it: admission.ts sees to that. */
const forNodes = {};

const configured = ({ name, type }: { readonly name: string; readonly type: string }): Resource =>
  type === "topic" ? topic(name) : cluster;

/** A pattern stands for topics that do not exist yet: only a rule for all names with its beginning covers it. */
const subscribed = (pattern: string | null | undefined): readonly Resource[] =>
  pattern ? [topic(pattern.replace(/[*?].*$/, "*"))] : [];

export const rights: { readonly [N in ApiName]: Right<RequestOf<N>> } = {
  hello: open,
  authenticate: open,
  produce: { topic: "write" },
  fetch: { topic: "read" },
  listOffsets: { topic: "describe" },
  metadata: { topic: "describe" },
  offsetCommit: { group: "read", topic: "read", whole: ofGroup },
  offsetFetch: { group: "describe", topic: "describe", whole: ofGroup },
  findCoordinator: { group: "describe", whole: ({ groupIds }) => groupIds.map(group) },
  leaveGroup: { group: "read", whole: ofGroup },
  listGroups: { group: "describe" },
  consumerGroupHeartbeat: {
    group: "read",
    topic: "read",
    whole: ({ groupId, settings }) => [
      group(groupId),
      ...(settings?.topics ?? []).map(topic),
      ...subscribed(settings?.pattern),
    ],
  },
  consumerGroupDescribe: { group: "describe", whole: ({ groupIds }) => groupIds.map(group) },
  deleteGroups: { group: "delete", whole: ({ groupIds }) => groupIds.map(group) },
  createTopics: { topic: "create", whole: ({ topics }) => topics.map(named) },
  deleteTopics: {
    topic: "delete",
    whole: ({ topicIds, topics }) => [
      ...topics.map(topic),
      ...topicIds.map((topicId) => ({ topicId })),
    ],
  },
  deleteRecords: { topic: "delete", whole: ({ partitions }) => partitions },
  createPartitions: { topic: "alter", whole: ({ topics }) => topics.map(named) },
  describeTopics: { topic: "describe", whole: ({ topics }) => (topics ?? []).map(topic) },
  describeConfigs: {
    topic: "describeConfigs",
    cluster: "describeConfigs",
    whole: ({ resources }) => resources.map(configured),
  },
  alterConfigs: {
    topic: "alterConfigs",
    cluster: "alterConfigs",
    whole: ({ resources }) => resources.map(configured),
  },
  initProducerId: { cluster: "idempotentWrite", whole: () => [cluster] },
  /** The coordinator knows whose transaction it is. */
  endTxn: {
    cluster: "idempotentWrite",
    group: "read",
    topic: "read",
    whole: ({ offsets }) =>
      offsets === null ? [cluster] : [cluster, group(offsets.groupId), ...offsets.partitions],
  },
  listTransactions: describesCluster,
  abortTransaction: altersCluster,
  electLeaders: altersCluster,
  alterPartitionReassignments: altersCluster,
  drainBroker: altersCluster,
  unregisterBroker: altersCluster,
  alterVoters: altersCluster,
  upgradeCluster: altersCluster,
  describeQuorum: describesCluster,
  /** Where the brokers are is for all, as in `metadata`; what is wrong with them is not. */
  describeCluster: { cluster: "describe" },
  describeStats: describesCluster,
  describeClientQuotas: describesQuotas,
  alterClientQuotas: altersQuotas,
  describeUsers: describesCluster,
  alterUsers: altersCluster,
  /** Each may let a token act for itself. */
  createToken: {
    cluster: "alter",
    whole: ({ owner }) => (owner === null ? [] : [cluster]),
  },
  /** The handler lets each revoke its own. */
  revokeToken: { cluster: "alter" },
  describeTokens: describesCluster,
  describeAcls: describesCluster,
  alterAcls: altersCluster,
  /** Each may ask about itself. */
  checkAccess: {
    cluster: "describe",
    whole: ({ principal }) => (principal === null ? [] : [cluster]),
  },
  replicaProgress: forNodes,
  reportStalls: forNodes,
  envelope: forNodes,
  brokerHeartbeat: forNodes,
  fetchSnapshot: forNodes,
  raft: forNodes,
  coordinateTxn: forNodes,
  writeTxnMarkers: forNodes,
};

/** Entries of a request that are refused each alone, and the list of the response where they then stand. */
export interface Entries<N extends KafkaApiName> {
  readonly list: keyof KafkaRequestOf<N> & string;
  readonly answers: keyof KafkaResponse<N> & string;
  /** Undefined: it needs nothing. */
  readonly resource: (entry: never) => Resource | undefined;
}

export interface KafkaRight<N extends KafkaApiName> extends Right<KafkaRequestOf<N>> {
  readonly entries?: readonly Entries<N>[];
}

const TOPIC = 2;
const kafkaConfigured = (entry: {
  readonly resourceType: number;
  readonly resourceName: string;
}): Resource => (entry.resourceType === TOPIC ? topic(entry.resourceName) : cluster);

const writesTransactions = { cluster: "idempotentWrite", transactionalId: "write" } as const;

/** APIs that both protocols have need the same permissions. */
export const kafkaRights: { readonly [N in KafkaApiName]: KafkaRight<N> } = {
  apiVersions: open,
  saslHandshake: open,
  saslAuthenticate: open,
  produce: {
    topic: "write",
    // The handler asks for those that are named by their id.
    entries: [
      {
        list: "topicData",
        answers: "responses",
        resource: ({ name }: { readonly name: string }) => (name === "" ? undefined : topic(name)),
      },
    ],
  },
  fetch: { topic: "read" },
  listOffsets: {
    topic: "describe",
    entries: [{ list: "topics", answers: "topics", resource: named }],
  },
  offsetForLeaderEpoch: {
    topic: "describe",
    entries: [
      {
        list: "topics",
        answers: "topics",
        resource: (entry: { readonly topic: string }) => topic(entry.topic),
      },
    ],
  },
  metadata: { topic: "describe" },
  offsetCommit: {
    group: "read",
    topic: "read",
    whole: ofGroup,
    entries: [{ list: "topics", answers: "topics", resource: named }],
  },
  offsetFetch: { group: "describe", topic: "describe" },
  findCoordinator: {
    group: "describe",
    // Others than groups have none, and are told so.
    whole: ({ coordinatorKeys, key, keyType }) =>
      keyType === 0 ? (key === "" ? coordinatorKeys : [key]).map(group) : [],
  },
  joinGroup: { group: "read", whole: ofGroup },
  heartbeat: { group: "read", whole: ofGroup },
  leaveGroup: { group: "read", whole: ofGroup },
  syncGroup: { group: "read", whole: ofGroup },
  consumerGroupHeartbeat: {
    group: "read",
    topic: "read",
    whole: ({ groupId, subscribedTopicNames }) => [
      group(groupId),
      ...(subscribedTopicNames ?? []).map(topic),
    ],
  },
  describeGroups: {
    group: "describe",
    entries: [{ list: "groups", answers: "groups", resource: group }],
  },
  consumerGroupDescribe: {
    group: "describe",
    entries: [{ list: "groupIds", answers: "groups", resource: group }],
  },
  listGroups: { group: "describe" },
  deleteGroups: {
    group: "delete",
    entries: [{ list: "groupsNames", answers: "results", resource: group }],
  },
  offsetDelete: {
    group: "delete",
    topic: "read",
    whole: ({ groupId, topics }) => [group(groupId), ...topics.map(named)],
  },
  createTopics: {
    topic: "create",
    entries: [{ list: "topics", answers: "topics", resource: named }],
  },
  deleteTopics: {
    topic: "delete",
    entries: [
      { list: "topicNames", answers: "responses", resource: topic },
      {
        list: "topics",
        answers: "responses",
        resource: (entry: { readonly name: string | null; readonly topicId: string }) =>
          entry.name === null ? { topicId: entry.topicId } : topic(entry.name),
      },
    ],
  },
  deleteRecords: {
    topic: "delete",
    entries: [{ list: "topics", answers: "topics", resource: named }],
  },
  createPartitions: {
    topic: "alter",
    entries: [{ list: "topics", answers: "results", resource: named }],
  },
  describeConfigs: {
    topic: "describeConfigs",
    cluster: "describeConfigs",
    entries: [{ list: "resources", answers: "results", resource: kafkaConfigured }],
  },
  alterConfigs: {
    topic: "alterConfigs",
    cluster: "alterConfigs",
    entries: [{ list: "resources", answers: "responses", resource: kafkaConfigured }],
  },
  incrementalAlterConfigs: {
    topic: "alterConfigs",
    cluster: "alterConfigs",
    entries: [{ list: "resources", answers: "responses", resource: kafkaConfigured }],
  },
  initProducerId: {
    ...writesTransactions,
    whole: ({ transactionalId: id }) => [cluster, ...(id === null ? [] : [transactionalId(id)])],
  },
  /** The handler asks for each topic. */
  addPartitionsToTxn: {
    ...writesTransactions,
    topic: "write",
    whole: ({ transactions, v3AndBelowTransactionalId: id }) => [
      cluster,
      ...(id === ""
        ? transactions.map((each) => transactionalId(each.transactionalId))
        : [transactionalId(id)]),
    ],
  },
  addOffsetsToTxn: {
    ...writesTransactions,
    group: "read",
    whole: ({ groupId, transactionalId: id }) => [cluster, transactionalId(id), group(groupId)],
  },
  endTxn: {
    ...writesTransactions,
    whole: ({ transactionalId: id }) => [cluster, transactionalId(id)],
  },
  listTransactions: describesCluster,
  describeTransactions: describesCluster,
  describeProducers: {
    topic: "read",
    entries: [{ list: "topics", answers: "topics", resource: named }],
  },
  txnOffsetCommit: {
    transactionalId: "write",
    group: "read",
    topic: "read",
    whole: ({ groupId, transactionalId: id }) => [transactionalId(id), group(groupId)],
    entries: [{ list: "topics", answers: "topics", resource: named }],
  },
  electLeaders: altersCluster,
  alterPartitionReassignments: altersCluster,
  listPartitionReassignments: describesCluster,
  alterReplicaLogDirs: altersCluster,
  describeLogDirs: describesCluster,
  describeQuorum: describesCluster,
  describeCluster: open,
  describeClientQuotas: describesQuotas,
  alterClientQuotas: altersQuotas,
  describeUserScramCredentials: describesCluster,
  alterUserScramCredentials: altersCluster,
  describeAcls: describesCluster,
  createAcls: altersCluster,
  deleteAcls: altersCluster,
};
