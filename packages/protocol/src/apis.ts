// The table of APIs: key, versions, and the schemas of both directions. Kafka's keys where Kafka has the API.

import { direct } from "./cbor/direct.js";
import * as balance from "./messages/cluster/balance.js";
import * as cluster from "./messages/cluster/cluster.js";
import * as configs from "./messages/cluster/configs.js";
import * as fitness from "./messages/cluster/fitness.js";
import * as holds from "./messages/cluster/holds.js";
import * as replicas from "./messages/cluster/replicas.js";
import * as stats from "./messages/cluster/stats.js";
import * as roles from "./messages/cluster/topic-roles.js";
import * as topics from "./messages/cluster/topics.js";
import * as groups from "./messages/groups/groups.js";
import * as work from "./messages/groups/work.js";
import * as hello from "./messages/hello.js";
import * as keys from "./messages/keys.js";
import * as nodes from "./messages/nodes.js";
import * as jobs from "./messages/queues/jobs.js";
import * as letters from "./messages/queues/letters.js";
import * as previousSettings from "./messages/queues/previous-settings.js";
import * as queueControl from "./messages/queues/queue-control.js";
import * as definitions from "./messages/queues/queue-definitions.js";
import * as queueSettings from "./messages/queues/queue-settings.js";
import * as queues from "./messages/queues/queues.js";
import * as schedules from "./messages/queues/schedules.js";
import * as scheduling from "./messages/queues/scheduling.js";
import * as unique from "./messages/queues/unique-jobs.js";
import * as fetchMessages from "./messages/records/fetch.js";
import * as history from "./messages/records/history.js";
import * as produceMessages from "./messages/records/produce.js";
import * as recordIds from "./messages/records/record-ids.js";
import * as transactions from "./messages/records/transactions.js";
import * as backups from "./messages/recovery/backups.js";
import * as cuts from "./messages/recovery/cuts.js";
import * as mirrorCuts from "./messages/recovery/mirror-cuts.js";
import * as mirrors from "./messages/recovery/mirrors.js";
import * as registry from "./messages/schema-registry.js";
import * as acls from "./messages/security/acls.js";
import * as quotas from "./messages/security/quotas.js";
import * as tokens from "./messages/security/tokens.js";
import * as users from "./messages/security/users.js";
import type { Infer, Schema } from "./schema.js";

export interface ApiDefinition<Request, Response> {
  readonly key: number;
  readonly minVersion: number;
  readonly maxVersion: number;
  readonly request: Schema<Request>;
  readonly response: Schema<Response>;
  /** Which of the two carries a byte string of record batches behind its body. */
  readonly records: "request" | "response" | "none";
  /**
   * The permitted caller: any client, an authenticated one (where the broker requires that), or
   * only nodes of the cluster.
   */
  readonly caller: "anyone" | "client" | "node";
}

const apiFor =
  (caller: ApiDefinition<unknown, unknown>["caller"]) =>
  <Request, Response>(
    key: number,
    request: Schema<Request>,
    response: Schema<Response>,
    records: "request" | "response" | "none" = "none",
  ): ApiDefinition<Request, Response> => ({
    key,
    minVersion: 0,
    maxVersion: 0,
    request,
    response,
    records,
    caller,
  });

const forAnyone = apiFor("anyone");
const forClients = apiFor("client");
const forNodes = apiFor("node");

