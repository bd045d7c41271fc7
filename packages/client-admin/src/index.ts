/**
 * The admin client: topics, configurations, offsets, the cluster.
 * @packageDocumentation
 */

export { Admin } from "./admin.js";
export type { AdminConstructorOptions, AdminOptions } from "./admin-options.js";
// Calls
export type { CallOptions } from "./calls/call.js";
export type { ItemResult } from "./calls/item-outcomes.js";
// The balancer
export type {
  BalanceDescription,
  BrokerLoad,
  PartitionMove,
  PlannedMove,
  RebalanceOptions,
  RunningMove,
  UnpinOptions,
} from "./cluster/balance.js";
// Cluster
export type { BrokerDescription, ClusterDescription, ClusterProblem } from "./cluster/cluster.js";
// The metadata quorum
export type { ClusterUpgrade, Quorum, QuorumDescription, Voter } from "./cluster/quorum.js";
// Statistics
export type {
  ClientStats,
  GroupStats,
  NodeStats,
  NodeStatsOptions,
  TopicStats,
} from "./cluster/stats.js";
export type { StopSafety } from "./cluster/stop-safety.js";
// Transactions
export {
  type ListTransactionsOptions,
  TransactionAdmin,
  type TransactionListing,
  type TransactionName,
} from "./cluster/transactions.js";
export type { ClusterPort } from "./cluster-port.js";
export { type ClusterTraffic, ClusterWatch, type TopicTraffic } from "./cluster-watch.js";
// Backups
export { BackupAdmin, type BackupStatus, type CreateBackupOptions } from "./features/backups.js";
// Mirrors
export type {
  AlterMirrorOptions,
  ChangeMirrorOptions,
  CreateMirrorOptions,
  MirrorDescription,
  MirrorPromotion,
  MirrorWaitOptions,
  ReverseMirrorOptions,
} from "./features/mirror-types.js";
export { MirrorAdmin } from "./features/mirrors.js";
export type {
  ChosenDelayedJob,
  ChosenJob,
  ClearQueueOptions,
  DelayedJob,
  JobIdentifier,
  JobName,
  JobPosition,
  JobStatus,
  LimitedKey,
  ListJobsOptions,
  QueueJob,
  QueueSettings,
  RateLimit,
  RetryAllOptions,
  RunningLimits,
  StoredResult,
  UnknownJob,
} from "./features/queue-types.js";
export type { QueueAdmin } from "./features/queues.js";
export type {
  RestoredTopic,
  RestoreProgress,
  RestoreTopicOptions,
} from "./features/restore-topic.js";
export type {
  ListScheduledOptions,
  ScheduledAdmin,
  ScheduledRecord,
  ScheduledRecords,
} from "./features/scheduled.js";
export type { DeliveryTime, ScheduledName } from "./features/scheduled-changes.js";
export type {
  NewSchedule,
  ScheduleAdmin,
  ScheduleListing,
  ScheduleListingPage,
  SchedulePageOptions,
} from "./features/schedules.js";
// Consumer groups
export type {
  GroupLag,
  GroupLagOptions,
  GroupMove,
  GroupMoveOptions,
  GroupTarget,
} from "./groups/group-progress.js";
export type {
  DeleteGroupOptions,
  GroupDescription,
  GroupListing,
  GroupMember,
  GroupMemberName,
  GroupOffset,
  GroupOffsetChange,
} from "./groups/groups.js";
export type { QueuePartition } from "./groups/queues.js";
// ACLs
export {
  type AccessQuestion,
  type AccessVerdict,
  AclAdmin,
  type AclListing,
} from "./security/acls.js";
// Quotas
export {
  QuotaAdmin,
  type QuotaDescription,
  type QuotaLimits,
  type QuotaTarget,
} from "./security/quotas.js";
// Users and their tokens
export {
  type CreatedLink,
  type CreatedToken,
  type LinkOptions,
  TokenAdmin,
  type TokenListing,
  type TokenOptions,
} from "./security/tokens.js";
export { UserAdmin, type UserListing } from "./security/users.js";
// Configurations
export type {
  ConfigChange,
  ConfigDescription,
  ConfigEntry,
  ConfigResource,
  ResourceChange,
} from "./topics/configs.js";
// Offsets
export type { FoundRecord } from "./topics/find-record.js";
export type {
  DeletedRecords,
  OffsetSpec,
  PartitionOffset,
  RecordDeletion,
} from "./topics/partition-offsets.js";
// Replicas
export type {
  ElectedLeader,
  ElectLeadersOptions,
  PartitionName,
  PartitionReassignment,
} from "./topics/replicas.js";
export type { TopicPartitions } from "./topics/topic-names.js";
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
} from "./topics/topics.js";
