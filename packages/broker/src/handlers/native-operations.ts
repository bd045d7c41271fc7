// The operations of the native protocol. Each module exports its operations under their API names.
// An API of the protocol without an operation does not compile.

import { type ApiName, apis } from "@millrace/protocol";
import * as mirrors from "../features/mirrors/operations.js";
import * as backups from "../features/object-storage/operations.js";
import * as queues from "../features/queues/operations.js";
import * as schemaRegistry from "../features/registry/operations.js";
import * as scheduling from "../features/scheduling/operations.js";
import * as alterConfigs from "./admin/alter-configs.js";
import * as createPartitions from "./admin/create-partitions.js";
import * as createTopics from "./admin/create-topics.js";
import * as deleteTopics from "./admin/delete-topics.js";
import * as describeConfigs from "./admin/describe-configs.js";
import * as describeStats from "./admin/describe-stats.js";
import * as describeTopics from "./admin/describe-topics.js";
import type { ConnectionOperation } from "./base/handler.js";
import * as cuts from "./cluster/cuts.js";
import * as describeCluster from "./cluster/describe-cluster.js";
import * as followers from "./cluster/followers.js";
import * as hello from "./cluster/hello.js";
import * as metadata from "./cluster/metadata.js";
import * as nodes from "./cluster/nodes.js";
import * as quorum from "./cluster/quorum.js";
import * as replicas from "./cluster/replicas.js";
import * as stalls from "./cluster/stalls.js";
import * as groups from "./groups/groups.js";
import * as checkPositions from "./records/check-positions.js";
import * as deleteRecords from "./records/delete-records.js";
import * as fetch from "./records/fetch.js";
import * as forwardProduce from "./records/forward-produce.js";
import * as listOffsets from "./records/list-offsets.js";
import * as produce from "./records/produce.js";
import * as acls from "./security/acls.js";
import * as authenticate from "./security/authenticate.js";
import * as quotas from "./security/quotas.js";
import * as tokens from "./security/tokens.js";
import * as users from "./security/users.js";
import * as initProducerId from "./transactions/init-producer-id.js";
import * as transactions from "./transactions/transactions.js";

type Operations = { readonly [N in ApiName]: ConnectionOperation<N> };

const exported: Operations = {
  ...acls,
  ...alterConfigs,
  ...authenticate,
  ...checkPositions,
  ...createPartitions,
  ...createTopics,
  ...cuts,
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