const clientApis = {
  produce: forClients(
    0,
    direct(produceMessages.produceRequest),
    direct(produceMessages.produceResponse),
    "request",
  ),
  fetch: forClients(
    1,
    direct(fetchMessages.fetchRequest),
    direct(fetchMessages.fetchResponse),
    "response",
  ),
  listOffsets: forClients(2, fetchMessages.listOffsetsRequest, fetchMessages.listOffsetsResponse),
  metadata: forClients(3, topics.metadataRequest, topics.metadataResponse),
  offsetCommit: forClients(8, groups.offsetCommitRequest, groups.offsetCommitResponse),
  offsetFetch: forClients(9, groups.offsetFetchRequest, groups.offsetFetchResponse),
  findCoordinator: forClients(10, groups.findCoordinatorRequest, groups.findCoordinatorResponse),
  leaveGroup: forClients(13, groups.leaveGroupRequest, groups.leaveGroupResponse),
  hello: forAnyone(18, hello.helloRequest, hello.helloResponse),
  initProducerId: forClients(
    22,
    produceMessages.initProducerIdRequest,
    produceMessages.initProducerIdResponse,
  ),
  endTxn: forClients(26, transactions.endTxnRequest, transactions.endTxnResponse),
  describeAcls: forClients(29, acls.describeAclsRequest, acls.describeAclsResponse),
  describeConfigs: forClients(32, configs.describeConfigsRequest, configs.describeConfigsResponse),
  authenticate: forAnyone(36, nodes.authenticateRequest, nodes.authenticateResponse),
  describeTokens: forClients(41, tokens.describeTokensRequest, tokens.describeTokensResponse),
  describeCluster: forClients(60, cluster.describeClusterRequest, cluster.describeClusterResponse),
  consumerGroupHeartbeat: forClients(
    68,
    groups.consumerGroupHeartbeatRequest,
    groups.consumerGroupHeartbeatResponse,
  ),
  consumerGroupDescribe: forClients(
    69,
    groups.consumerGroupDescribeRequest,
    groups.consumerGroupDescribeResponse,
  ),
  describeTopics: forClients(75, topics.describeTopicsRequest, topics.describeTopicsResponse),
  /** Millrace's own: Kafka has no such API. */
  schemaRegistry: forClients(1030, registry.schemaRegistryRequest, registry.schemaRegistryResponse),
  listLosses: forClients(1136, replicas.listLossesRequest, replicas.listLossesResponse),
  clearLosses: forClients(1137, replicas.clearLossesRequest, replicas.clearLossesResponse),
  checkAccess: forClients(1013, acls.checkAccessRequest, acls.checkAccessResponse),
  renewTxn: forClients(1015, transactions.renewTxnRequest, transactions.renewTxnResponse),
  searchRecords: forClients(1103, recordIds.searchRecordsRequest, recordIds.searchRecordsResponse),
  reportExpired: forClients(1102, stats.reportExpiredRequest, stats.reportExpiredResponse),
  checkPositions: forClients(1080, history.checkPositionsRequest, history.checkPositionsResponse),
  queueHeartbeat: forClients(1050, queues.queueHeartbeatRequest, queues.queueHeartbeatResponse),
  queueFetch: forClients(
    1051,
    direct(queues.queueFetchRequest),
    direct(queues.queueFetchResponse),
    "response",
  ),
  queueAcknowledge: forClients(
    1052,
    direct(queues.queueAcknowledgeRequest),
    direct(queues.queueAcknowledgeResponse),
  ),
  sweepQueue: forClients(1126, queueControl.sweepQueueRequest, queueControl.sweepQueueResponse),
  awaitJobs: forClients(1171, direct(jobs.awaitJobsRequest), direct(jobs.awaitJobsResponse)),
  prepareSchedule: forClients(
    1055,
    scheduling.prepareScheduleRequest,
    scheduling.prepareScheduleResponse,
  ),
  confirmScheduled: forClients(
    1111,
    scheduling.confirmScheduledRequest,
    scheduling.confirmScheduledResponse,
  ),
  listBackups: forClients(1150, backups.listBackupsRequest, backups.listBackupsResponse),
  addUniqueJobs: forClients(
    1116,
    unique.addUniqueJobsRequest,
    unique.addUniqueJobsResponse,
    "request",
  ),
  readKey: forClients(1180, direct(keys.readKeyRequest), direct(keys.readKeyResponse), "response"),
  appendKeys: forClients(
    1181,
    direct(keys.appendKeysRequest),
    direct(keys.appendKeysResponse),
    "request",
  ),
  produceExpecting: forClients(
    1182,
    keys.produceExpectingRequest,
    keys.produceExpectingResponse,
    "request",
  ),
  fetchKeys: forClients(
    1183,
    direct(keys.fetchKeysRequest),
    direct(keys.fetchKeysResponse),
    "response",
  ),
} as const;

