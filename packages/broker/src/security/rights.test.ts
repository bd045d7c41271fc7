// Walks every operation of both protocols, and the native ones also without a connection: without a
// login, without permissions, with the declared permissions, and with each of them denied.

import { LINK_MECHANISM, LinkLogin } from "@millrace/client-core";
import {
  type ApiName as KafkaApiName,
  apis as kafkaApis,
  type RequestInput,
} from "@millrace/kafka-protocol";
import {
  type AclRule,
  type ApiName,
  apis,
  decodeCbor,
  encodeCbor,
  errorCode,
  RecordBatchBuilder,
  type RequestOf,
  type WireErrorName,
} from "@millrace/protocol";
import { StallMonitor } from "@millrace/runtime";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { loadMirrors } from "../features/mirrors/feature.js";
import type { Route } from "../http/route.js";
import { RouteTable } from "../http/route-table.js";
import { Router } from "../http/router.js";
import type { ConnectionOptions } from "../network/base-connection.js";
import { ClientConnection } from "../network/connection.js";
import { BrokerListener } from "../network/listener.js";
import { createCaller } from "../requests/caller.js";
import { execute } from "../requests/execute.js";
import { createCall } from "../requests/operation.js";
import { kafkaOperations, nativeOperations } from "../testing/declared-operations.js";
import { KafkaClient } from "../testing/kafka-client.js";
import {
  BROKER_URL,
  batchOf,
  createTopic,
  type RunningBroker,
  World,
  wanted,
} from "../testing/simulated-broker.js";
import { createUsers, logIn, logInByKafka, verifierOf } from "../testing/users.js";
import { WireClient } from "../testing/wire-client.js";
import { wireErrorOf } from "../util/wire-error.js";
import type { Operations, ResourceType } from "./access.js";

await loadMirrors();

const nativeNames = Object.keys(apis) as ApiName[];
const TOPIC = "orders";
const GROUP = "billing";
const KEY = Uint8Array.of(1);
const timeoutMs = 5_000;
const names = { topic: TOPIC, group: GROUP, cluster: "", transactionalId: "t" } as const;

/** As error codes of an answer or of its entries. A topic id that a client may not know is unknown. */
const refusals: readonly WireErrorName[] = [
  "TOPIC_AUTHORIZATION_FAILED",
  "GROUP_AUTHORIZATION_FAILED",
  "CLUSTER_AUTHORIZATION_FAILED",
  "TRANSACTIONAL_ID_AUTHORIZATION_FAILED",
  "UNKNOWN_TOPIC_ID",
];
const refusalCodes = refusals.map(errorCode);

/** Whether some entry of an answer is refused. */
function isRefused(answer: unknown): boolean {
  if (answer === null || typeof answer !== "object" || answer instanceof Uint8Array) {
    return false;
  }
  return Object.entries(answer).some(
    ([key, value]) => (/errorCode$/i.test(key) && refusalCodes.includes(value)) || isRefused(value),
  );
}

interface Place {
  readonly topicId: string;
  readonly batch: Uint8Array;
}

type Guarded = Exclude<ApiName, "hello" | "authenticate" | NodeApi>;
type NodeApi =
  | "envelope"
  | "forwardProduce"
  | "forwardAppend"
  | "raft"
  | "brokerHeartbeat"
  | "fetchSnapshot"
  | "replicaProgress"
  | "reportStalls"
  | "probeBroker"
  | "leaderEpochs"
  | "checkKeys"
  | "appendReplays"
  | "findNames"
  | "readBatches"
  | "readFailures"
  | "readEndedJobs"
  | "recallChange"
  | "removeScheduled"
  | "findDelayedJobs"
  | "findUnfinishedJobs"
  | "storeDelayedJobs"
  | "describeDisk"
  | "mirrorProgress"
  | "uploadPartitions"
  | "takeCut"
  | "findDuplicates"
  | "followSchedule"
  | "compareLogs"
  | "describeCleaning"
  | "describeHolds"
  | "describePositions"
  | "describeLocalStart"
  | "coordinateTxn"
  | "queuePermits"
  | "queueState"
  | "writeTxnMarkers";

