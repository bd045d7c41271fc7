// Made by scripts/generate-messages.mjs from the message definitions of Apache Kafka 4.4.0. Do not
// edit.

import { alterConfigs } from "./messages/admin/alter-configs.js";
import { createPartitions } from "./messages/admin/create-partitions.js";
import { createTopics } from "./messages/admin/create-topics.js";
import { deleteTopics } from "./messages/admin/delete-topics.js";
import { describeConfigs } from "./messages/admin/describe-configs.js";
import { incrementalAlterConfigs } from "./messages/admin/incremental-alter-configs.js";
import { listConfigResources } from "./messages/admin/list-config-resources.js";
import { alterPartitionReassignments } from "./messages/cluster/alter-partition-reassignments.js";
import { alterReplicaLogDirs } from "./messages/cluster/alter-replica-log-dirs.js";
import { apiVersions } from "./messages/cluster/api-versions.js";
import { describeCluster } from "./messages/cluster/describe-cluster.js";
import { describeLogDirs } from "./messages/cluster/describe-log-dirs.js";
import { describeQuorum } from "./messages/cluster/describe-quorum.js";
import { describeTopicPartitions } from "./messages/cluster/describe-topic-partitions.js";
import { electLeaders } from "./messages/cluster/elect-leaders.js";
import { listPartitionReassignments } from "./messages/cluster/list-partition-reassignments.js";
import { metadata } from "./messages/cluster/metadata.js";
import { consumerGroupDescribe } from "./messages/groups/consumer-group-describe.js";
import { consumerGroupHeartbeat } from "./messages/groups/consumer-group-heartbeat.js";
import { deleteGroups } from "./messages/groups/delete-groups.js";
import { describeGroups } from "./messages/groups/describe-groups.js";
import { findCoordinator } from "./messages/groups/find-coordinator.js";
import { heartbeat } from "./messages/groups/heartbeat.js";
import { joinGroup } from "./messages/groups/join-group.js";
import { leaveGroup } from "./messages/groups/leave-group.js";
import { listGroups } from "./messages/groups/list-groups.js";
import { offsetCommit } from "./messages/groups/offset-commit.js";
import { offsetDelete } from "./messages/groups/offset-delete.js";
import { offsetFetch } from "./messages/groups/offset-fetch.js";
import { syncGroup } from "./messages/groups/sync-group.js";
import { deleteRecords } from "./messages/records/delete-records.js";
import { fetch } from "./messages/records/fetch.js";
import { listOffsets } from "./messages/records/list-offsets.js";
import { offsetForLeaderEpoch } from "./messages/records/offset-for-leader-epoch.js";
import { produce } from "./messages/records/produce.js";
import { alterClientQuotas } from "./messages/security/alter-client-quotas.js";
import { alterUserScramCredentials } from "./messages/security/alter-user-scram-credentials.js";
import { createAcls } from "./messages/security/create-acls.js";
import { deleteAcls } from "./messages/security/delete-acls.js";
import { describeAcls } from "./messages/security/describe-acls.js";
import { describeClientQuotas } from "./messages/security/describe-client-quotas.js";
import { describeUserScramCredentials } from "./messages/security/describe-user-scram-credentials.js";
import { saslAuthenticate } from "./messages/security/sasl-authenticate.js";
import { saslHandshake } from "./messages/security/sasl-handshake.js";
import { alterShareGroupOffsets } from "./messages/share-groups/alter-share-group-offsets.js";
import { deleteShareGroupOffsets } from "./messages/share-groups/delete-share-group-offsets.js";
import { describeShareGroupOffsets } from "./messages/share-groups/describe-share-group-offsets.js";
import { shareAcknowledge } from "./messages/share-groups/share-acknowledge.js";
import { shareFetch } from "./messages/share-groups/share-fetch.js";
import { shareGroupDescribe } from "./messages/share-groups/share-group-describe.js";
import { shareGroupHeartbeat } from "./messages/share-groups/share-group-heartbeat.js";
import { addOffsetsToTxn } from "./messages/transactions/add-offsets-to-txn.js";
import { addPartitionsToTxn } from "./messages/transactions/add-partitions-to-txn.js";
import { describeProducers } from "./messages/transactions/describe-producers.js";
import { describeTransactions } from "./messages/transactions/describe-transactions.js";
import { endTxn } from "./messages/transactions/end-txn.js";
import { initProducerId } from "./messages/transactions/init-producer-id.js";
import { listTransactions } from "./messages/transactions/list-transactions.js";
import { txnOffsetCommit } from "./messages/transactions/txn-offset-commit.js";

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
  listConfigResources,
  describeTopicPartitions,
  shareGroupHeartbeat,
  shareGroupDescribe,
  shareFetch,
  shareAcknowledge,
  describeShareGroupOffsets,
  alterShareGroupOffsets,
  deleteShareGroupOffsets,
} as const;