// biome-ignore lint/complexity/noExcessiveLinesPerFunction: it is a table, which a bundler can drop as a function.
const adminApis = () =>
  ({
    rebalance: forClients(1131, balance.rebalanceRequest, balance.rebalanceResponse),
    listGroups: forClients(16, groups.listGroupsRequest, groups.listGroupsResponse),
    createTopics: forClients(19, topics.createTopicsRequest, topics.createTopicsResponse),
    deleteTopics: forClients(20, topics.deleteTopicsRequest, topics.deleteTopicsResponse),
    deleteRecords: forClients(
      21,
      fetchMessages.deleteRecordsRequest,
      fetchMessages.deleteRecordsResponse,
    ),
    alterAcls: forClients(30, acls.alterAclsRequest, acls.alterAclsResponse),
    createPartitions: forClients(
      37,
      topics.createPartitionsRequest,
      topics.createPartitionsResponse,
    ),
    createToken: forClients(38, tokens.createTokenRequest, tokens.createTokenResponse),
    createLink: forClients(1190, tokens.createLinkRequest, tokens.createLinkResponse),
    revokeToken: forClients(40, tokens.revokeTokenRequest, tokens.revokeTokenResponse),
    deleteGroupOffsets: forClients(
      47,
      groups.deleteGroupOffsetsRequest,
      groups.deleteGroupOffsetsResponse,
    ),
    deleteGroups: forClients(42, groups.deleteGroupsRequest, groups.deleteGroupsResponse),
    electLeaders: forClients(43, replicas.electLeadersRequest, replicas.electLeadersResponse),
    alterConfigs: forClients(44, configs.alterConfigsRequest, configs.alterConfigsResponse),
    alterPartitionReassignments: forClients(
      45,
      replicas.alterPartitionReassignmentsRequest,
      replicas.alterPartitionReassignmentsResponse,
    ),
    describeClientQuotas: forClients(
      48,
      quotas.describeClientQuotasRequest,
      quotas.describeClientQuotasResponse,
    ),
    alterClientQuotas: forClients(
      49,
      quotas.alterClientQuotasRequest,
      quotas.alterClientQuotasResponse,
    ),
    describeUsers: forClients(50, users.describeUsersRequest, users.describeUsersResponse),
    alterUsers: forClients(51, users.alterUsersRequest, users.alterUsersResponse),
    describeQuorum: forClients(55, cluster.describeQuorumRequest, cluster.describeQuorumResponse),
    unregisterBroker: forClients(
      64,
      replicas.unregisterBrokerRequest,
      replicas.unregisterBrokerResponse,
    ),
    listTransactions: forClients(
      66,
      transactions.listTransactionsRequest,
      transactions.listTransactionsResponse,
    ),
    describeStats: forClients(1000, stats.describeStatsRequest, stats.describeStatsResponse),
    describeWork: forClients(1020, work.describeWorkRequest, work.describeWorkResponse),
    createQueue: forClients(1124, queues.createQueueRequest, queues.createQueueResponse),
    ensureQueue: forClients(1022, definitions.ensureQueueRequest, definitions.ensureQueueResponse),
    claimQueueTopic: forClients(
      1176,
      queueControl.claimQueueTopicRequest,
      queueControl.claimQueueTopicResponse,
    ),
    declareTopicRole: forClients(
      1270,
      roles.declareTopicRoleRequest,
      roles.declareTopicRoleResponse,
    ),
    alterTopicRole: forClients(1271, roles.alterTopicRoleRequest, roles.alterTopicRoleResponse),
    raiseRetention: forClients(
      1203,
      queueControl.raiseRetentionRequest,
      queueControl.raiseRetentionResponse,
    ),
    deleteQueue: forClients(1023, definitions.deleteQueueRequest, definitions.deleteQueueResponse),
    drainBroker: forClients(1010, replicas.drainBrokerRequest, replicas.drainBrokerResponse),
    describeBalance: forClients(
      1130,
      balance.describeBalanceRequest,
      balance.describeBalanceResponse,
    ),
    spreadTopic: forClients(1132, balance.spreadTopicRequest, balance.spreadTopicResponse),
    unpinPartitions: forClients(
      1133,
      balance.unpinPartitionsRequest,
      balance.unpinPartitionsResponse,
    ),
    checkBrokers: forClients(1135, replicas.checkBrokersRequest, replicas.checkBrokersResponse),
    alterVoters: forClients(1011, cluster.alterVotersRequest, cluster.alterVotersResponse),
    upgradeCluster: forClients(1012, cluster.upgradeClusterRequest, cluster.upgradeClusterResponse),
    abortTransaction: forClients(
      1014,
      transactions.abortTransactionRequest,
      transactions.abortTransactionResponse,
    ),
    checkPromotion: forClients(1272, mirrors.checkPromotionRequest, mirrors.checkPromotionResponse),
    describeMirrors: forClients(
      1040,
      mirrors.describeMirrorsRequest,
      mirrors.describeMirrorsResponse,
    ),
    alterMirror: forClients(1041, mirrors.alterMirrorRequest, mirrors.alterMirrorResponse),
    findRecord: forClients(1100, recordIds.findRecordRequest, recordIds.findRecordResponse),
    describeQueue: forClients(1053, queues.describeQueueRequest, queues.describeQueueResponse),
    configureQueue: forClients(
      1260,
      queueSettings.configureQueueRequest,
      queueSettings.configureQueueResponse,
    ),
    alterQueueSettings: forClients(
      1120,
      previousSettings.alterQueueSettingsRequest,
      previousSettings.alterQueueSettingsResponse,
    ),
    describeQueueSettings: forClients(
      1121,
      queueSettings.describeQueueSettingsRequest,
      queueSettings.describeQueueSettingsResponse,
    ),
    listQueueJobs: forClients(
      1122,
      queueControl.listQueueJobsRequest,
      queueControl.listQueueJobsResponse,
    ),
    changeQueueJobs: forClients(
      1125,
      queueControl.changeQueueJobsRequest,
      queueControl.changeQueueJobsResponse,
    ),
    findJob: forClients(1170, jobs.findJobRequest, jobs.findJobResponse),
    changeJob: forClients(1172, jobs.changeJobRequest, jobs.changeJobResponse),
    sweepJobs: forClients(1173, jobs.sweepJobsRequest, jobs.sweepJobsResponse),
    countLetters: forClients(1230, jobs.countLettersRequest, jobs.countLettersResponse),
    listLetters: forClients(
      1231,
      letters.listLettersRequest,
      letters.listLettersResponse,
      "response",
    ),
    settleLetters: forClients(1232, letters.settleLettersRequest, letters.settleLettersResponse),
    countJobs: forClients(1174, jobs.countJobsRequest, jobs.countJobsResponse),
    listEndedJobs: forClients(1200, jobs.listEndedJobsRequest, jobs.listEndedJobsResponse),
    countDoneJobs: forClients(1202, jobs.countDoneJobsRequest, jobs.countDoneJobsResponse),
    limitQueue: forClients(
      1127,
      previousSettings.limitQueueRequest,
      previousSettings.limitQueueResponse,
    ),
    listLimitedKeys: forClients(
      1128,
      queueControl.listLimitedKeysRequest,
      queueControl.listLimitedKeysResponse,
    ),
    listScheduled: forClients(
      1056,
      scheduling.listScheduledRequest,
      scheduling.listScheduledResponse,
    ),
    findScheduled: forClients(
      1110,
      scheduling.findScheduledRequest,
      scheduling.findScheduledResponse,
    ),
    changeScheduled: forClients(
      1112,
      scheduling.changeScheduledRequest,
      scheduling.changeScheduledResponse,
    ),
    upsertSchedule: forClients(
      1113,
      schedules.upsertScheduleRequest,
      schedules.upsertScheduleResponse,
    ),
    listSchedules: forClients(
      1114,
      schedules.listSchedulesRequest,
      schedules.listSchedulesResponse,
    ),
    deleteSchedule: forClients(
      1115,
      schedules.deleteScheduleRequest,
      schedules.deleteScheduleResponse,
    ),
    describeBackups: forClients(
      1070,
      backups.describeBackupsRequest,
      backups.describeBackupsResponse,
    ),
    startBackup: forClients(1071, backups.startBackupRequest, backups.startBackupResponse),
    restoreTopic: forClients(1078, backups.restoreTopicRequest, backups.restoreTopicResponse),
    describeRestore: forClients(
      1079,
      backups.describeRestoreRequest,
      backups.describeRestoreResponse,
    ),
  }) as const;