/** An example of each request; one more API does not compile without its own. */
const requests: { readonly [N in Guarded]: (place: Place) => RequestOf<N> } = {
  produce: ({ batch, topicId }) => ({
    acks: -1,
    timeoutMs,
    partitions: [{ topicId, partition: 0, recordsLength: batch.length }],
  }),
  fetch: ({ topicId }) => ({
    replicaId: -1,
    maxWaitMs: 0,
    minBytes: 0,
    maxBytes: 1_000,
    isolationLevel: 0,
    sessionId: 0,
    sessionEpoch: -1,
    partitions: [wanted(topicId)],
    forgotten: [],
    rack: null,
  }),
  readKey: ({ topicId }) => ({ topicId, key: KEY, after: "none", limit: 10, isLatest: false }),
  appendKeys: ({ topicId }) => ({
    timeoutMs,
    appends: [
      {
        topicId,
        key: KEY,
        expect: "any",
        recordCount: 1,
        appendId: "a",
        isNamed: false,
        isRepeat: false,
      },
    ],
  }),
  produceExpecting: ({ topicId }) => ({
    topicId,
    partition: 0,
    timeoutMs,
    deduplicate: false,
    expectations: [{ key: KEY, expect: "any" }],
  }),
  fetchKeys: ({ topicId }) => ({
    sessionId: 0,
    sequence: -1,
    maxWaitMs: 0,
    maxBytes: 1_000,
    isolationLevel: 1,
    keys: [KEY],
    reads: [
      {
        id: 0,
        topicId,
        partition: 0,
        keyIndex: 0,
        fetchOffset: 0,
        lastEpoch: -1,
        awaitedOffset: -1,
      },
    ],
    forgotten: [],
  }),
  findRecord: ({ topicId }) => ({ topicId, partition: 0, recordId: "a" }),
  searchRecords: ({ topicId }) => ({
    topicId,
    partition: 0,
    offset: 0,
    sinceMs: -1,
    name: "a",
    header: null,
    wantsLast: false,
    maxBytes: 0,
  }),
  reportExpired: ({ topicId }) => ({ topicId, records: 1 }),
  checkPositions: ({ topicId }) => ({
    topicId,
    positions: [{ partition: 0, offset: 0, leaderEpoch: -1, stamp: null }],
  }),
  listOffsets: ({ topicId }) => ({
    isolationLevel: 0,
    partitions: [{ topicId, partition: 0, timestamp: -1, currentLeaderEpoch: -1 }],
  }),
  metadata: () => ({ topics: [TOPIC], topicIds: [] }),
  offsetCommit: ({ topicId }) => ({
    groupId: GROUP,
    memberId: null,
    partitions: [
      {
        topicId,
        partition: 0,
        epoch: -1,
        offset: 0,
        leaderEpoch: -1,
        metadata: null,
        progress: null,
      },
    ],
  }),
  offsetFetch: ({ topicId }) => ({
    groupId: GROUP,
    partitions: [{ topicId, partition: 0 }],
    withProgress: false,
  }),
  findCoordinator: () => ({ groupIds: [GROUP] }),
  leaveGroup: () => ({ groupId: GROUP, members: [], isRestarting: false }),
  listGroups: () => ({}),
  consumerGroupHeartbeat: () => ({
    groupId: GROUP,
    memberId: "m",
    memberEpoch: 0,
    partitions: [],
    maxWaitMs: 0,
    settings: {
      topics: [TOPIC],
      pattern: null,
      instanceId: null,
      assignor: null,
      sessionTimeoutMs: 0,
      rebalanceTimeoutMs: 0,
    },
  }),
  queueHeartbeat: (place) => ({
    ...requests.consumerGroupHeartbeat(place),
    startTimestamp: -2,
    isolationLevel: 1,
  }),
  queueFetch: ({ topicId }) => ({
    groupId: GROUP,
    memberId: "m",
    maxRecords: 1,
    maxBytes: 1_000,
    maxWaitMs: 0,
    partitions: [{ topicId, partition: 0 }],
  }),
  queueAcknowledge: ({ topicId }) => ({
    groupId: GROUP,
    memberId: "m",
    partitions: [{ topicId, partition: 0, records: [] }],
    endsFetch: false,
    isLeaving: false,
  }),
  alterQueueSettings: () => ({
    groupId: GROUP,
    paused: false,
    rateLimit: null,
    removesRateLimit: false,
  }),
  configureQueue: () => ({ groupId: GROUP, settings: { paused: false } }),
  describeQueueSettings: () => ({ groupId: GROUP, catchesUp: false }),
  listQueueJobs: ({ topicId }) => ({
    groupId: GROUP,
    topicId,
    partition: 0,
    state: 0,
    offset: 0,
    limit: 1,
  }),
  changeQueueJobs: ({ topicId }) => ({
    groupId: GROUP,
    topicId,
    partition: 0,
    change: 0,
    jobs: [],
  }),
  sweepQueue: ({ topicId }) => ({
    groupId: GROUP,
    topicId,
    partition: 0,
    change: 0,
    waiting: false,
    retrying: true,
    rest: null,
  }),
  findJob: () => ({
    groupId: GROUP,
    topic: TOPIC,
    jobId: "a",
    place: null,
    isRecordId: false,
    wantsNewest: false,
    withResult: false,
  }),
  awaitJobs: () => ({
    queue: TOPIC,
    sessionId: 0,
    isFirst: true,
    added: [],
    dropped: [],
    maxWaitMs: 0,
  }),
  changeJob: () => ({ groupId: GROUP, topic: TOPIC, jobId: "a", change: 0 }),
  sweepJobs: () => ({
    groupId: GROUP,
    topic: null,
    change: 0,
    delayed: false,
    waiting: false,
    retrying: true,
    cursor: null,
  }),
  raiseRetention: () => ({ topic: TOPIC, retentionMs: -1, validateOnly: true }),
  declareTopicRole: () => ({ topic: TOPIC, role: "letters", owner: GROUP, isCreated: false }),
  alterTopicRole: () => ({ topic: TOPIC, role: "none", owner: "" }),
  checkPromotion: () => ({ name: "none" }),
  claimQueueTopic: ({ topicId }) => ({ queue: TOPIC, topicId }),
  listEndedJobs: () => ({
    groupId: GROUP,
    topic: TOPIC,
    state: "done",
    withResult: false,
    withContent: true,
    before: null,
    limit: 1,
  }),
  countDoneJobs: () => ({ groupId: GROUP, topic: TOPIC, source: "jobs", partition: 0, from: 0 }),
  listLetters: ({ topicId }) => ({ topicId, filter: {}, cursor: null, limit: 1 }),
  settleLetters: ({ topicId }) => ({
    topicId,
    action: "drop",
    filter: {},
    cursor: null,
    requestId: "a",
    isDryRun: true,
  }),
  countLetters: () => ({ topic: TOPIC }),
  countJobs: () => ({ groupId: GROUP, topic: TOPIC }),
  limitQueue: () => ({ groupId: GROUP, maxRunning: null, maxRunningPerKey: null }),
  listLimitedKeys: ({ topicId }) => ({ groupId: GROUP, topicId, partition: 0 }),
  createQueue: ({ topicId }) => ({ groupId: GROUP, topicId, partitions: [0] }),
  describeQueue: ({ topicId }) => ({ groupId: GROUP, partitions: [{ topicId, partition: 0 }] }),
  prepareSchedule: ({ topicId }) => ({ topicId }),
  listScheduled: ({ topicId }) => ({ partition: 0, topicId, after: null, limit: 1 }),
  findScheduled: ({ topicId }) => ({ topicId, recordId: "x" }),
  addUniqueJobs: ({ topicId }) => ({ topicId }),
  confirmScheduled: ({ topicId }) => ({ partition: 0, topicId, recordIds: ["x"] }),
  changeScheduled: ({ topicId }) => ({
    partition: 0,
    id: null,
    name: { topicId, recordId: "x" },
    time: null,
  }),
  upsertSchedule: ({ topicId }) => ({
    id: "x",
    topicId,
    recurrence: { everyMs: 1e9 },
    key: null,
    value: null,
    headers: [],
  }),
  listSchedules: ({ topicId }) => ({ partition: 0, after: "", topicId }),
  deleteSchedule: () => ({ id: "none" }),
  consumerGroupDescribe: () => ({ groupIds: [GROUP] }),
  deleteGroups: () => ({ groupIds: [GROUP] }),
  deleteGroupOffsets: () => ({ groupId: GROUP, topic: TOPIC }),
  createTopics: () => ({
    topics: [{ name: TOPIC, partitions: 1, replicationFactor: 1, config: {} }],
    validateOnly: true,
    timeoutMs,
  }),
  deleteTopics: () => ({ topics: [TOPIC], topicIds: [], timeoutMs }),
  deleteRecords: ({ topicId }) => ({
    partitions: [{ topicId, partition: 0, beforeOffset: 0 }],
    timeoutMs,
  }),
  createPartitions: () => ({
    topics: [{ name: TOPIC, totalCount: 2 }],
    validateOnly: true,
    timeoutMs,
  }),
  describeTopics: () => ({ topics: [TOPIC] }),
  describeConfigs: () => ({
    resources: [
      { type: "topic", name: TOPIC, keys: null },
      { type: "broker", name: "0", keys: null },
    ],
  }),
  alterConfigs: () => ({
    resources: [
      { type: "topic", name: TOPIC, operations: [] },
      { type: "broker", name: "0", operations: [] },
    ],
    validateOnly: true,
  }),
  initProducerId: () => ({
    transactionalId: null,
    producerId: -1,
    producerEpoch: -1,
    transactionTimeoutMs: 0,
    groupId: null,
  }),
  endTxn: (place) => ({
    producerId: 1,
    producerEpoch: 0,
    committed: true,
    offsets: requests.offsetCommit(place),
  }),
  listTransactions: () => ({ producers: [] }),
  renewTxn: () => ({ producerId: 1, producerEpoch: 0 }),
  abortTransaction: () => ({ producerId: 1, producerEpoch: 0 }),
  electLeaders: () => ({ electionType: "preferred", topics: null, timeoutMs }),
  alterPartitionReassignments: () => ({ topics: [], timeoutMs }),
  describeBalance: () => ({}),
  rebalance: () => ({ isWanted: false, timeoutMs }),
  spreadTopic: () => ({ topic: "none", timeoutMs }),
  unpinPartitions: () => ({ topic: "none", partitions: null, timeoutMs }),
  checkBrokers: () => ({ nodeIds: [0], goal: "stop", timeoutMs }),
  listLosses: () => ({ timeoutMs }),
  clearLosses: () => ({ timeoutMs }),
  drainBroker: () => ({ nodeId: 0, isDraining: false, timeoutMs }),
  unregisterBroker: () => ({ nodeId: 9, timeoutMs }),
  alterVoters: () => ({ voters: [9], timeoutMs }),
  upgradeCluster: () => ({ validateOnly: true, timeoutMs }),
  describeQuorum: () => ({}),
  describeCluster: () => ({}),
  describeBackups: () => ({}),
  listBackups: () => ({ atMs: null }),
  startBackup: () => ({ isFull: false }),
  restoreTopic: () => ({ requestId: "r", topic: TOPIC, name: TOPIC, atMs: null }),
  describeRestore: () => ({ topicId: "00000000-0000-4000-8000-000000000000" }),
  describeMirrors: () => ({}),
  alterMirror: () => apis.alterMirror.request.fromWire({ name: "none", action: "pause" }, ""),
  describeMirrorSource: () => ({ pattern: TOPIC }),
  takeMirrorCut: () => ({ pattern: TOPIC }),
  readMirrorCut: () => ({ cutId: "c", isRelease: false }),
  readMirrorSchedule: ({ topicId }) => ({
    partition: 0,
    topicIds: [topicId],
    offset: 0,
    end: { stableOffset: 0, endOffset: 0, undecided: [] },
  }),
  blockMirrorSource: () => ({
    name: "m",
    pattern: TOPIC,
    clusterId: "c",
    revision: 0,
    topicIds: [],
    handOver: [],
  }),
  schemaRegistry: () => ({ method: "GET", path: "/subjects", body: null }),
  describeWork: () => ({ groupId: null, after: null }),
  ensureQueue: () => ({ queue: TOPIC, role: "sender", topics: [], settings: {} }),
  deleteQueue: () => ({ queue: TOPIC, topics: [TOPIC] }),
  describeStats: () => ({
    points: 0,
    intervalSeconds: 1,
    clients: true,
    groups: true,
    topics: true,
  }),
  describeClientQuotas: () => ({}),
  alterClientQuotas: () => ({ quotas: [], validateOnly: true }),
  describeUsers: () => ({}),
  alterUsers: () => ({ users: [] }),
  createToken: () => ({
    tokenId: "mrt_0123456789abcdef",
    owner: "admin",
    rights: null,
    lifetimeMs: 60_000,
    verifier: {
      salt: new Uint8Array(16),
      iterations: 4_096,
      storedKey: new Uint8Array(32),
      serverKey: new Uint8Array(32),
    },
  }),
  createLink: () => ({ topic: TOPIC, keys: [Uint8Array.of(1)], lifetimeMs: 60_000 }),
  revokeToken: () => ({ tokenId: "mrt_0123456789abcdef" }),
  describeTokens: () => ({}),
  describeAcls: () => ({}),
  alterAcls: () => ({ create: [], delete: [], isEnforced: null }),
  checkAccess: () => ({
    principal: "admin",
    operation: "read",
    resourceType: "topic",
    name: TOPIC,
  }),
};

