// The operations of Kafka's protocol. ApiVersions advertises exactly these.

import type { ApiName } from "@millrace/kafka-protocol";
import { shareAcknowledge, shareFetch } from "../features/queues/kafka/share-fetch.js";
import { shareGroupDescribe, shareGroupHeartbeat } from "../features/queues/kafka/share-groups.js";
import {
  alterShareGroupOffsets,
  deleteShareGroupOffsets,
  describeShareGroupOffsets,
} from "../features/queues/kafka/share-offsets.js";
import { alterConfigs, incrementalAlterConfigs } from "./admin/alter-configs.js";
import { describeConfigs } from "./admin/describe-configs.js";
import { createPartitions, createTopics, deleteTopics } from "./admin/topic-admin.js";
import { apiVersions } from "./cluster/api-versions.js";
import { describeCluster } from "./cluster/cluster.js";
import { alterReplicaLogDirs, describeLogDirs } from "./cluster/log-directories.js";
import { metadata } from "./cluster/metadata.js";
import { describeQuorum } from "./cluster/quorum.js";
import {
  alterPartitionReassignments,
  electLeaders,
  listPartitionReassignments,
} from "./cluster/replicas.js";
import { heartbeat, joinGroup, leaveGroup, syncGroup } from "./groups/classic-groups.js";
import { consumerGroupHeartbeat } from "./groups/consumer-groups.js";
import { findCoordinator } from "./groups/coordinators.js";
import {
  consumerGroupDescribe,
  deleteGroups,
  describeGroups,
  listGroups,
  offsetDelete,
} from "./groups/group-admin.js";
import { offsetCommit, offsetFetch } from "./groups/offsets.js";
import { fetch } from "./records/fetch.js";
import { deleteRecords, listOffsets, offsetForLeaderEpoch } from "./records/offsets-in-logs.js";
import { produce } from "./records/produce.js";
import { createAcls, deleteAcls, describeAcls } from "./security/acls.js";
import { alterClientQuotas, describeClientQuotas } from "./security/quotas.js";
import { saslAuthenticate, saslHandshake } from "./security/sasl.js";
import { alterUserScramCredentials, describeUserScramCredentials } from "./security/users.js";
import {
  describeProducers,
  describeTransactions,
  listTransactions,
} from "./transactions/open-transactions.js";
import { initProducerId } from "./transactions/producer-ids.js";
import {
  addOffsetsToTxn,
  addPartitionsToTxn,
  endTxn,
  txnOffsetCommit,
} from "./transactions/transactions.js";
import type { KafkaOperation } from "./translation/handler.js";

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
