// The operations of Kafka's protocol: the core's, and those that the features add. ApiVersions
// advertises exactly these.

import { type ApiName, apis } from "@millrace/kafka-protocol";
import type { BrokerServices } from "../broker-services.js";
import { demandFeature } from "../util/missing-feature.js";
import { alterConfigs, incrementalAlterConfigs } from "./admin/alter-configs.js";
import { describeConfigs } from "./admin/describe-configs.js";
import { listConfigResources } from "./admin/list-config-resources.js";
import { createPartitions, createTopics, deleteTopics } from "./admin/topic-admin.js";
import { withEntryChecks } from "./allowed-entries.js";
import { apiVersions } from "./cluster/api-versions.js";
import { describeCluster } from "./cluster/cluster.js";
import { describeTopicPartitions } from "./cluster/describe-topic-partitions.js";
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

export type KafkaOperations = { readonly [N in ApiName]: KafkaOperation<N, BrokerServices> };

export const coreKafkaOperations = {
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
  describeTopicPartitions,
  listConfigResources,
  describeProducers,
  describeTransactions,
  listTransactions,
  consumerGroupHeartbeat,
  consumerGroupDescribe,
  describeClientQuotas,
  alterClientQuotas,
  describeUserScramCredentials,
  alterUserScramCredentials,
} satisfies Partial<KafkaOperations>;

export type CoreKafkaApiName = keyof typeof coreKafkaOperations | "apiVersions";

/** The APIs that one broker serves. */
export class KafkaApis {
  readonly #operations: Partial<KafkaOperations>;
  readonly #namesByKey: ReadonlyMap<number, ApiName>;

  constructor(ofFeatures: Partial<KafkaOperations>) {
    const served: Partial<KafkaOperations> = {
      ...coreKafkaOperations,
      ...ofFeatures,
      apiVersions: apiVersions(() => names),
    };
    const names = (Object.keys(served) as ApiName[]).sort((a, b) => apis[a].key - apis[b].key);
    this.#namesByKey = new Map(names.map((name) => [apis[name].key, name]));
    this.#operations = Object.fromEntries(
      names.map(<N extends ApiName>(name: N) => [
        name,
        withEntryChecks<N>(served[name] as KafkaOperations[N]),
      ]),
    );
  }

  /** Returns the API of this key, in whatever versions it is served. */
  nameOf(apiKey: number): ApiName | undefined {
    return this.#namesByKey.get(apiKey);
  }

  /** Returns the operation of an API that `nameOf` has returned. */
  operation<N extends ApiName>(name: N): KafkaOperations[N] {
    return demandFeature<KafkaOperations[N]>(this.#operations[name], name);
  }

  /** Whether the API is served before a required login. */
  needsNoLogin(name: ApiName): boolean {
    return this.#operations[name]?.authorize.callers === "anyone";
  }
}
