// Some data would be misread by an older release: it would ignore ACLs, or show records of aborted
// transactions. The first such record raises `metadata.version`, so that this release refuses the
// data directory instead.

import { SCHEDULED_TOPIC } from "@millrace/protocol/internal";
import { isBackupRecord } from "../backups/backup-entries.js";
import { isRestoreRecord } from "../backups/restore-entries.js";
import { isSettingRecord } from "../image/cluster-settings.js";
import {
  GROUP_RESOURCE_PREFIX,
  PAUSED_KEY,
  QUEUES_RESOURCE,
  RATE_LIMIT_KEY,
} from "../image/group-config.js";
import { configResourceKey, type MetadataImage } from "../image/metadata-image.js";
import type { MetadataRecord } from "../image/metadata-record.js";
import {
  CONSUMER_OFFSETS_TOPIC,
  MIRROR_CUTS_TOPIC,
  SCHEMAS_TOPIC,
} from "../image/metadata-topic.js";
import {
  firstReleaseBarrier,
  metadataVersion,
  versionOf,
  versionRecord,
} from "../image/metadata-version.js";
import { isMirrorRecord, mirrorIn } from "../mirrors/mirror-entries.js";
import { storedAclType } from "../security/acls.js";
import { storedTokenRights } from "../security/tokens.js";
import { DEDUPLICATION_KEY } from "./record-ids.js";
import { SCHEDULES_RESOURCE } from "./schedules.js";
import { TIERING_KEY } from "./tiering.js";

const SCHEMA_VALIDATION_KEY = /^confluent\.(key|value)\.schema\.validation$/;

const any = (): boolean => true;

/** The topic keys of version 3, each with a test for the canonical values that it could parse. */
const version3Settings: Readonly<Record<string, (value: string) => boolean>> = {
  "cleanup.policy": (value) => value !== "",
  "compression.type": (value) => value === "producer",
  "delete.retention.ms": any,
  "file.delete.delay.ms": (value) => Number(value) < 2 ** 31,
  flush: any,
  "flush.messages": any,
  "flush.ms": any,
  "index.interval.bytes": any,
  "max.compaction.lag.ms": any,
  "max.message.bytes": any,
  "message.timestamp.after.max.ms": any,
  "message.timestamp.before.max.ms": any,
  "message.timestamp.type": any,
  "min.cleanable.dirty.ratio": (value) => /^\d{1,9}(\.\d{1,9})?$/.test(value),
  "min.compaction.lag.ms": any,
  "min.insync.replicas": any,
  "retention.bytes": (value) => Number(value) >= -1,
  "retention.ms": any,
  "segment.bytes": any,
  "segment.index.bytes": (value) => Number(value) >= 12,
  "segment.ms": any,
  "unclean.leader.election.enable": any,
};

interface Requirement {
  readonly level: number;
  /** The data that needs the level, for an error message. */
  readonly subject: string;
}

const namesSubject = (record: MetadataRecord): boolean =>
  storedAclType(record) === "subject" ||
  storedTokenRights(record).some(({ resourceType }) => resourceType === "subject");

const controlsQueue = ({ kind, body }: MetadataRecord): boolean =>
  kind === "config" &&
  body.resourceName.startsWith(GROUP_RESOURCE_PREFIX) &&
  (body.key === PAUSED_KEY || body.key === RATE_LIMIT_KEY);

function needsQueues({ kind, body }: MetadataRecord): boolean {
  if (kind === "config" && body.resourceType === "cluster") {
    const { resourceName: name } = body;
    return name === QUEUES_RESOURCE || name.startsWith(GROUP_RESOURCE_PREFIX);
  }
  return kind === "topic" && body.isInternal && body.name === SCHEDULED_TOPIC;
}

const mirrorRequirementOf = (record: MetadataRecord): Requirement =>
  mirrorIn(record)?.sealedSecrets
    ? { level: versionOf.sealedSecrets, subject: "a mirror's encrypted login" }
    : { level: versionOf.mirrors, subject: "a mirror" };

