/**
 * The shared part of every Millrace client: connections, metadata, routing and retries.
 * @packageDocumentation
 */

// Building blocks of clients
export {
  AbortSource,
  abortedError,
  linkSignals,
  onAbort,
  throwIfAborted,
  underSignal,
} from "./abort.js";
export { Backoff, type BackoffOptions } from "./backoff.js";
// Logging in
export { BEARER_MECHANISM } from "./bearer-login.js";
export { parseBootstrap, parseBrokerUrl } from "./bootstrap.js";
// Building blocks of nodes: one request, one connection, the pool of connections to nodes
export { BrokerConnection } from "./broker-connection.js";
// The client
export { ClusterClient } from "./cluster-client.js";
export {
  type Auth,
  type ClusterClientOptions,
  clusterClientHabits,
  clusterClientOptions,
} from "./cluster-client-options.js";
export { ClusterIdentity } from "./cluster-identity.js";
export { errorFromItem } from "./connection-errors.js";
export { ConnectionPool, type ConnectionPoolOptions } from "./connection-pool.js";
export type { AuthenticationStep, ConnectionSettings, UnknownPeer } from "./connection-settings.js";
export { CorrelationIds } from "./correlation.js";
export { CreditQueue } from "./credits.js";
// Metadata
export type { MetadataCache } from "./metadata-cache.js";
export { openRequest, type RequestContext } from "./open-request.js";
// Options of every client
export {
  abortSignal,
  integerFrom,
  isBytes,
  listOf,
  numberFrom,
  objectWith,
  oneOf,
  optional,
  type Rule,
  refusal,
  rule,
  textOf,
  trueOrFalse,
  withDefault,
} from "./option-rules.js";
export {
  type ConfigOf,
  copyOptions,
  type Habits,
  type OptionTable,
  objectOf,
  readArgument,
  readOptions,
} from "./options.js";
export { readOptionsAndClient } from "./options-and-client.js";
export type { PendingRequest } from "./pending-request.js";
export type { ProducerRecord } from "./producer-record.js";
export type { Answer, Channel, RequestOptions, Target, WaitOptions } from "./request.js";
export { isWorthRetrying, type RetryOptions } from "./retry.js";
export {
  type Credentials,
  fromBase64,
  isSame,
  passwordProblem,
  SCRAM_MECHANISM,
  type ScramKeys,
  ScramLogin,
  scramKeys,
  textBytes,
  toBase64,
  xor,
} from "./scram.js";
export type { TokenAuth } from "./token-login.js";
export { unknownTopicError } from "./topic-directory.js";
export type {
  BrokerMetadata,
  CurrentLeader,
  PartitionMetadata,
  TopicMetadata,
} from "./topic-metadata.js";
export { kindOf, mismatch, nearestOf } from "./wording.js";
