/**
 * The admin client: topics, configurations, offsets, the cluster.
 * @packageDocumentation
 */

export type { QueueActivity } from "@millrace/protocol";
export { Admin } from "./admin.js";
export type { AdminConstructorOptions, AdminOptions } from "./admin-options.js";
// Calls
export type { CallOptions } from "./calls/call.js";
export type { ItemResult } from "./calls/item-outcomes.js";
export { mapBounded } from "./calls/map-bounded.js";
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
export { chosenKey, keyOption } from "./features/jobs/chosen-key.js";
export { countDone } from "./features/jobs/done-count.js";
export {
  countJobs,
  countStates,
  endOf,
  findJob,
  jobBefore,
  resultOf,
} from "./features/jobs/job-answers.js";
export {
  type JobList,
  type ListedJob,
  type ListPosition,
  listedStates,
  listJobs,
} from "./features/jobs/job-lists.js";
export type {
  JobOutcome,
  JobQuery,
  JobWait,
  WaitEnd,
  WaitListener,
} from "./features/jobs/job-query.js";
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
export { runOfJob } from "./features/queue-jobs.js";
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
  PauseOptions,
  QueueJob,
  QueueSettings,
  QueueSettingsChange,
  RateLimit,
  RetryAllOptions,
  RunningLimits,
  StoredResult,
  UnknownJob,
} from "./features/queue-types.js";
export type { QueueAdmin } from "./features/queues.js";
export { keyRateLimit, lockLength } from "./features/queues.js";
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
export { findScheduled, sumDelayed } from "./features/scheduled.js";
export type { DeliveryTime, ScheduledName } from "./features/scheduled-changes.js";
export { changeRecordOrJob } from "./features/scheduled-changes.js";
export type {
  NewSchedule,
  ScheduleAdmin,
  ScheduleListing,
  ScheduleListingPage,
  SchedulePageOptions,
} from "./features/schedules.js";
export { listAbbreviatedSchedules, listQueueSchedules, RUN_RULES } from "./features/schedules.js";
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
export { deleteDefinedQueue, type QueuePartition } from "./groups/queues.js";
export {
  type ClusterFigures,
  clusterFigures,
  nodeProblems,
  recentValue,
  type TrafficProblem,
  topicState,
  trafficProblems,
  userGroups,
} from "./internal/cluster-figures.js";
export { type ConnectedClient, connectedClients } from "./internal/connected-clients.js";
export type { DeadLetterCount } from "./internal/dead-letter-counts.js";
export { isFailing, mirrorLagText } from "./internal/failing-mirrors.js";
export {
  deletedText,
  type GroupHealth,
  lagText,
  missingTopicsText,
} from "./internal/group-health.js";
export { hasLogin } from "./internal/has-login.js";
export { holdText } from "./internal/held-logs.js";
export {
  type Delays,
  deadlineOf,
  delaysOf,
  delayTexts,
  jobWaitText,
  shownStateOf,
  shownStepState,
} from "./internal/job-waits.js";
export { type PartitionLag, type PartitionVerdict, verdictsOn } from "./internal/partition-lag.js";
export { partitionWarning } from "./internal/partition-warning.js";
export { readableConfigs } from "./internal/readable-config.js";
export type { RemovalPlan } from "./internal/removal-losses.js";
export { planRemoval, type Removal } from "./internal/removal-plan.js";
export { lateRecordsText, reasonForWaiting, waitText } from "./internal/wait-texts.js";
export type { WorkProblem } from "./internal/work-problems.js";
export { type ShownProblem, summaryOf } from "./internal/work-summary.js";
export { type DescribedWork, type WorkReading, WorkWatch } from "./internal/work-watch.js";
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
export { alterTopicRole, declareTopicRole } from "./topics/topic-roles.js";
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