// biome-ignore lint/complexity/noExcessiveLinesPerFunction: it is a table, which a bundler can drop as a function.
const nodeApis = () =>
  ({
    writeTxnMarkers: forNodes(
      27,
      transactions.writeTxnMarkersRequest,
      transactions.writeTxnMarkersResponse,
    ),
    envelope: forNodes(58, nodes.envelopeRequest, nodes.envelopeResponse),
    fetchSnapshot: forNodes(
      59,
      nodes.fetchSnapshotRequest,
      nodes.fetchSnapshotResponse,
      "response",
    ),
    brokerHeartbeat: forNodes(63, nodes.brokerHeartbeatRequest, nodes.brokerHeartbeatResponse),
    forwardProduce: forNodes(
      1060,
      nodes.forwardProduceRequest,
      nodes.forwardProduceResponse,
      "request",
    ),
    compareLogs: forNodes(1075, replicas.compareLogsRequest, replicas.compareLogsResponse),
    describeDisk: forNodes(1134, balance.describeDiskRequest, balance.describeDiskResponse),
    describeHolds: forNodes(1076, holds.describeHoldsRequest, holds.describeHoldsResponse),
    describePositions: forNodes(
      1021,
      work.describePositionsRequest,
      work.describePositionsResponse,
    ),
    describeCleaning: forNodes(
      1074,
      replicas.describeCleaningRequest,
      replicas.describeCleaningResponse,
    ),
    replicaProgress: forNodes(
      1001,
      direct(fetchMessages.replicaProgressRequest),
      direct(fetchMessages.replicaProgressResponse),
    ),
    mirrorProgress: forNodes(1044, mirrors.mirrorProgressRequest, mirrors.mirrorProgressResponse),
    findDuplicates: forNodes(
      1101,
      recordIds.findDuplicatesRequest,
      recordIds.findDuplicatesResponse,
    ),
    queuePermits: forNodes(
      1123,
      queueControl.queuePermitsRequest,
      queueControl.queuePermitsResponse,
    ),
    readEndedJobs: forNodes(1201, jobs.readEndedJobsRequest, jobs.readEndedJobsResponse),
    removeScheduled: forNodes(
      1179,
      scheduling.removeScheduledRequest,
      scheduling.removeScheduledResponse,
    ),
    recallChange: forNodes(1177, jobs.recallChangeRequest, jobs.recallChangeResponse),
    readFailures: forNodes(1178, jobs.readFailuresRequest, jobs.readFailuresResponse),
    readBatches: forNodes(
      1233,
      letters.readBatchesRequest,
      letters.readBatchesResponse,
      "response",
    ),
    findNames: forNodes(1234, letters.findNamesRequest, letters.findNamesResponse),
    appendReplays: forNodes(
      1235,
      letters.appendReplaysRequest,
      letters.appendReplaysResponse,
      "request",
    ),
    readJobs: forNodes(1175, jobs.readJobsRequest, jobs.readJobsResponse),
    queueState: forNodes(1054, queues.queueStateRequest, queues.queueStateResponse),
    uploadPartitions: forNodes(
      1072,
      backups.uploadPartitionsRequest,
      backups.uploadPartitionsResponse,
    ),
    describeLocalStart: forNodes(
      1073,
      backups.describeLocalStartRequest,
      backups.describeLocalStartResponse,
    ),
    findUnfinishedJobs: forNodes(
      1210,
      unique.findUnfinishedJobsRequest,
      unique.findUnfinishedJobsResponse,
    ),
    findDelayedJobs: forNodes(1117, unique.findDelayedJobsRequest, unique.findDelayedJobsResponse),
    storeDelayedJobs: forNodes(
      1118,
      unique.storeDelayedJobsRequest,
      unique.storeDelayedJobsResponse,
      "request",
    ),
    takeCut: forNodes(1090, cuts.takeCutRequest, cuts.takeCutResponse),
    followSchedule: forNodes(
      1094,
      mirrorCuts.followScheduleRequest,
      mirrorCuts.followScheduleResponse,
    ),
    forwardAppend: forNodes(1191, keys.forwardAppendRequest, keys.forwardAppendResponse, "request"),
    checkKeys: forNodes(1184, keys.checkKeysRequest, keys.checkKeysResponse),
    // A mirror sends these, as a client of its source.
    describeMirrorSource: forClients(
      1042,
      mirrors.describeMirrorSourceRequest,
      mirrors.describeMirrorSourceResponse,
    ),
    blockMirrorSource: forClients(
      1043,
      mirrors.blockMirrorSourceRequest,
      mirrors.blockMirrorSourceResponse,
    ),
    takeMirrorCut: forClients(
      1091,
      mirrorCuts.takeMirrorCutRequest,
      mirrorCuts.takeMirrorCutResponse,
    ),
    readMirrorCut: forClients(
      1092,
      mirrorCuts.readMirrorCutRequest,
      mirrorCuts.readMirrorCutResponse,
    ),
    readMirrorSchedule: forClients(
      1093,
      mirrorCuts.readMirrorScheduleRequest,
      mirrorCuts.readMirrorScheduleResponse,
    ),
    raft: forNodes(1002, nodes.raftRequest, nodes.raftResponse, "request"),
    reportStalls: forNodes(1004, nodes.reportStallsRequest, nodes.reportStallsResponse),
    probeBroker: forNodes(1005, fitness.probeBrokerRequest, fitness.probeBrokerResponse),
    leaderEpochs: forNodes(1006, fitness.leaderEpochsRequest, fitness.leaderEpochsResponse),
    coordinateTxn: forNodes(
      1003,
      transactions.coordinateTxnRequest,
      transactions.coordinateTxnResponse,
    ),
  }) as const;

