// Checks delayed records when they are sent, as their own topics would: permissions, partition,
// size, key and schema. Their delivery then needs no permission.

import { textBytes } from "@millrace/client-core";
import { readOnlyReason } from "@millrace/controller/internal";
import {
  MillraceError,
  RECORD_BATCH_HEADER_BYTES,
  RecordBatchBuilder,
  readBatch,
  type TopicId,
  validateProducedBatch,
} from "@millrace/protocol";
import {
  DELAY_MS_MAX,
  decodeEnvelope,
  dueTimeOf,
  ENVELOPE_KEY_BYTES,
} from "@millrace/protocol/internal";
import { isCompacted, parseLogConfig } from "@millrace/storage";
import { checksSchemas, SchemaCheck } from "../../partitions/schema-check.js";
import type { Access } from "../../security/access.js";
import type { SchedulingBroker } from "./services.js";

/** A client checks the limit by its own clock, which may be this far ahead. */
const SKEW_MS = 86_400_000;
const DECOMPRESSED_BYTES_MAX = 16 * 1024 * 1024;
const BATCH_BYTES_MAX = 0x7fffffff;

export interface TargetTopic {
  readonly name: string;
  readonly partitionCount: number;
  readonly maxMessageBytes: number;
  readonly requiresKey: boolean;
  /** Present if the topic enforces its schemas. */
  readonly schemas: SchemaCheck | undefined;
}

/** @throws MillraceError why the caller cannot send delayed records to the topic */
export async function targetTopic(
  { controller, freshMetadata, partitions }: SchedulingBroker,
  topicId: TopicId,
  access: Access,
): Promise<TargetTopic> {
  if (!controller.image.topicsById.has(topicId)) {
    await freshMetadata.whenCurrent();
  }
  const topic = controller.image.topicsById.get(topicId);
  const forbidden = access.topicProblem(topicId, "write");
  if (forbidden !== undefined && forbidden.code !== "UNKNOWN_TOPIC_ID") {
    throw forbidden;
  }
  if (topic === undefined || forbidden !== undefined) {
    throw new MillraceError("INVALID_RECORD", "the topic of a delayed record was deleted");
  }
  if (topic.isInternal) {
    throw new MillraceError("POLICY_VIOLATION", `only brokers write to ${topic.name}`);
  }
  const readOnly = readOnlyReason(controller.image, topicId);
  if (readOnly !== undefined) {
    throw new MillraceError("POLICY_VIOLATION", readOnly);
  }
  const config = parseLogConfig(partitions.configEntries(topic.name));
  return {
    name: topic.name,
    partitionCount: topic.partitions.length,
    maxMessageBytes: partitions.maxBatchBytes(topic.name),
    requiresKey: isCompacted(config),
    schemas: checksSchemas(config) ? new SchemaCheck(topic.name, config) : undefined,
  };
}

/** @throws MillraceError `TOPIC_AUTHORIZATION_FAILED` if the caller's token excludes the key */
export function demandKey(access: Access, topicId: TopicId, key: Uint8Array | null): void {
  const isAllowed = access
    .keyPrefixes(topicId)
    ?.some((prefix) => key !== null && prefix.every((byte, at) => key[at] === byte));
  if (isAllowed === false) {
    const message = "the key of a delayed record lacks a prefix that this token allows";
    throw new MillraceError("TOPIC_AUTHORIZATION_FAILED", message);
  }
}

const invalid = (problem: string): MillraceError =>
  new MillraceError("INVALID_RECORD", `a delayed record ${problem}`);

/** @throws MillraceError why the batch of envelopes is refused as a whole */
export async function checkEnvelopes(
  broker: SchedulingBroker,
  batch: Uint8Array,
  access: Access,
): Promise<void> {
  const { clock, compute } = broker.runtime;
  validateProducedBatch(batch, 0, {
    compute,
    maxMessageBytes: BATCH_BYTES_MAX,
    mayBeTransactional: true,
  });
  const options = { compute, maxDecompressedBytes: DECOMPRESSED_BYTES_MAX };
  const nowMs = clock.nowMs();
  const topics = new Map<TopicId, TargetTopic>();
  for (const record of await readBatch(batch, 0, options)) {
    if (record.key?.length !== ENVELOPE_KEY_BYTES || record.value === null) {
      throw invalid(`needs an envelope with a key of ${ENVELOPE_KEY_BYTES} random bytes`);
    }
    const envelope = decodeEnvelope(record.value);
    const { key, partition, topicId, value } = envelope;
    const topic = topics.get(topicId) ?? (await targetTopic(broker, topicId, access));
    topics.set(topicId, topic);
    demandKey(access, topicId, key);
    if (partition < 0 || partition >= topic.partitionCount) {
      throw invalid(`names partition ${partition}, which ${topic.name} lacks`);
    }
    if (key === null && topic.requiresKey) {
      throw invalid(`needs a key, because ${topic.name} is compacted`);
    }
    const dueAtMs = dueTimeOf(envelope, nowMs);
    if (dueAtMs < 0 || dueAtMs > nowMs + DELAY_MS_MAX + SKEW_MS) {
      throw invalid("is due more than a year from now by the broker's clock, or before 1970");
    }
    const { headers } = record;
    const bytes = RecordBatchBuilder.estimateBytes({ key, value, headers, timestamp: nowMs });
    if (RECORD_BATCH_HEADER_BYTES + bytes > topic.maxMessageBytes) {
      const message = `a delayed record exceeds max.message.bytes or segment.bytes of ${topic.name}, ${topic.maxMessageBytes}`;
      throw new MillraceError("MESSAGE_TOO_LARGE", message);
    }
    topic.schemas?.visit({
      index: record.offset,
      key,
      value,
      headers: headers.map((header) => ({ ...header, key: textBytes(header.key) })),
    });
  }
  for (const { schemas } of topics.values()) {
    await schemas?.confirm(broker.extensions.subjects);
  }
}
