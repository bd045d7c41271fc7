// Made by scripts/generate-messages.mjs from the message definitions of Apache Kafka 4.4.0. Do not
// edit.

import { addOffsetsToTxn } from "./messages/add-offsets-to-txn.js";
import { addPartitionsToTxn } from "./messages/add-partitions-to-txn.js";
import { alterClientQuotas } from "./messages/alter-client-quotas.js";
import { alterConfigs } from "./messages/alter-configs.js";
import { alterPartitionReassignments } from "./messages/alter-partition-reassignments.js";
import { alterReplicaLogDirs } from "./messages/alter-replica-log-dirs.js";
import { alterShareGroupOffsets } from "./messages/alter-share-group-offsets.js";
import { alterUserScramCredentials } from "./messages/alter-user-scram-credentials.js";
import { apiVersions } from "./messages/api-versions.js";
import { consumerGroupDescribe } from "./messages/consumer-group-describe.js";
import { consumerGroupHeartbeat } from "./messages/consumer-group-heartbeat.js";
import { createAcls } from "./messages/create-acls.js";
import { createPartitions } from "./messages/create-partitions.js";
import { createTopics } from "./messages/create-topics.js";
import { deleteAcls } from "./messages/delete-acls.js";
import { deleteGroups } from "./messages/delete-groups.js";
import { deleteRecords } from "./messages/delete-records.js";
import { deleteShareGroupOffsets } from "./messages/delete-share-group-offsets.js";
import { deleteTopics } from "./messages/delete-topics.js";
import { describeAcls } from "./messages/describe-acls.js";
import { describeClientQuotas } from "./messages/describe-client-quotas.js";
import { describeCluster } from "./messages/describe-cluster.js";
import { describeConfigs } from "./messages/describe-configs.js";
import { describeGroups } from "./messages/describe-groups.js";
import { describeLogDirs } from "./messages/describe-log-dirs.js";
import { describeProducers } from "./messages/describe-producers.js";
import { describeQuorum } from "./messages/describe-quorum.js";
import { describeShareGroupOffsets } from "./messages/describe-share-group-offsets.js";
import { describeTransactions } from "./messages/describe-transactions.js";
import { describeUserScramCredentials } from "./messages/describe-user-scram-credentials.js";
import { electLeaders } from "./messages/elect-leaders.js";
import { endTxn } from "./messages/end-txn.js";
import { fetch } from "./messages/fetch.js";
import { findCoordinator } from "./messages/find-coordinator.js";
import { heartbeat } from "./messages/heartbeat.js";
import { incrementalAlterConfigs } from "./messages/incremental-alter-configs.js";
import { initProducerId } from "./messages/init-producer-id.js";
import { joinGroup } from "./messages/join-group.js";
import { leaveGroup } from "./messages/leave-group.js";
import { listGroups } from "./messages/list-groups.js";
import { listOffsets } from "./messages/list-offsets.js";
import { listPartitionReassignments } from "./messages/list-partition-reassignments.js";
import { listTransactions } from "./messages/list-transactions.js";
import { metadata } from "./messages/metadata.js";
import { offsetCommit } from "./messages/offset-commit.js";
import { offsetDelete } from "./messages/offset-delete.js";
import { offsetFetch } from "./messages/offset-fetch.js";
import { offsetForLeaderEpoch } from "./messages/offset-for-leader-epoch.js";
import { produce } from "./messages/produce.js";
import { saslAuthenticate } from "./messages/sasl-authenticate.js";
import { saslHandshake } from "./messages/sasl-handshake.js";
import { shareAcknowledge } from "./messages/share-acknowledge.js";
import { shareFetch } from "./messages/share-fetch.js";
import { shareGroupDescribe } from "./messages/share-group-describe.js";
import { shareGroupHeartbeat } from "./messages/share-group-heartbeat.js";
import { syncGroup } from "./messages/sync-group.js";
import { txnOffsetCommit } from "./messages/txn-offset-commit.js";

/** Every API that this package knows, in the order of their keys. */
export const apis = {
  produce,
  fetch,
  listOffsets,
  metadata,
  offsetCommit,
  offsetFetch,
  findCoordinator,
  joinGroup,
  heartbeat,
  leaveGroup,
  syncGroup,
  describeGroups,
  listGroups,
  saslHandshake,
  apiVersions,
  createTopics,
  deleteTopics,
  deleteRecords,
  initProducerId,
  offsetForLeaderEpoch,
  addPartitionsToTxn,
  addOffsetsToTxn,
  endTxn,
  txnOffsetCommit,
  describeAcls,
  createAcls,
  deleteAcls,
  describeConfigs,
  alterConfigs,
  alterReplicaLogDirs,
  describeLogDirs,
  saslAuthenticate,
  createPartitions,
  deleteGroups,
  electLeaders,
  incrementalAlterConfigs,
  alterPartitionReassignments,
  listPartitionReassignments,
  offsetDelete,
  describeClientQuotas,
  alterClientQuotas,
  describeUserScramCredentials,
  alterUserScramCredentials,
  describeQuorum,
  describeCluster,
  describeProducers,
  describeTransactions,
  listTransactions,
  consumerGroupHeartbeat,
  consumerGroupDescribe,
  shareGroupHeartbeat,
  shareGroupDescribe,
  shareFetch,
  shareAcknowledge,
  describeShareGroupOffsets,
  alterShareGroupOffsets,
  deleteShareGroupOffsets,
} as const;