type Apis = typeof clientApis & ReturnType<typeof adminApis> & ReturnType<typeof nodeApis>;

const withAdminApis = (): Omit<Apis, keyof ReturnType<typeof nodeApis>> =>
  Object.assign(clientApis, adminApis());

/** The table with the APIs that only the admin client sends. A bundler keeps them in a program that uses it. */
export const apisWithAdmin = /* @__PURE__ */ withAdminApis();

const withNodeApis = (): Apis => Object.assign(apisWithAdmin, nodeApis());

/** All APIs. A bundler keeps those for nodes only in a program that uses this table, as every broker does. */
export const apis: Apis = /* @__PURE__ */ withNodeApis();

/** The same object for code that runs in pages too, so that their bundles lack the APIs that they do not send. */
export const bundledApis = clientApis as Apis;

export type ApiName = keyof typeof apis;
export type RequestOf<Name extends ApiName> = Infer<(typeof apis)[Name]["request"]>;
export type ResponseOf<Name extends ApiName> = Infer<(typeof apis)[Name]["response"]>;

const namesByKey = new Map<number, ApiName>(
  Object.entries(bundledApis).map(([name, definition]) => [definition.key, name as ApiName]),
);

export function apiName(key: number): ApiName | undefined {
  return namesByKey.get(key);
}

/** Versions of one API, as `hello` lists them. */
export interface ApiVersions {
  readonly apiKey: number;
  readonly minVersion: number;
  readonly maxVersion: number;
}

/**
 * For every API that both sides know: the version to write, which is the highest of both. By API key. APIs without a
 * common version are left out.
 */
export function commonVersions(offered: readonly ApiVersions[]): ReadonlyMap<number, number> {
  const versions = new Map<number, number>();
  for (const { apiKey, minVersion, maxVersion } of offered) {
    const name = apiName(apiKey);
    if (name !== undefined) {
      const version = Math.min(bundledApis[name].maxVersion, maxVersion);
      if (version >= Math.max(bundledApis[name].minVersion, minVersion)) {
        versions.set(apiKey, version);
      }
    }
  }
  return versions;
}