/** Lists leave out what the caller may not know of, and say no error: this must stand in them. */
const shownBy: { readonly [name: string]: (answer: unknown) => boolean } = {
  listGroups: (answer) => JSON.stringify(answer).includes(GROUP),
  describeWork: (answer) => JSON.stringify(answer).includes(TOPIC),
  describeCluster: (answer) => (answer as { topicCount?: number }).topicCount !== 0,
};

type KafkaGuarded = Exclude<KafkaApiName, "apiVersions" | "saslHandshake" | "saslAuthenticate">;
const topics = [{ name: TOPIC }];
const partitioned = [{ name: TOPIC, partitions: [{ partitionIndex: 0 }] }];
const resources = [
  { resourceType: 2, resourceName: TOPIC, configs: [] },
  { resourceType: 4, resourceName: "0", configs: [] },
  { resourceType: 32, resourceName: GROUP, configs: [] },
];
const shareTopics = ({ topicId }: Place) => [
  { topicId, partitions: [{ partitionIndex: 0, acknowledgementBatches: [] }] },
];

const kafkaRequests: { readonly [N in KafkaGuarded]: (place: Place) => object } = {
  produce: ({ batch, topicId }) => ({
    transactionalId: null,
    acks: -1,
    timeoutMs,
    topicData: [{ name: TOPIC, topicId, partitionData: [{ index: 0, records: [batch] }] }],
  }),
  fetch: ({ topicId }) => ({
    maxWaitMs: 0,
    minBytes: 0,
    topics: [{ topicId, partitions: [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 1_000 }] }],
  }),
  listOffsets: () => ({
    replicaId: -1,
    topics: [{ name: TOPIC, partitions: [{ partitionIndex: 0, timestamp: -1 }] }],
  }),
  offsetForLeaderEpoch: () => ({
    topics: [{ topic: TOPIC, partitions: [{ partition: 0, leaderEpoch: 0 }] }],
  }),
  metadata: () => ({ topics }),
  offsetCommit: () => ({
    groupId: GROUP,
    memberId: "",
    topics: [
      {
        name: TOPIC,
        partitions: [{ partitionIndex: 0, committedOffset: 0, committedMetadata: null }],
      },
    ],
  }),
  offsetFetch: () => ({
    groups: [{ groupId: GROUP, topics: [{ name: TOPIC, partitionIndexes: [0] }] }],
  }),
  findCoordinator: () => ({ coordinatorKeys: [GROUP] }),
  joinGroup: () => ({
    groupId: GROUP,
    sessionTimeoutMs: 10_000,
    memberId: "",
    protocolType: "consumer",
    protocols: [],
  }),
  heartbeat: () => ({ groupId: GROUP, generationId: 1, memberId: "m" }),
  leaveGroup: () => ({ groupId: GROUP, members: [] }),
  syncGroup: () => ({ groupId: GROUP, generationId: 1, memberId: "m", assignments: [] }),
  consumerGroupHeartbeat: () => ({
    groupId: GROUP,
    memberId: "m",
    memberEpoch: 0,
    subscribedTopicNames: [TOPIC],
    topicPartitions: [],
  }),
  shareGroupHeartbeat: () => ({
    groupId: GROUP,
    memberId: "m",
    memberEpoch: 0,
    subscribedTopicNames: [TOPIC],
  }),
  shareGroupDescribe: () => ({ groupIds: [GROUP], includeAuthorizedOperations: false }),
  shareFetch: (place) => ({
    groupId: GROUP,
    memberId: "m",
    shareSessionEpoch: 0,
    maxWaitMs: 0,
    minBytes: 0,
    maxRecords: 1,
    batchSize: 1,
    topics: shareTopics(place),
    forgottenTopicsData: [],
  }),
  shareAcknowledge: (place) => ({
    groupId: GROUP,
    memberId: "m",
    shareSessionEpoch: 1,
    topics: shareTopics(place),
  }),
  describeShareGroupOffsets: () => ({
    groups: [{ groupId: GROUP, topics: [{ topicName: TOPIC, partitions: [0] }] }],
  }),
  alterShareGroupOffsets: () => ({
    groupId: GROUP,
    topics: [{ topicName: TOPIC, partitions: [] }],
  }),
  deleteShareGroupOffsets: () => ({ groupId: GROUP, topics: [{ topicName: TOPIC }] }),
  describeGroups: () => ({ groups: [GROUP] }),
  consumerGroupDescribe: () => ({ groupIds: [GROUP] }),
  listGroups: () => ({ statesFilter: [] }),
  deleteGroups: () => ({ groupsNames: [GROUP] }),
  offsetDelete: () => ({ groupId: GROUP, topics: partitioned }),
  createTopics: () => ({
    topics: [{ name: TOPIC, numPartitions: 1, replicationFactor: 1, assignments: [], configs: [] }],
    timeoutMs,
    validateOnly: true,
  }),
  deleteTopics: () => ({ topics: [{ name: TOPIC }], timeoutMs }),
  deleteRecords: () => ({
    topics: [{ name: TOPIC, partitions: [{ partitionIndex: 0, offset: 0 }] }],
    timeoutMs,
  }),
  createPartitions: () => ({
    topics: [{ name: TOPIC, count: 2, assignments: null }],
    timeoutMs,
    validateOnly: true,
  }),
  describeConfigs: () => ({ resources }),
  alterConfigs: () => ({ resources, validateOnly: true }),
  incrementalAlterConfigs: () => ({ resources, validateOnly: true }),
  addPartitionsToTxn: () => ({
    transactions: [
      {
        transactionalId: "t",
        producerId: 1,
        producerEpoch: 0,
        topics: [{ name: TOPIC, partitions: [0] }],
      },
    ],
  }),
  addOffsetsToTxn: () => ({
    transactionalId: "t",
    producerId: 1,
    producerEpoch: 0,
    groupId: GROUP,
  }),
  endTxn: () => ({ transactionalId: "t", producerId: 1, producerEpoch: 0, committed: true }),
  listTransactions: () => ({ stateFilters: [], producerIdFilters: [] }),
  describeTransactions: () => ({ transactionalIds: ["t"] }),
  describeProducers: () => ({ topics: [{ name: TOPIC, partitionIndexes: [0] }] }),
  txnOffsetCommit: () => ({
    transactionalId: "t",
    groupId: GROUP,
    producerId: 1,
    producerEpoch: 0,
    topics: [
      {
        name: TOPIC,
        partitions: [{ partitionIndex: 0, committedOffset: 0, committedMetadata: null }],
      },
    ],
  }),
  initProducerId: () => ({ transactionalId: "t", transactionTimeoutMs: 1_000, groupId: null }),
  electLeaders: () => ({ electionType: 0, topicPartitions: null, timeoutMs }),
  alterPartitionReassignments: () => ({ timeoutMs, topics: [] }),
  listPartitionReassignments: () => ({ timeoutMs, topics: null }),
  describeLogDirs: () => ({ topics: null }),
  describeQuorum: () => ({ topics: [] }),
  describeTopicPartitions: () => ({ topics }),
  listConfigResources: () => ({ resourceTypes: [] }),
  describeCluster: () => ({}),
  describeAcls: () => ({
    resourceTypeFilter: 1,
    resourceNameFilter: null,
    patternTypeFilter: 1,
    principalFilter: null,
    hostFilter: null,
    operation: 1,
    permissionType: 1,
  }),
  alterReplicaLogDirs: () => ({
    dirs: [{ path: "data", topics: [{ name: "other", partitions: [0] }] }],
  }),
  describeUserScramCredentials: () => ({ users: null }),
  alterUserScramCredentials: () => ({
    deletions: [{ name: "carol", mechanism: 1 }],
    upsertions: [],
  }),
  describeClientQuotas: () => ({ components: [], strict: false }),
  alterClientQuotas: () => ({
    entries: [
      {
        entity: [{ entityType: "user", entityName: "alice" }],
        ops: [{ key: "producer_byte_rate", value: 1_000_000_000, remove: false }],
      },
    ],
    validateOnly: true,
  }),
  createAcls: () => ({
    creations: [
      {
        resourceType: 2,
        resourceName: TOPIC,
        resourcePatternType: 3,
        principal: "User:bob",
        host: "*",
        operation: 3,
        permissionType: 3,
      },
    ],
  }),
  deleteAcls: () => ({
    filters: [
      {
        resourceTypeFilter: 1,
        resourceNameFilter: null,
        patternTypeFilter: 1,
        principalFilter: "User:bob",
        hostFilter: null,
        operation: 1,
        permissionType: 1,
      },
    ],
  }),
};

