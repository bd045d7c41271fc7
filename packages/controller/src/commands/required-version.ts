// Some data would be misread by an older release: it would ignore ACLs, or show records of aborted
// transactions. The first such record raises `metadata.version`, so that this release refuses the
// data directory instead.

import { SCHEDULED_TOPIC } from "@millrace/protocol/internal";
import { clusterSettings } from "../image/cluster-settings.js";
import { configResourceKey, type MetadataImage } from "../image/metadata-image.js";
import type { MetadataRecord } from "../image/metadata-record.js";
import {
  CONSUMER_OFFSETS_TOPIC,
  MIRROR_CUTS_TOPIC,
  SCHEMAS_TOPIC,
} from "../image/metadata-topic.js";
import {
  brokerWithout,
  firstReleaseBarrier,
  metadataVersion,
  versionOf,
  versionRecord,
} from "../image/metadata-version.js";
import { reportedValues, valuesInForce } from "../image/start-up-values.js";
import type { Requirement } from "../image/stored-table.js";
import { losses } from "../partitions/losses.js";
import { TIERING_KEY } from "./features/tiering.js";
import { tableOf } from "./stored-tables.js";
import { KEY_INDEX_KEY } from "./topics/key-index.js";
import { DEDUPLICATION_KEY } from "./topics/record-ids.js";
import { retentionMarks } from "./topics/retention-segments.js";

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

const internalTopics: ReadonlyMap<string, Requirement> = new Map([
  [CONSUMER_OFFSETS_TOPIC, { needs: "coordinators", subject: "a group or a transaction" }],
  [SCHEMAS_TOPIC, { needs: "schemaRegistry", subject: "the schema registry" }],
  [SCHEDULED_TOPIC, { needs: "queues", subject: "a delayed record" }],
  [MIRROR_CUTS_TOPIC, { needs: "cuts", subject: "a mirror's cut" }],
]);

function requirementOf(record: MetadataRecord): Requirement | undefined {
  const { kind, body } = record;
  if (kind === "topic") {
    return body.isInternal ? internalTopics.get(body.name) : undefined;
  }
  if (kind !== "config" || body.value === null) {
    return undefined;
  }
  const { key, resourceName, resourceType, value } = body;
  if (resourceType === "topic") {
    return topicRequirementOf(resourceName, key, value);
  }
  const table = resourceType === "broker" ? clusterSettings : tableOf(record);
  if (table === undefined) {
    throw new Error(`the table ${resourceName} is missing in stored-tables.ts`);
  }
  return table.requirementOf(key, value);
}

function topicRequirementOf(topic: string, key: string, value: string): Requirement | undefined {
  if (key === TIERING_KEY && value === "true") {
    return { needs: "tiering", subject: `tiered storage for topic ${topic}` };
  }
  if (key === KEY_INDEX_KEY) {
    return { needs: "keys", subject: `${key} of topic ${topic}` };
  }
  if (key === DEDUPLICATION_KEY) {
    return { needs: "recordIds", subject: `deduplication in topic ${topic}` };
  }
  if (SCHEMA_VALIDATION_KEY.test(key)) {
    // An earlier release does not know the key, whatever its value is.
    return { needs: "schemaValidation", subject: `${key} of topic ${topic}` };
  }
  return version3Settings[key]?.(value) === true
    ? undefined
    : { needs: "kafkaTopicSettings", subject: `${key}=${value} of topic ${topic}` };
}

/** Puts the version that the records need in front of them, or refuses while a broker lacks it. */
export function withRequiredVersion(
  image: MetadataImage,
  records: readonly MetadataRecord[],
): readonly MetadataRecord[] | { readonly error: "POLICY_VIOLATION"; readonly message: string } {
  let level = metadataVersion(image);
  let highest: Requirement | undefined;
  for (const record of records) {
    const requirement = requirementOf(record);
    if (requirement !== undefined && versionOf[requirement.needs] > level) {
      level = versionOf[requirement.needs];
      highest = requirement;
    }
  }
  if (highest === undefined) {
    return records;
  }
  const { needs, subject } = highest;
  const older = brokerWithout(image, needs);
  if (older !== undefined && image.brokers.size > 1) {
    const message = `${subject} needs metadata.version ${level}, and broker ${older.nodeId} runs an older release: upgrade all brokers first`;
    return { error: "POLICY_VIOLATION", message };
  }
  return [versionRecord(level), firstReleaseBarrier, ...records];
}

/** Raises the version of data that an earlier release stored without doing so. */
export function missingVersionRecords(image: MetadataImage): readonly MetadataRecord[] {
  const topicPrefix = configResourceKey("topic", "");
  const harmless = [
    losses,
    reportedValues,
    valuesInForce,
    ...retentionMarks.ids(image).map((id) => retentionMarks.of(id)),
  ].map((table) => table.stored(image));
  const isRequired =
    metadataVersion(image) < versionOf.security &&
    (image.topicsByName.get(CONSUMER_OFFSETS_TOPIC)?.isInternal === true ||
      [...image.configs].some(
        ([resource, rows]) => !resource.startsWith(topicPrefix) && !harmless.includes(rows),
      ));
  return isRequired ? [versionRecord(versionOf.security), firstReleaseBarrier] : [];
}
