// The operations of Kafka's protocol. ApiVersions advertises exactly these.

import type { ApiName } from "@millrace/kafka-protocol";
import { createAcls, deleteAcls, describeAcls } from "./acls.js";
import { alterConfigs, incrementalAlterConfigs } from "./alter-configs.js";
import { apiVersions } from "./api-versions.js";
import { heartbeat, joinGroup, leaveGroup, syncGroup } from "./classic-groups.js";
import { describeCluster } from "./cluster.js";
import { consumerGroupHeartbeat } from "./consumer-groups.js";
import { findCoordinator } from "./coordinators.js";
import { describeConfigs } from "./describe-configs.js";
import { fetch } from "./fetch.js";
import {
  consumerGroupDescribe,
  deleteGroups,
  describeGroups,
  listGroups,
  offsetDelete,
} from "./group-admin.js";
import type { KafkaOperation } from "./handler.js";
import { alterReplicaLogDirs, describeLogDirs } from "./log-directories.js";
import { metadata } from "./metadata.js";
import { offsetCommit, offsetFetch } from "./offsets.js";
import { deleteRecords, listOffsets, offsetForLeaderEpoch } from "./offsets-in-logs.js";
import { describeProducers, describeTransactions, listTransactions } from "./open-transactions.js";
import { produce } from "./produce.js";
import { initProducerId } from "./producer-ids.js";
import { describeQuorum } from "./quorum.js";
import { alterClientQuotas, describeClientQuotas } from "./quotas.js";
import {
  alterPartitionReassignments,
  electLeaders,
  listPartitionReassignments,
} from "./replicas.js";
import { saslAuthenticate, saslHandshake } from "./sasl.js";
import { shareAcknowledge, shareFetch } from "./share-fetch.js";
import { shareGroupDescribe, shareGroupHeartbeat } from "./share-groups.js";
import {
  alterShareGroupOffsets,
  deleteShareGroupOffsets,
  describeShareGroupOffsets,
} from "./share-offsets.js";
import { createPartitions, createTopics, deleteTopics } from "./topic-admin.js";
import { addOffsetsToTxn, addPartitionsToTxn, endTxn, txnOffsetCommit } from "./transactions.js";
import { alterUserScramCredentials, describeUserScramCredentials } from "./users.js";

export const kafkaOperations: { readonly [N in ApiName]: KafkaOperation<N> } = {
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
  apiVersions: apiVersions(() => Object.keys(kafkaOperations)),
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
  describeClientQuotas,
  alterClientQuotas,
  describeUserScramCredentials,
  alterUserScramCredentials,
};