const rule = (type: ResourceType, rest: Pick<AclRule, "effect" | "operation">): AclRule => ({
  principal: "alice",
  resourceType: type,
  patternType: "literal",
  name: names[type],
  ...rest,
});

const operationsOf = ({ cluster, group, topic, transactionalId }: Operations) =>
  Object.entries({ cluster, group, topic, transactionalId }).flatMap(([type, operation]) =>
    operation === undefined ? [] : [{ type: type as ResourceType, operation }],
  );

/** Asks with no rule, with those that it takes, and with each of them denied. */
async function expectRights(
  { controller }: RunningBroker,
  api: { readonly name: string; readonly needs: Operations },
  isServed: () => Promise<boolean>,
): Promise<void> {
  const needs = operationsOf(api.needs);
  // This request names a queue's group, topic and topic of results by one name.
  const scope = ["awaitJobs", "deleteQueue"].includes(api.name)
    ? ({ name: TOPIC, patternType: "prefixed" } as const)
    : {};
  const asked = async (given: readonly AclRule[]): Promise<boolean> => {
    const rules = given.map((each) => ({
      ...each,
      ...scope,
      // This request's group is the one with the marks of the topic's letters.
      ...(api.name === "settleLetters" &&
        each.resourceType === "group" && { name: `millrace-dead-letters-${TOPIC}` }),
    }));
    await controller.submit("alterAcls", { create: rules, delete: [], isEnforced: null });
    const served = await isServed();
    await controller.submit("alterAcls", { create: [], delete: rules, isEnforced: null });
    return served;
  };
  expect(await asked([]), `${api.name} without rights`).toBe(needs.length === 0);
  const allowing = needs.map(({ operation, type }) => rule(type, { effect: "allow", operation }));
  expect(await asked(allowing), `${api.name} with rights`).toBe(true);
  for (const { operation, type } of needs) {
    const all = needs.map((need) => rule(need.type, { effect: "allow", operation: "all" }));
    const denied = rule(type, { effect: "deny", operation });
    expect(await asked([...all, denied]), `${api.name}: ${operation} ${type} denied`).toBe(false);
  }
}

