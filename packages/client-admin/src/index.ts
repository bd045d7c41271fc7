/**
 * The admin client: topics, configurations, offsets, the cluster.
 * @packageDocumentation
 */

// ACLs
export {
  type AccessQuestion,
  type AccessVerdict,
  AclAdmin,
  type AclListing,
} from "./acls.js";
export { Admin } from "./admin.js";
export type { AdminConstructorOptions, AdminOptions } from "./admin-options.js";
// Backups
export { BackupAdmin, type BackupStatus, type CreateBackupOptions } from "./backups.js";
// Cluster
export type { BrokerDescription, ClusterDescription, ClusterProblem } from "./cluster.js";
export type { ClusterPort } from "./cluster-port.js";
export { type ClusterTraffic, ClusterWatch, type TopicTraffic } from "./cluster-watch.js";
// Configurations
export type {
  ConfigChange,
  ConfigDescription,
  ConfigEntry,
  ConfigResource,
  ResourceChange,
} from "./configs.js";
// Consumer groups
export type {
  GroupLag,
  GroupLagOptions,
  GroupMove,
  GroupMoveOptions,
  GroupTarget,
} from "./group-progress.js";
export type {
  GroupDescription,
  GroupListing,
  GroupMember,
  GroupMemberName,
  GroupOffset,
  GroupOffsetChange,
} from "./groups.js";
// Calls
export type { CallOptions, ItemResult } from "./item-outcomes.js";
// Mirrors
export type {
  AlterMirrorOptions,
  ChangeMirrorOptions,
  CreateMirrorOptions,
  MirrorDescription,
  MirrorPromotion,
  MirrorWaitOptions,
  ReverseMirrorOptions,
} from "./mirror-types.js";
export { MirrorAdmin } from "./mirrors.js";
// Offsets
export type {
  DeletedRecords,
  OffsetSpec,
  PartitionOffset,
  RecordDeletion,
} from "./partition-offsets.js";
export type { QueuePartition } from "./queues.js";
// The metadata quorum
export type { ClusterUpgrade, Quorum, QuorumDescription, Voter } from "./quorum.js";
// Quotas
export {
  QuotaAdmin,
  type QuotaDescription,
  type QuotaLimits,
  type QuotaTarget,
} from "./quotas.js";
// Replicas
export type {
  ElectedLeader,
  ElectLeadersOptions,
  PartitionName,
  PartitionReassignment,
} from "./replicas.js";
export type { RestoredTopic, RestoreProgress, RestoreTopicOptions } from "./restore-topic.js";
export type {
  ListScheduledOptions,
  ScheduledAdmin,
  ScheduledRecord,
  ScheduledRecords,
} from "./scheduled.js";
// Statistics
export type { ClientStats, GroupStats, NodeStats, NodeStatsOptions, TopicStats } from "./stats.js";
// Users and their tokens
export { type CreatedToken, TokenAdmin, type TokenListing, type TokenOptions } from "./tokens.js";
export type { TopicPartitions } from "./topic-names.js";
// Topics
export type {
  ConfigValue,
  CreatedTopic,
  CreateTopicsOptions,
  DeletedTopic,
  NewTopic,
  OpenTransaction,
  PartitionDescription,
  TopicConfigEntry,
  TopicDescription,
  TopicListing,
  TopicSettings,
} from "./topics.js";
// Transactions
export {
  type ListTransactionsOptions,
  TransactionAdmin,
  type TransactionListing,
  type TransactionName,
} from "./transactions.js";
export { UserAdmin, type UserListing } from "./users.js";