function requirementOf(record: MetadataRecord): Requirement | undefined {
  const { kind, body } = record;
  if (kind === "topic" && body.isInternal && body.name === SCHEMAS_TOPIC) {
    return { level: versionOf.schemaRegistry, subject: "the schema registry" };
  }
  if (kind === "topic" && body.isInternal && body.name === MIRROR_CUTS_TOPIC) {
    return { level: versionOf.cuts, subject: "a mirror's cut" };
  }
  if (isMirrorRecord(record)) {
    return mirrorRequirementOf(record);
  }
  if (isRestoreRecord(record)) {
    return { level: versionOf.topicRestore, subject: "the restore of a topic" };
  }
  if (isBackupRecord(record)) {
    return { level: versionOf.backups, subject: "a backup" };
  }
  if (controlsQueue(record)) {
    return { level: versionOf.queueControl, subject: "the pause or rate limit of a queue" };
  }
  if (needsQueues(record)) {
    return {
      level: versionOf.queues,
      subject: "a queue (share group), a delayed record or a stream application",
    };
  }
  if (namesSubject(record)) {
    return { level: versionOf.schemaRegistry, subject: "a right on a subject" };
  }
  if (kind === "topic" && body.isInternal && body.name === CONSUMER_OFFSETS_TOPIC) {
    return { level: versionOf.coordinators, subject: "a group or a transaction" };
  }
  return settingRequirementOf(record);
}

function settingRequirementOf(record: MetadataRecord): Requirement | undefined {
  const { kind, body } = record;
  if (kind !== "config" || body.value === null) {
    return undefined;
  }
  if (isSettingRecord(record)) {
    return { level: versionOf.clusterSettings, subject: `the cluster setting ${body.key}` };
  }
  if (body.resourceType === "cluster" && body.resourceName === SCHEDULES_RESOURCE) {
    return {
      level: versionOf.schedules,
      subject: "a schedule, rescheduling, or a delayed record's id",
    };
  }
  if (body.resourceType !== "topic") {
    return { level: versionOf.security, subject: "a user, an ACL or a quota" };
  }
  if (body.key === TIERING_KEY && body.value === "true") {
    return { level: versionOf.tiering, subject: `tiered storage for topic ${body.resourceName}` };
  }
  if (body.key === DEDUPLICATION_KEY) {
    return { level: versionOf.recordIds, subject: `deduplication in topic ${body.resourceName}` };
  }
  if (SCHEMA_VALIDATION_KEY.test(body.key)) {
    // An earlier release does not know the key, whatever its value is.
    return {
      level: versionOf.schemaValidation,
      subject: `${body.key} of topic ${body.resourceName}`,
    };
  }
  return version3Settings[body.key]?.(body.value) === true
    ? undefined
    : {
        level: versionOf.kafkaTopicSettings,
        subject: `${body.key}=${body.value} of topic ${body.resourceName}`,
      };
}

/** Puts the version that the records need in front of them, or refuses while a broker lacks it. */
export function withRequiredVersion(
  image: MetadataImage,
  records: readonly MetadataRecord[],
): readonly MetadataRecord[] | { readonly error: "POLICY_VIOLATION"; readonly message: string } {
  let highest: Requirement | undefined;
  for (const record of records) {
    const requirement = requirementOf(record);
    if ((requirement?.level ?? 0) > (highest?.level ?? metadataVersion(image))) {
      highest = requirement;
    }
  }
  if (highest === undefined) {
    return records;
  }
  const { level, subject } = highest;
  const older = [...image.brokers.values()].find((broker) => broker.maxMetadataVersion < level);
  if (older !== undefined && image.brokers.size > 1) {
    const message = `${subject} needs metadata.version ${level}, and broker ${older.nodeId} runs an older release: upgrade all brokers first`;
    return { error: "POLICY_VIOLATION", message };
  }
  return [versionRecord(level), firstReleaseBarrier, ...records];
}

/** Raises the version of data that an earlier release stored without doing so. */
export function missingVersionRecords(image: MetadataImage): readonly MetadataRecord[] {
  const topicPrefix = configResourceKey("topic", "");
  const isRequired =
    metadataVersion(image) < versionOf.security &&
    (image.topicsByName.get(CONSUMER_OFFSETS_TOPIC)?.isInternal === true ||
      [...image.configs.keys()].some((resource) => !resource.startsWith(topicPrefix)));
  return isRequired ? [versionRecord(versionOf.security), firstReleaseBarrier] : [];
}