const run = (
  body: (all: {
    world: World;
    running: RunningBroker;
    prepare: () => Promise<Place>;
  }) => Promise<void>,
): Promise<void> =>
  World.run(
    async ({ world, running }) => {
      await createUsers(world, running, { names: ["admin"], areFirst: true });
      await createUsers(world, running, { names: ["alice"] });
      const admin = await WireClient.open(world.clientRuntime.network, BROKER_URL);
      await logIn(world, admin, "admin");
      await admin.request("findCoordinator", { groupIds: [GROUP] });
      // What an API deletes is there again for the next one.
      const prepare = async (): Promise<Place> => {
        const { topicsByName } = running.controller.image;
        const topicId = topicsByName.get(TOPIC)?.topicId ?? (await createTopic(admin, TOPIC));
        const place = { topicId, batch: batchOf(world.clientRuntime, ["paid"]) };
        const { error } = await admin.request("offsetCommit", requests.offsetCommit(place));
        // By then some API has brought it a member.
        expect(["NONE", "NON_EMPTY_GROUP"]).toContain(error);
        return place;
      };
      await body({ world, running, prepare });
    },
    {},
    { requiresLogin: true },
  );

describe("the rights of the native protocol", () => {
  it("hold for every API", () =>
    run(async ({ prepare, running, world }) => {
      const alice = await WireClient.open(world.clientRuntime.network, BROKER_URL);
      await logIn(world, alice, "alice");
      for (const name of Object.keys(requests) as Guarded[]) {
        const outsider = await WireClient.open(world.clientRuntime.network, BROKER_URL);
        const body = requests[name](await prepare()) as never;
        expect((await outsider.request(name, body)).error, name).toBe("ILLEGAL_SASL_STATE");
        await expectRights(running, { name, needs: nativeOperations[name].authorize }, async () => {
          const place = await prepare();
          const records = apis[name].records === "request" ? place.batch : undefined;
          const answer = await alice.request(name, requests[name](place) as never, records);
          const isShown = shownBy[name]?.(answer.body) ?? true;
          return !refusals.includes(answer.error as WireErrorName) && !isRefused(answer) && isShown;
        });
      }
    }));

  it("leave the internal topics out of a cut whose wildcard covers nothing", () =>
    run(async ({ prepare, world }) => {
      await prepare();
      const namesFor = async (user: string) => {
        const client = await WireClient.open(world.clientRuntime.network, BROKER_URL);
        await logIn(world, client, user);
        const { body } = await client.request("takeMirrorCut", { pattern: "*" });
        return body.topics.map(({ name }) => name);
      };
      expect(await namesFor("admin")).toContain("__consumer_offsets");
      expect(await namesFor("alice")).toEqual([]);
    }));

  it("let no user, not even an administrator, do what only nodes may", () =>
    run(async ({ world }) => {
      const admin = await WireClient.open(world.clientRuntime.network, BROKER_URL);
      await logIn(world, admin, "admin");
      const forNodes = (Object.keys(apis) as ApiName[]).filter((name) => !(name in requests));
      for (const name of forNodes.filter((each) => apis[each].caller === "node")) {
        const frame = encodeCbor([apis[name].key, 0, 9, {}]);
        const { error } = await admin.exchange(name, 9, [frame]);
        expect(error, name).toBe("CLUSTER_AUTHORIZATION_FAILED");
      }
      expect(forNodes).toHaveLength(39);
    }));
});

/** Logs in, and returns a function that executes operations as that user without a connection. */
async function withoutConnection(world: World, username: string) {
  const client = await WireClient.open(world.clientRuntime.network, BROKER_URL);
  await logIn(world, client, username);
  // The broker shows its services and operations to connections only.
  const onMessage = vi.spyOn(ClientConnection.prototype, "onMessage");
  await client.request("metadata", { topics: [], topicIds: [] });
  const connection = onMessage.mock.contexts[0] as { options: ConnectionOptions };
  const { broker, credentials, operations } = connection.options;
  onMessage.mockRestore();
  return async (
    name: ApiName,
    request: unknown,
    { isLoggedIn = true, records = new Uint8Array(0) as Uint8Array } = {},
  ) => {
    const user = isLoggedIn ? credentials.user : undefined;
    const caller = createCaller(broker, { user, remoteAddress: "client:1" });
    return await execute<unknown, { body: unknown }, { error: string; body?: unknown }>(
      broker,
      operations[name] as never,
      {
        name,
        request,
        call: createCall(broker, caller, records),
        encode: ({ body, items }: { body: unknown; items?: readonly Uint8Array[] }) => ({
          error: "NONE",
          body: items?.map((item) => decodeCbor(item)) ?? body,
        }),
        refuse: (error) => ({ error: wireErrorOf(error).error }),
        sizeOf: () => 0,
      },
    );
  };
}

