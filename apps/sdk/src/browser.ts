/**
 * Millrace for applications in browsers and workers: producers, consumers, admin. The same names as
 * `index.ts`.
 * @packageDocumentation
 */

// First of all: the classes below use the symbol that this defines.
import "./async-dispose.js";

// Admin
export {
  type AccessQuestion,
  type AccessVerdict,
  type AclAdmin,
  type AclListing,
  Admin,
  type AdminOptions,
  type AlterMirrorOptions,
  type BackupAdmin,
  type BackupStatus,
  type BrokerDescription,
  type CallOptions,
  type ClientStats,
  type ClusterDescription,
  type ClusterProblem,
  type ClusterTraffic,
  ClusterWatch,
  type ConfigChange,
  type ConfigDescription,
  type ConfigEntry,
  type ConfigResource,
  type ConfigValue,
  type CreateBackupOptions,
  type CreatedToken,
  type CreatedTopic,
  type CreateMirrorOptions,
  type CreateTopicsOptions,
  type DeletedRecords,
  type DeletedTopic,
  type GroupDescription,
  type GroupLag,
  type GroupLagOptions,
  type GroupListing,
  type GroupMember,
  type GroupMemberName,
  type GroupMove,
  type GroupMoveOptions,
  type GroupOffset,
  type GroupOffsetChange,
  type GroupStats,
  type GroupTarget,
  type ItemResult,
  type ListScheduledOptions,
  type ListTransactionsOptions,
  type MirrorAdmin,
  type MirrorDescription,
  type MirrorPromotion,
  type MirrorWaitOptions,
  type NewTopic,
  type NodeStats,
  type NodeStatsOptions,
  type OffsetSpec,
  type OpenTransaction,
  type PartitionDescription,
  type PartitionOffset,
  type QueuePartition,
  type Quorum,
  type QuotaAdmin,
  type QuotaDescription,
  type QuotaLimits,
  type QuotaTarget,
  type RecordDeletion,
  type ResourceChange,
  type ReverseMirrorOptions,
  type ScheduledAdmin,
  type ScheduledRecord,
  type ScheduledRecords,
  type TokenAdmin,
  type TokenListing,
  type TokenOptions,
  type TopicConfigEntry,
  type TopicDescription,
  type TopicListing,
  type TopicPartitions,
  type TopicSettings,
  type TopicStats,
  type TopicTraffic,
  type TransactionAdmin,
  type TransactionListing,
  type TransactionName,
  type UserAdmin,
  type UserListing,
} from "@millrace/client-admin";
// Consumer
export {
  type AssignedPartition,
  type AssignmentListener,
  type CommittedPosition,
  Consumer,
  ConsumerBatch,
  type ConsumerEvents,
  type ConsumerHealth,
  type ConsumerOptions,
  ConsumerRecord,
  type DeadLetter,
  type DeadLetterOutlet,
  type DeadLetterProducer,
  DeadLetterTopic,
  deadLetterHeaders,
  type ExpiredRecord,
  type FailedRecord,
  type FetchingPartition,
  type Gap,
  type GroupOptions,
  type IterationOptions,
  kindOfFailure,
  originalOf,
  type PartitionActivity,
  type PartitionHealth,
  type PartitionLag,
  type PartitionOffset as PartitionPosition,
  type PausedPartition,
  type PlatformAbortSignal,
  QueueConsumer,
  type QueueConsumerOptions,
  type QueueHandler,
  QueueRecord,
  type QueueRunOptions,
  type RecordContext,
  type RecordFailure,
  type RecordHandler,
  type RecordPlace,
  type RecordTransaction,
  type RetryOptions,
  type RunOptions,
  type StalledPartition,
  type StartPosition,
  type TransactionalRunOptions,
  type TransactionHandler,
  type Work,
} from "@millrace/client-consumer";
// Producer
export {
  type CloseOptions,
  isDefinite,
  type Partitioner,
  type PartitionerOption,
  Producer,
  type ProducerHealth,
  type ProducerMetrics,
  type ProducerOptions,
  type ProducerRecord,
  type RecordMetadata,
  type SendOptions,
  type SentRecords,
  type StalledDelivery,
  type Transaction,
  type TransactionOptions,
} from "@millrace/client-producer";
// Schema registry
export {
  type CompatibilityLevel,
  type CompatibilityResult,
  type IdPlace,
  type ReferencedSchema,
  type RegistryCallOptions,
  type Schema,
  type SchemaReference,
  SchemaRegistry,
  type SchemaSerde,
  type SchemaType,
  type SchemaVersion,
} from "@millrace/client-schemas";
// ACLs and the audit
// Errors and records
export {
  type AclOperation,
  type AclResourceType,
  type AclRule,
  type AuditEvent,
  type ErrorName,
  isMillraceError,
  MillraceError,
  partitionForKey,
  type RecordHeader,
  rightText,
  type TokenRight,
  type TopicPartition,
} from "@millrace/protocol";
// Types that the client takes from its platform
export type { AbortSignalLike, ClientRuntime, CompressionCodec, Logger } from "@millrace/runtime";
// The client
export { Millrace } from "./browser-millrace.js";
export type { MillraceOptions, TlsOptions } from "./client.js";
export type { ConsoleLike } from "./logger-option.js";
// Topics with types
export type { TableChange } from "./table/rows.js";
export type { Table, TableOptions, TableWaitOptions } from "./table/table.js";
// Tracing
export type { TracedAttempt, TracedClient, TracedSend, Tracing } from "./tracing.js";
export { cbor } from "./typed/cbor-serde.js";
export {
  bytes,
  InvalidDataError,
  json,
  nullable,
  type Serde,
  type SerdeLike,
  text,
} from "./typed/serde.js";
export type { Issue, StandardSchema } from "./typed/standard-schema.js";
export type { Topic, TopicTypes } from "./typed/topic.js";
export type { OnInvalid, TypedConsumer, TypedConsumerOptions } from "./typed/typed-consumer.js";
export type { TypedProducer } from "./typed/typed-producer.js";
export type {
  TypedQueueConsumer,
  TypedQueueOptions,
  TypedQueueRecord,
} from "./typed/typed-queue.js";
export type { TypedProducerRecord, TypedRecord } from "./typed/typed-record.js";
