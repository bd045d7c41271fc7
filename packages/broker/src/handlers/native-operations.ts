// The operations of the native protocol. Each module exports its operations under their API names.
// An API of the protocol without an operation does not compile.

import { type ApiName, apis } from "@millrace/protocol";
import * as acls from "./acls.js";
import * as alterConfigs from "./alter-configs.js";
import * as authenticate from "./authenticate.js";
import * as backups from "./backups.js";
import * as createPartitions from "./create-partitions.js";
import * as createTopics from "./create-topics.js";
import * as deleteRecords from "./delete-records.js";
import * as deleteTopics from "./delete-topics.js";
import * as describeCluster from "./describe-cluster.js";
import * as describeConfigs from "./describe-configs.js";
import * as describeStats from "./describe-stats.js";
import * as describeTopics from "./describe-topics.js";
import * as fetch from "./fetch.js";
import * as followers from "./followers.js";
import * as forwardProduce from "./forward-produce.js";
import * as groups from "./groups.js";
import type { ConnectionOperation } from "./handler.js";
import * as hello from "./hello.js";
import * as initProducerId from "./init-producer-id.js";
import * as listOffsets from "./list-offsets.js";
import * as metadata from "./metadata.js";
import * as mirrors from "./mirrors.js";
import * as nodes from "./nodes.js";
import * as produce from "./produce.js";
import * as queues from "./queues.js";
import * as quorum from "./quorum.js";
import * as quotas from "./quotas.js";
import * as replicas from "./replicas.js";
import * as scheduling from "./scheduling.js";
import * as schemaRegistry from "./schema-registry.js";
import * as stalls from "./stalls.js";
import * as tokens from "./tokens.js";
import * as transactions from "./transactions.js";
import * as users from "./users.js";

type Operations = { readonly [N in ApiName]: ConnectionOperation<N> };

const exported: Operations = {
  ...acls,
  ...alterConfigs,
  ...authenticate,
  ...createPartitions,
  ...createTopics,
  ...deleteRecords,
  ...deleteTopics,
  ...describeCluster,
  ...describeConfigs,
  ...describeStats,
  ...describeTopics,
  ...fetch,
  ...followers,
  ...forwardProduce,
  ...groups,
  ...hello,
  ...initProducerId,
  ...listOffsets,
  ...metadata,
  ...mirrors,
  ...backups,
  ...nodes,
  ...produce,
  ...queues,
  ...quorum,
  ...quotas,
  ...replicas,
  ...scheduling,
  ...schemaRegistry,
  ...stalls,
  ...tokens,
  ...transactions,
  ...users,
};

/** The operations by API name, without the other exports of their modules. */
export const nativeOperations = Object.fromEntries(
  (Object.keys(apis) as ApiName[]).map((name) => [name, exported[name]]),
) as Operations;