describe("a caller without a connection", () => {
  const needConnection = [
    "fetch",
    "consumerGroupHeartbeat",
    "offsetCommit",
    "initProducerId",
    "queueHeartbeat",
    "queueFetch",
    "queueAcknowledge",
  ];

  it("is refused every operation before its login", () =>
    run(async ({ world }) => {
      const ask = await withoutConnection(world, "admin");
      for (const name of nativeNames.filter((each) => apis[each].caller !== "anyone")) {
        const { error } = await ask(name, {}, { isLoggedIn: false });
        expect(error, name).toBe("SASL_AUTHENTICATION_FAILED");
      }
    }));

  it("is refused what only nodes may, even as an administrator", () =>
    run(async ({ world }) => {
      const ask = await withoutConnection(world, "admin");
      for (const name of nativeNames.filter((each) => apis[each].caller === "node")) {
        expect((await ask(name, {})).error, name).toBe("CLUSTER_AUTHORIZATION_FAILED");
      }
    }));

  it("needs the same permissions as a connection", () =>
    run(async ({ prepare, running, world }) => {
      const ask = await withoutConnection(world, "alice");
      const guarded = Object.keys(requests) as Guarded[];
      for (const name of guarded.filter((each) => !needConnection.includes(each))) {
        await expectRights(running, { name, needs: nativeOperations[name].authorize }, async () => {
          const place = await prepare();
          const answer = await ask(name, requests[name](place), { records: place.batch });
          expect(answer.error, name).not.toBe("UNKNOWN_SERVER_ERROR");
          const isShown = shownBy[name]?.(answer.body ?? {}) ?? true;
          return !refusals.includes(answer.error as WireErrorName) && !isRefused(answer) && isShown;
        });
      }
    }));
});

describe("the declarations of the operations", () => {
  it("admit the callers that the protocol's table names", () => {
    const expected = { anyone: "anyone", client: undefined, node: "nodes" };
    for (const name of nativeNames) {
      expect(nativeOperations[name].authorize.callers, name).toBe(expected[apis[name].caller]);
    }
  });

  it("name a permission, except where Kafka needs none", () => {
    const unguarded = (operations: typeof nativeOperations | typeof kafkaOperations) =>
      Object.entries(operations)
        .filter(([, { authorize }]) => !authorize.callers && operationsOf(authorize).length === 0)
        .map(([name]) => name);
    // The request that `schemaRegistry` carries runs an operation with its own permission.
    // `deleteSchedule` checks the topic of the schedule that it finds.
    // `readMirrorCut` needs the random id of a cut, and leaves out what the ACLs hide.
    expect(unguarded(nativeOperations).sort()).toEqual([
      "deleteSchedule",
      "readMirrorCut",
      "schemaRegistry",
    ]);
    expect(unguarded(kafkaOperations)).toEqual(["describeCluster"]);
  });

  it("audit and throttle an API alike in both protocols", () => {
    const shared = nativeNames.filter((name): name is ApiName & KafkaApiName => name in kafkaApis);
    expect(shared).toContain("createTopics");
    for (const name of shared) {
      const [native, kafka] = [nativeOperations[name], kafkaOperations[name]];
      expect(kafka.quota, name).toBe(native.quota);
      expect(kafka.audit === "none", name).toBe(native.audit === "none");
    }
  });
});

describe("the rights of Kafka's protocol", () => {
  it("hold for every API", () =>
    run(async ({ prepare, running, world }) => {
      const alice = await KafkaClient.open(world.clientRuntime.network);
      await logInByKafka(world, alice, "alice");
      for (const name of Object.keys(kafkaRequests) as KafkaGuarded[]) {
        const outsider = await KafkaClient.open(world.clientRuntime.network);
        const body = kafkaRequests[name](await prepare()) as RequestInput<typeof name>;
        await expect(outsider.request(name, body), name).rejects.toThrow("closed the connection");
        const { max } = kafkaApis[name].versions;
        // Up to version 12 of produce topics have names, and then ids.
        for (const version of name === "produce" ? [12, max] : [max]) {
          await expectRights(
            running,
            { name, needs: kafkaOperations[name].authorize },
            async () => {
              const asked = kafkaRequests[name](await prepare()) as RequestInput<typeof name>;
              const answer = await alice.request(name, asked, version);
              const isShown = name === "describeCluster" || (shownBy[name]?.(answer) ?? true);
              return !isRefused(answer) && isShown;
            },
          );
        }
      }
      expect(Object.keys(kafkaRequests)).toHaveLength(Object.keys(kafkaApis).length - 3);
    }));
});

