// The broker's features. Without a feature's line the broker still runs, and refuses that feature's
// requests.

import type { ApiName as KafkaApiName } from "@millrace/kafka-protocol";
import type { ApiName } from "@millrace/protocol";
import type { CoreApiName } from "../handlers/native-operations.js";
import type { CoreKafkaApiName } from "../kafka/kafka-operations.js";
import { balancing } from "./balancing/feature.js";
import type { Feature } from "./feature.js";
import { holds } from "./holds/feature.js";
import { httpApi } from "./http-api/feature.js";
import { keys } from "./keys/feature.js";
import { mirrors } from "./mirrors/feature.js";
import { objectStorage } from "./object-storage/feature.js";
import { queues } from "./queues/feature.js";
import { registry } from "./registry/feature.js";
import { scheduling } from "./scheduling/feature.js";
import type { states } from "./states.js";
import { work } from "./work/feature.js";

/** Features start in this order and close in the reverse, so each may use those above it. */
const byName = {
  registry,
  scheduling,
  queues,
  holds,
  work,
  keys,
  httpApi,
  mirrors,
  objectStorage,
  balancing,
};

export const features: readonly Feature[] = Object.values(byName);

type Known = ReturnType<(typeof byName)[keyof typeof byName]>;
type NamesIn<Table> = Table extends unknown ? keyof Table : never;
type None<Names extends never> = Names;

/** This type fails to compile, and names the API, if neither the core nor a feature serves one. */
export type ApisWithoutOperation = None<
  | Exclude<ApiName, CoreApiName | NamesIn<Known["operations"]>>
  | Exclude<KafkaApiName, CoreKafkaApiName | NamesIn<Known["kafkaOperations"]>>
>;

/** This type fails to compile, and names the feature, if `states.ts` says nothing about its state. */
export type FeaturesWithoutState = None<Exclude<keyof typeof byName, keyof typeof states>>;
