// The operations of the native protocol. Each module of the core exports its operations under their
// API names, and the features add theirs.

import { type ApiName, apis } from "@millrace/protocol";
import type { BrokerServices } from "../broker-services.js";
import { missingFeature } from "../util/missing-feature.js";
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
import * as probes from "./cluster/probes.js";
import * as quorum from "./cluster/quorum.js";
import * as replicas from "./cluster/replicas.js";
import * as stalls from "./cluster/stalls.js";
import * as groupOffsets from "./groups/group-offsets.js";
import * as groups from "./groups/groups.js";
import * as checkPositions from "./records/check-positions.js";
import * as deleteRecords from "./records/delete-records.js";
import * as fetch from "./records/fetch.js";
import * as findRecord from "./records/find-record.js";
import * as forwardProduce from "./records/forward-produce.js";
import * as listOffsets from "./records/list-offsets.js";
import * as produce from "./records/produce.js";
import * as reportExpired from "./records/report-expired.js";
import * as acls from "./security/acls.js";
import * as authenticate from "./security/authenticate.js";
import * as links from "./security/links.js";
import * as quotas from "./security/quotas.js";
import * as tokens from "./security/tokens.js";
import * as users from "./security/users.js";
import * as initProducerId from "./transactions/init-producer-id.js";
import * as transactions from "./transactions/transactions.js";

export type NativeOperations = { readonly [N in ApiName]: ConnectionOperation<N, BrokerServices> };

const modules = [
  acls,
  alterConfigs,
  authenticate,
  checkPositions,
  createPartitions,
  createTopics,
  cuts,
  deleteRecords,
  deleteTopics,
  describeCluster,
  describeConfigs,
  describeStats,
  describeTopics,
  fetch,
  followers,
  forwardProduce,
  groupOffsets,
  groups,
  hello,
  initProducerId,
  links,
  listOffsets,
  findRecord,
  reportExpired,
  metadata,
  nodes,
  produce,
  quorum,
  quotas,
  replicas,
  probes,
  stalls,
  tokens,
  transactions,
  users,
] as const satisfies readonly Partial<NativeOperations>[];

type Module = (typeof modules)[number];
type NamesIn<Exports> = Exports extends unknown ? keyof Exports : never;
export type CoreApiName = ApiName & NamesIn<Module>;

/** The core's operations by API name. */
export const coreOperations: {
  readonly [N in CoreApiName]: Extract<Module, Record<N, unknown>>[N];
} = Object.assign({}, ...modules);

const unserved = (name: ApiName): ConnectionOperation<ApiName, unknown> => ({
  authorize: apis[name].caller === "node" ? { callers: "nodes" } : {},
  audit: "none",
  quota: "time",
  handle() {
    throw missingFeature(name);
  },
});

/** Returns an operation for every API. An API whose feature is missing gets one that says so. */
export function nativeOperations(ofFeatures: Partial<NativeOperations>): NativeOperations {
  const served: Partial<NativeOperations> = { ...coreOperations, ...ofFeatures };
  return Object.fromEntries(
    (Object.keys(apis) as ApiName[]).map((name) => [name, served[name] ?? unserved(name)]),
  ) as NativeOperations;
}