describe("a response", () => {
  const SECRET = "takeover";

  /** Requests that ask for everything, or whose refusal could name something else. */
  const wideRequests: Partial<Record<Guarded, object[]>> = {
    metadata: [{ topics: null, topicIds: [] }],
    offsetFetch: [{ groupId: GROUP, partitions: null, withProgress: false }],
    describeTopics: [{ topics: null }],
    listScheduled: [{ partition: 0, topicId: null, after: null, limit: 10 }],
    listSchedules: Array.from({ length: 16 }, (_, partition) => ({ partition, after: "" })),
    checkBrokers: [{ nodeIds: [0], goal: "remove", timeoutMs }],
    describeMirrorSource: [{ pattern: "*", withGroups: true }],
    takeMirrorCut: [{ pattern: "*" }],
    alterConfigs: [
      {
        resources: [
          {
            type: "cluster",
            name: "",
            operations: [
              { key: "log.cleaner.min.compaction.lag.ms", operation: "set", value: "9" },
            ],
          },
        ],
        validateOnly: true,
      },
    ],
  };
  const wideKafkaRequests: Partial<Record<KafkaGuarded, object[]>> = {
    metadata: [{ topics: null }],
    offsetFetch: [{ groups: [{ groupId: GROUP, topics: null }] }],
    describeShareGroupOffsets: [{ groups: [{ groupId: GROUP, topics: null }] }],
    describeTopicPartitions: [{ topics: [] }],
    describeTransactions: [{ transactionalIds: ["open"] }],
  };

  /** Makes topics, groups and a transaction with the secret name, and some trouble with them. */
  async function createSecrets(world: World, running: RunningBroker): Promise<void> {
    const admin = await WireClient.open(world.clientRuntime.network, BROKER_URL);
    await logIn(world, admin, "admin");
    const config = { "max.compaction.lag.ms": "5" };
    const topics = [{ name: SECRET, partitions: 1, replicationFactor: 1, config }];
    const [{ topicId }] = await running.controller.submit("createTopics", {
      topics,
      validateOnly: false,
    });
    const place = { topicId, batch: batchOf(world.clientRuntime, ["paid"]) };
    await admin.request("produce", requests.produce(place), place.batch);
    for (const groupId of [GROUP, `${SECRET}-group`]) {
      await admin.request("offsetCommit", { ...requests.offsetCommit(place), groupId });
    }
    await admin.request("prepareSchedule", requests.prepareSchedule(place));
    const schedule = { ...requests.upsertSchedule(place), id: SECRET };
    expect(await admin.request("upsertSchedule", schedule)).toMatchObject({ error: "NONE" });
    const kafka = await KafkaClient.open(world.clientRuntime.network);
    await logInByKafka(world, kafka, "admin");
    for (const transactionalId of [SECRET, "open"]) {
      const begin = { transactionalId, transactionTimeoutMs: 600_000 };
      const { producerEpoch, producerId } = await kafka.request("initProducerId", begin);
      const topics = [{ name: SECRET, partitions: [0] }];
      const transactions = [{ transactionalId, producerId, producerEpoch, topics }];
      await kafka.request("addPartitionsToTxn", { transactions });
    }
    const stalled = { operation: "working", count: 2, durationMs: 60_000 };
    vi.spyOn(StallMonitor.prototype, "list").mockReturnValue([
      { ...stalled, subjects: [`${SECRET}-0`, `${SECRET}-group`], cause: "no space" },
      { ...stalled, subjects: ["0"], cause: `topic ${SECRET} is damaged` },
    ]);
    onTestFinished(() => void vi.restoreAllMocks());
    const everything = (["topic", "group", "transactionalId"] as const).map((type) =>
      rule(type, { effect: "allow", operation: "all" }),
    );
    const onCluster = (["describe", "describeConfigs", "alterConfigs"] as const).map((operation) =>
      rule("cluster", { effect: "allow", operation }),
    );
    const create = [...everything, ...onCluster];
    await running.controller.submit("alterAcls", { create, delete: [], isEnforced: null });
  }

  it("names only what its caller may describe, in every operation of both protocols", () =>
    run(async ({ prepare, running, world }) => {
      await prepare();
      await createSecrets(world, running);
      const naming = async (user: string): Promise<string[]> => {
        const native = await WireClient.open(world.clientRuntime.network, BROKER_URL);
        const kafka = await KafkaClient.open(world.clientRuntime.network);
        await logIn(world, native, user);
        await logInByKafka(world, kafka, user);
        const found = new Set<string>();
        const check = (name: string, response: unknown): void =>
          void (JSON.stringify(response).includes(SECRET) && found.add(name));
        for (const name of Object.keys(requests) as Guarded[]) {
          const place = await prepare();
          for (const body of [requests[name](place), ...(wideRequests[name] ?? [])]) {
            const records = apis[name].records === "request" ? place.batch : undefined;
            check(name, await native.request(name, body as never, records));
          }
        }
        for (const name of Object.keys(kafkaRequests) as KafkaGuarded[]) {
          const place = await prepare();
          for (const body of [kafkaRequests[name](place), ...(wideKafkaRequests[name] ?? [])]) {
            check(`Kafka's ${name}`, await kafka.request(name, body as never));
          }
        }
        return [...found];
      };
      expect(await naming("alice")).toEqual([]);
      // The same requests do show the name to an administrator.
      expect(await naming("admin")).toEqual(
        expect.arrayContaining([
          "checkBrokers",
          "describeCluster",
          "alterConfigs",
          "listGroups",
          "listTransactions",
          "Kafka's describeTransactions",
          "listSchedules",
          "Kafka's listTransactions",
          "Kafka's describeLogDirs",
        ]),
      );
    }));
});

