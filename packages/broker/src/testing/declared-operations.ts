// The operations of the core and of all features, for tests that read their declarations.

import type { ApiName } from "@millrace/kafka-protocol";
import * as balancing from "../features/balancing/operations.js";
import * as holds from "../features/holds/operations.js";
import * as keys from "../features/keys/operations.js";
import * as mirrors from "../features/mirrors/operations.js";
import * as objectStorage from "../features/object-storage/operations.js";
import * as queues from "../features/queues/operations.js";
import * as shareGroups from "../features/queues/requests/kafka/operations.js";
import * as registry from "../features/registry/operations.js";
import * as scheduling from "../features/scheduling/operations.js";
import * as work from "../features/work/operations.js";
import {
  type NativeOperations,
  nativeOperations as withCore,
} from "../handlers/native-operations.js";
import { apiVersions } from "../kafka/cluster/api-versions.js";
import { coreKafkaOperations } from "../kafka/kafka-operations.js";
import type { KafkaOperation } from "../kafka/translation/handler.js";

/** The handlers of features cannot run from here, because they lack their services. */
export const nativeOperations: NativeOperations = withCore(
  Object.assign(
    {},
    ...[balancing, holds, keys, mirrors, objectStorage, queues, registry, scheduling, work],
  ),
);

export const kafkaOperations: { readonly [N in ApiName]: KafkaOperation<N, never> } = Object.assign(
  { apiVersions: apiVersions(() => []) },
  ...[coreKafkaOperations, shareGroups],
);
