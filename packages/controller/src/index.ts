/**
 * Cluster metadata as a replicated state machine: records, the image they make, the commands that
 * decide them, and the controller that commits them.
 * @packageDocumentation
 */

export {
  type BackupRounds,
  copiedPartition,
  copyOf,
  emptyTier,
  isTiered,
  objectRefFields,
  type PartitionCopy,
  partitionCopy,
  roundsOf,
  type Tier,
  type TieredCopy,
} from "./backups/backup-entries.js";
export {
  isRestoring,
  type RestorePart,
  restorePartOf,
  restorePartsOf,
  restoresOf,
  runningRestores,
  type TopicRestore,
} from "./backups/restore-entries.js";
export { balanceHints } from "./balancer/balance-hints.js";
export { BALANCER_ROUND_MS, Balancer } from "./balancer/balancer.js";
export { ConfigurationKeeper } from "./balancer/configuration-keeper.js";
export type {
  ClusterMetadata,
  ControllerLink,
  ForwardedAnswer,
  MetadataBatches,
  NewestLog,
  OtherNodes,
  QuorumMessage,
  QuorumStatus,
} from "./cluster-metadata.js";
export type { UserChange } from "./commands/access/alter-users.js";
export type { ProducerIdBlock } from "./commands/allocate-producer-ids.js";
export type { LogEndsOfTopic, PartitionsOfTopic } from "./commands/brokers/disk-state.js";
export type { RegisterBrokerRequest } from "./commands/brokers/register-broker.js";
export type { CommandContext } from "./commands/command.js";
export type { AlterMirrorRequest } from "./commands/features/alter-mirror.js";
export {
  changedQueue,
  definedTopicOf,
  type QueueChange,
  queueObjects,
} from "./commands/features/queue-objects.js";
export { otherTopicsOf, rolesOfQueue, topicOfQueue } from "./commands/features/queue-roles.js";
export {
  type CommandName,
  type CommandRequest,
  type CommandResponse,
  commands,
  isCommandName,
} from "./commands/index.js";
export { readBarrier } from "./commands/read-barrier.js";
export type { IsrProposal } from "./commands/replicas/alter-partition.js";
export type { StartMovesRequest } from "./commands/replicas/balancing.js";
export type { AlteredResource } from "./commands/settings/alter-configs.js";
export type {
  CreatePartitionsRequest,
  ExtendedTopic,
} from "./commands/topics/create-partitions.js";
export type { ChosenReplicas, CreatedTopic, NewTopic } from "./commands/topics/create-topics.js";
export { hasDefinedRetention, hasOperatorsRetention } from "./commands/topics/defined-retention.js";
export type { HoldEnd, RefusalChange } from "./commands/topics/holds.js";
export { isIndexedTopic } from "./commands/topics/indexed-topics.js";
export { KEY_INDEX_KEY, keyCheckProblems, keyChecks } from "./commands/topics/key-index.js";
export { DEDUPLICATION_KEY, partitionsAddedAtMs } from "./commands/topics/record-ids.js";
export { replayBoundsOf } from "./commands/topics/replayed-topics.js";
export { segmentsFollowRetention } from "./commands/topics/retention-segments.js";
export {
  declaredChange,
  hasCopiedRetention,
  type RoleChange,
} from "./commands/topics/topic-roles.js";
export { Controller } from "./controller.js";
export { faultTimeoutOf, SLOW_DISK_MS } from "./fitness/find-faults.js";
export { applyRecord } from "./image/apply.js";
export {
  clusterSetting,
  clusterTopicDefaults,
  givenSetting,
  isSettingRecord,
  isTopicDefaultRecord,
  settingRecord,
  topicDefaultsOf,
  withDepartures,
} from "./image/cluster-settings.js";
export {
  configuredGroups,
  groupConfig,
  groupConfigKeys,
  groupConfigs,
  isKafkaGroupKey,
  type KafkaGroupKey,
  LIMITED_TOPIC_KEY,
  limitedTopicOf,
  partitionNeedOf,
  queueSettingOf,
  resetDurationMs,
} from "./image/group-config.js";
export {
  type BrokerImage,
  configResourceKey,
  emptyImage,
  type MetadataImage,
  minInsyncReplicas,
  type PartitionImage,
  storedSettings,
  type TopicImage,
  topicConfig,
} from "./image/metadata-image.js";
export { decodeMetadataRecord, type MetadataRecord } from "./image/metadata-record.js";
export {
  CONSUMER_OFFSETS_TOPIC,
  METADATA_TOPIC,
  METADATA_TOPIC_ID,
  MIRROR_CUTS_TOPIC,
  SCHEMAS_TOPIC,
} from "./image/metadata-topic.js";
export {
  isGateOpen,
  NEWEST_KNOWN as METADATA_VERSION_MAX,
  olderBrokers,
} from "./image/metadata-version.js";
export { keyWord, PAUSED_TEXT_MAX, type PausedKeysChange } from "./image/paused-keys.js";
export {
  type QueueSetting,
  type QueueSettingName,
  type QueueSettingValues,
  queueSettings,
  rateLimitText,
} from "./image/queue-settings.js";
export {
  departuresOf,
  reportedValues,
  type StartUpValues,
  stricterValues,
  valuesInForce,
} from "./image/start-up-values.js";
export { letterStanding, roleOf, topicRoles } from "./image/topic-roles.js";
export { mayHaveUniqueSchedules } from "./image/unique-schedules.js";
export { type BrokerConfigKey, configText } from "./keys/broker-key.js";
export {
  type BrokerConfigKeyName,
  brokerConfigKeys,
  type ClusterSettingName,
  clusterSettingKeys,
  deletesMore,
  isClusterSetting,
  isDeletingKey,
  isSharedKey,
  type KeyScope,
  REMOTE_STORAGE_URL,
  scopeOf,
  sharedKeys,
} from "./keys/catalogue.js";
export { topicDefaultKeys, topicDefaultMeaning } from "./keys/topic-default-keys.js";
export { readAll } from "./log/read-log.js";
export { isHidden, revealedTopicOf, visibleTopic } from "./mirrors/hidden-topics.js";
export {
  blankEntry,
  DELETED_ENTRIES_MAX,
  deletedMirroredTopics,
  isTopicReplaced,
  type Mirror,
  type MirroredTopic,
  mirroredTopics,
  mirrorsOf,
  readOnlyReason,
  takesMarkers,
  withoutCredentials,
} from "./mirrors/mirror-entries.js";
export { hasPlainSecrets } from "./mirrors/plain-secrets.js";
export { schemaIdRange } from "./mirrors/schema-id-range.js";
export { SOURCE_NOT_BLOCKED, unblockedSources } from "./mirrors/unblocked-sources.js";
export { faultCode, faultText } from "./partitions/broker-faults.js";
export { type ClusterProblem, clusterProblems } from "./partitions/cluster-health.js";
export {
  type DiskReport,
  diskReportOf,
  type PlainDiskReport,
  usedPercent,
} from "./partitions/disk-reports.js";
export { diskMaxPercent, neededMaxPercent, tightDisks } from "./partitions/disk-room.js";
export {
  brokersInService,
  isFault,
  isInService,
  isSound,
  mayJoinIsr,
  needsFullDisks,
  takesRecords,
} from "./partitions/fitness.js";
export { isStrandedOn } from "./partitions/former-disks.js";
export { brokerNames } from "./partitions/health-text.js";
export {
  type EndedHold,
  endedHolds,
  expiredGroups,
  type HoldRefusal,
  holdRefusalOf,
  holdRefusals,
} from "./partitions/holds.js";
export { type Loss, losses, lossKey, namedLosses } from "./partitions/losses.js";
export { goalOf } from "./partitions/partition-state.js";
export { hasReported } from "./partitions/reported-logs.js";
export { stopObstacles } from "./partitions/stop-obstacles.js";
export { restoredReplicas } from "./partitions/wanted-replicas.js";
export { type RecoveredQuorum, recoverQuorum } from "./recover.js";
export { LEADER_SILENCE_MS } from "./replication/metadata-follower.js";
export {
  exportMetadata,
  importMetadata,
  REPLICATION_KEYS,
  RESTORED_EPOCH_STEP,
  restoreMetadata,
  withTopics,
} from "./restore-metadata.js";
export { isNewCluster, undecidedAcls } from "./security/acl-default.js";
export {
  ANONYMOUS,
  aclDecision,
  aclPrincipals,
  allAcls,
  areAclsEnforced,
  changesAcls,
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