describe("a login for one key", () => {
  /** The key, value and header of the other user's records have this text. */
  const SECRET = "confidential";
  const OWN_VALUE = "my own value";
  const OTHER_KEY = `~${SECRET}`;
  const TOKEN_SECRET = "0".repeat(48);
  const bytesOf = (text: string) => new TextEncoder().encode(text);
  const ownKey = new TextDecoder().decode(KEY);
  const named = (resourceType: string, operation: string, keyPrefix: string | null = null) => ({
    resourceType,
    operation,
    keyPrefix,
    patternType: "literal",
    name: "*",
  });
  const readKeys = named("topic", "readKeys", ownKey);

  const textOf = (value: unknown): string => {
    if (value instanceof Uint8Array) {
      return new TextDecoder("latin1").decode(value);
    }
    return typeof value === "object" && value !== null
      ? Object.entries(value).flat().map(textOf).join()
      : String(value);
  };

  /** Stores both users' records in one batch, and a schedule of the other user. */
  async function fill(world: World, admin: WireClient): Promise<Place> {
    const topicId = await createTopic(admin, TOPIC, { config: { "key.index": "true" } });
    const { clock, compute } = world.clientRuntime;
    const other = { key: bytesOf(OTHER_KEY), value: bytesOf(SECRET) };
    const headers = [{ key: SECRET, value: other.value }];
    const build = (...records: object[]): Uint8Array => {
      const builder = new RecordBatchBuilder();
      for (const record of records) {
        builder.append({ key: KEY, value: OWN_VALUE, timestamp: clock.nowMs(), ...record });
      }
      return builder.build({ compute });
    };
    const place = { topicId, batch: build({ ...other, headers }, {}, other) };
    await admin.request("produce", requests.produce(place), place.batch);
    await admin.request("prepareSchedule", requests.prepareSchedule(place));
    await admin.request("upsertSchedule", {
      ...requests.upsertSchedule(place),
      ...other,
      id: SECRET,
    });
    return { topicId, batch: build({}) };
  }

  /** The example request, and its forms that name the other key or ask for more. */
  function variantsOf(name: Guarded, place: Place): object[] {
    const body: object = requests[name](place);
    const other = bytesOf(OTHER_KEY);
    const partitions = Array.from({ length: "partition" in body ? 16 : 0 }, (_, partition) => ({
      partition,
    }));
    const ofAllKeys = "reads" in body && {
      reads: body.reads.map((read) => ({ ...read, keyIndex: -1 })),
    };
    return [
      {},
      ...partitions,
      ...("key" in body ? [{ key: other }, { key: other, isLatest: true }] : []),
      ...("keys" in body
        ? [[], [other], [KEY, other]].map((keys) => ({ keys, ...ofAllKeys }))
        : []),
    ].map((change) => ({ ...body, ...change }));
  }

  interface Visit {
    readonly world: World;
    readonly place: Place;
    readonly tokenId: string;
    readonly link: string | undefined;
  }

  async function* nativeResponses({ link, place, tokenId, world }: Visit) {
    const client = await WireClient.open(world.clientRuntime.network, BROKER_URL);
    await (link === undefined
      ? logIn(world, client, tokenId, TOKEN_SECRET)
      : new LinkLogin(link, world.clientRuntime.compute).run(
          async (mechanism, authBytes) =>
            (await client.request("authenticate", { mechanism, authBytes })).body,
          { mechanisms: [LINK_MECHANISM], security: undefined, isPrivate: true },
        ));
    for (const name of nativeNames.filter((each) => apis[each].caller === "node")) {
      yield [name, await client.exchange(name, 9, [encodeCbor([apis[name].key, 0, 9, {}])])];
    }
    for (const name of nativeNames.filter((each) => apis[each].caller === "client")) {
      const records = apis[name].records === "request" ? place.batch : undefined;
      for (const body of variantsOf(name as Guarded, place)) {
        yield [name, await client.request(name, body as never, records)];
      }
    }
  }

  async function* kafkaResponses({ link, place, tokenId, world }: Visit) {
    const client = await KafkaClient.open(world.clientRuntime.network);
    if (link !== undefined) {
      const { errorCode: code } = await client.request("saslHandshake", {
        mechanism: LINK_MECHANISM,
      });
      expect(code).toBe(errorCode("UNSUPPORTED_SASL_MECHANISM"));
      return;
    }
    await logInByKafka(world, client, tokenId, TOKEN_SECRET);
    for (const name of Object.keys(kafkaApis) as KafkaGuarded[]) {
      if (kafkaOperations[name].authorize.callers !== "anyone") {
        yield [`Kafka's ${name}`, await client.request(name, kafkaRequests[name](place) as never)];
      }
    }
  }

  async function* httpResponses({ link, tokenId }: Visit) {
    const targets = vi
      .mocked(Router.prototype)
      .add.mock.calls.map(([, , target]) => target as Route);
    const routes = [...new Set(targets.filter((target) => "access" in target))];
    const [[{ guards: broker, health, metrics }]] = vi.mocked(BrokerListener.prototype).serve.mock
      .calls;
    const site = { health, metrics, page: undefined, url: BROKER_URL, otherUrls: [] };
    const table = new RouteTable(routes);
    const headers = link ? {} : { authorization: `Bearer ${tokenId}_${TOKEN_SECRET}` };
    const queries = ["", "live=sse", "live=long-poll", "latest=true"].map((query) =>
      link ? `${query}&link=${link}` : query,
    );
    const rests = [ownKey, OTHER_KEY].map(encodeURIComponent);
    for (const { method, path: pattern } of routes) {
      const paths = new Set(
        rests.map((rest) => pattern.replace(/:\w+/g, TOPIC).replace("**", rest)),
      );
      for (const path of [...paths].flatMap((each) => queries.map((query) => `${each}?${query}`))) {
        const { stream, ...response } = await table.serve(
          { method, path, headers, remoteAddress: "127.0.0.1" },
          { site, broker },
        );
        const chunks = stream?.[Symbol.asyncIterator]();
        yield [`${method} ${pattern}`, [response, await chunks?.next()]];
        await chunks?.return?.();
      }
    }
  }

  /** Returns the operations whose responses have the other user's bytes, and those with the own. */
  async function walk(rights: object[] | null, usesLink = false) {
    vi.spyOn(Router.prototype, "add");
    vi.spyOn(BrokerListener.prototype, "serve");
    onTestFinished(() => void vi.restoreAllMocks());
    const texts: [name: string, text: string][] = [];
    await run(async ({ running, world }) => {
      const { compute, network } = world.clientRuntime;
      const admin = await WireClient.open(network, BROKER_URL);
      await logIn(world, admin, "admin");
      const place = await fill(world, admin);
      const tokenId = "mrt_1111111111111111";
      const verifier = await verifierOf(compute, TOKEN_SECRET);
      const lifetimeMs = 86_400_000;
      await running.controller.submit("createToken", {
        tokenId,
        owner: "admin",
        lifetimeMs,
        verifier,
        rights,
      });
      await logIn(world, admin, tokenId, TOKEN_SECRET);
      const { body } = await admin.request("createLink", { topic: TOPIC, keys: [KEY], lifetimeMs });
      const visit = { world, place, tokenId, link: usesLink ? body.link : undefined };
      for (const responses of [httpResponses, kafkaResponses, nativeResponses]) {
        for await (const [name, response] of responses(visit)) {
          texts.push([name, textOf(response)]);
        }
      }
    });
    const having = (part: string) =>
      [...new Set(texts.filter(([, text]) => text.includes(part)).map(([name]) => name))].sort();
    return { others: having(SECRET), own: having(OWN_VALUE) };
  }

  const byKey = ["GET /v1/topics/:topic/keys/**", "fetchKeys", "readKey"];
  const moreRights = [
    named("topic", "writeKeys", ownKey),
    named("group", "all"),
    { ...named("cluster", "describe"), name: "" },
  ];

  it.each([
    ["an administrator's link", null, true],
    ["a token with readKeys", [readKeys], false],
    [
      "a token that may also write its keys, use groups and see the cluster",
      [readKeys, ...moreRights],
      false,
    ],
  ])(
    "gets no byte of another from any operation of the three protocols: %s",
    async (_, rights, usesLink) => {
      expect(await walk(rights, usesLink)).toEqual({ others: [], own: byKey });
    },
  );

  it("is tested by requests that do show the other key to a reader of the topic", async () => {
    const { others } = await walk([named("topic", "read")]);
    expect(others).toEqual(
      expect.arrayContaining([
        ...byKey,
        "GET /v1/topics/:topic",
        "fetch",
        "Kafka's fetch",
        "listSchedules",
      ]),
    );
  });
});
