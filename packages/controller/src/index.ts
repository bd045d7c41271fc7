/**
 * Cluster metadata as a replicated state machine: records, the image they make, the commands that
 * decide them, and the controller that commits them.
 * @packageDocumentation
 */

export type {
  ClusterMetadata,
  ControllerLink,
  ControllerRuntime,
  ForwardedAnswer,
  MetadataBatches,
  NewestLog,
  OtherNodes,
  QuorumMessage,
  QuorumStatus,
} from "./cluster-metadata.js";
export type { AlterAclsRequest } from "./commands/access/alter-acls.js";
export type { AlterClientQuotasRequest } from "./commands/access/alter-client-quotas.js";
export type { AlteredUser, AlterUsersRequest, UserChange } from "./commands/access/alter-users.js";
export type {
  AllocateProducerIdsRequest,
  ProducerIdBlock,
} from "./commands/allocate-producer-ids.js";
export type {
  BrokerHeartbeatResponse,
  BrokerIncarnation,
  ControlledShutdownResponse,
} from "./commands/brokers/broker-session.js";
export type { PartitionsOfTopic } from "./commands/brokers/disk-state.js";
export type {
  RegisterBrokerRequest,
  RegisterBrokerResponse,
} from "./commands/brokers/register-broker.js";
export type {
  CommandContext,
  CommandOutcome,
  ItemResult,
  TopicPolicy,
} from "./commands/command.js";
export {
  type CommandName,
  type CommandRequest,
  type CommandResponse,
  isCommandName,
} from "./commands/index.js";
export type {
  AlteredPartition,
  AlterPartitionRequest,
  ConfirmLogsRequest,
  IsrProposal,
} from "./commands/replicas/alter-partition.js";
export type { ElectedPartition, ElectLeadersRequest } from "./commands/replicas/elect-leaders.js";
export type {
  AlterConfigsRequest,
  AlteredResource,
  ConfigOperation,
} from "./commands/settings/alter-configs.js";
export type {
  CreatePartitionsRequest,
  ExtendedTopic,
} from "./commands/topics/create-partitions.js";
export type {
  ChosenReplicas,
  CreatedTopic,
  CreateTopicsRequest,
  NewTopic,
} from "./commands/topics/create-topics.js";
export type { DeletedTopic, DeleteTopicsRequest } from "./commands/topics/delete-topics.js";
export { Controller, type ControllerOptions } from "./controller.js";
export {
  type BrokerImage,
  type MetadataImage,
  minInsyncReplicas,
  type PartitionImage,
  type TopicImage,
  topicConfig,
} from "./image/metadata-image.js";
export {
  type ConfigResourceType,
  decodeMetadataRecord,
  encodeMetadataRecord,
  type MetadataRecord,
  type MetadataRecordKind,
} from "./image/metadata-record.js";
export {
  CONSUMER_OFFSETS_TOPIC,
  METADATA_TOPIC,
  METADATA_TOPIC_ID,
} from "./image/metadata-topic.js";
export { NEWEST_KNOWN as METADATA_VERSION_MAX } from "./image/metadata-version.js";
export type { MetadataListener, PartitionChanges } from "./image/metadata-view.js";
export { readAll } from "./log/read-log.js";
export { type ClusterProblem, clusterProblems } from "./partitions/cluster-health.js";
export { takesRecords } from "./partitions/fitness.js";
export { goalOf } from "./partitions/partition-state.js";
export { type RecoveredQuorum, type RecoverQuorumOptions, recoverQuorum } from "./recover.js";
export {
  ANONYMOUS,
  allAcls,
  areAclsEnforced,
  EVERYONE,
  isForEverything,
  operationsOn,
  parseAcls,
  storedAcls,
} from "./security/acls.js";
export {
  EACH,
  parseQuotas,
  type Quota,
  type QuotaEntity,
  type StoredQuotas,
  storedQuotas,
} from "./security/quotas.js";
export { endsToken, findToken, type Token, tokens } from "./security/tokens.js";
export {
  changesUser,
  type PasswordVerifier,
  parseVerifier,
  securitySecret,
  storedVerifier,
  userNames,
} from "./security/users.js";
