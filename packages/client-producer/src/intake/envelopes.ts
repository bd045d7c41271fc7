// Puts delayed records into envelopes, which are ordinary records of the broker's schedule topic.
// The broker refuses a batch of envelopes as a whole, so each record is checked here first.

import type { TopicMetadata } from "@millrace/client-core";
import {
  murmur2,
  RECORD_BATCH_HEADER_BYTES,
  RecordBatchBuilder,
  type RecordInput,
  type TopicId,
} from "@millrace/protocol";
import {
  ENVELOPE_KEY_BYTES,
  encodeEnvelope,
  SCHEDULED_TOPIC,
  sentKey,
} from "@millrace/protocol/internal";
import { type AbortSignalLike, createTextEncoder } from "@millrace/runtime";
import { deliveryError } from "../batches/delivery-errors.js";
import type { ClusterPort } from "../cluster-port.js";
import { choosePartition, type Partitioner } from "./partitioner.js";
import type { Schedule } from "./record-times.js";
import { exceedsMetadata } from "./stale-metadata.js";
import type { TakenRecord } from "./taken-record.js";

export interface EnvelopesOptions {
  readonly client: ClusterPort;
  readonly partitioner: Partitioner;
  /** The time limit for looking up a topic. */
  readonly timeoutMs: number;
  readonly signal?: AbortSignalLike | undefined;
}

interface Target {
  readonly topic: TopicMetadata;
  readonly schedule: TopicMetadata;
  readonly requiresKey: boolean;
}

/** Random key, fixed fields and their lengths. */
const ENVELOPE_BYTES_MAX = 64;

const encoder = createTextEncoder();

const bytesOf = (content: RecordInput["value"]): Uint8Array | null =>
  typeof content === "string" ? encoder.encode(content) : content;

export class Envelopes {
  readonly #options: EnvelopesOptions;
  /** The topics that the broker has approved, each with whether it needs keys. */
  readonly #prepared = new Map<TopicId, boolean>();
  /** Records that share a look-up keep their order. */
  readonly #lookUps = new Map<string, Promise<Target>>();

  constructor(options: EnvelopesOptions) {
    this.#options = options;
  }

  /**
   * Returns the envelope of a delayed record, and the partition to which it will be delivered.
   * @throws MillraceError why the record cannot be scheduled
   */
  async enclose(
    record: TakenRecord,
    schedule: Schedule,
  ): Promise<{ readonly envelope: TakenRecord; readonly partition: number }> {
    const { client, partitioner } = this.#options;
    const key = bytesOf(record.key);
    const value = bytesOf(record.value);
    const headers = record.headers?.map((each) => ({ key: each.key, value: bytesOf(each.value) }));
    const encoded = { ...record, key, value, headers };
    let target = await this.#target(record.topic);
    if (exceedsMetadata(encoded, target.topic)) {
      await client.metadata.refresh([record.topic]);
      target = await this.#target(record.topic);
    }
    check(encoded, target);
    const { name, partitions, topicId } = target.topic;
    const partition = choosePartition(record, partitions.length, partitioner);
    // No batch of the topic fills, so records without a key would all stick to one partition.
    partitioner.onNewBatch?.(name, partitions.length, partition);
    const envelope = {
      topic: SCHEDULED_TOPIC,
      // One partition of the schedule has all records of a target, which keeps them in order.
      partition:
        ((murmur2(encoder.encode(name)) >>> 0) + partition) % target.schedule.partitions.length,
      key: sentKey(client.runtime.random.fill(new Uint8Array(ENVELOPE_KEY_BYTES))),
      value: encodeEnvelope({ topicId, partition, ...schedule, key, value }),
      headers,
      timestamp: record.timestamp,
    };
    return { envelope, partition };
  }

  /** The broker has refused an envelope, so the next record of its topic is checked again. */
  doubt(topic: string): void {
    const { metadata } = this.#options.client;
    if (this.#prepared.delete(metadata.cachedTopic(topic)?.topicId ?? "")) {
      // The next look-up reports a lasting failure.
      metadata.refresh([topic]).catch(() => undefined);
    }
  }

  #target(name: string): Promise<Target> {
    const { client, signal, timeoutMs } = this.#options;
    let target = this.#lookUps.get(name);
    if (target === undefined) {
      const operation = `preparing delayed records for ${name}`;
      target = client
        .retry(() => this.#lookUp(name), { signal, timeoutMs, operation })
        .finally(() => this.#lookUps.delete(name));
      this.#lookUps.set(name, target);
    }
    return target;
  }

  async #lookUp(name: string): Promise<Target> {
    const { client, signal } = this.#options;
    const { metadata } = client;
    const topic = metadata.cachedTopic(name) ?? (await metadata.topic(name, { signal }));
    const { topicId } = topic;
    const requiresKey =
      this.#prepared.get(topicId) ??
      (await client.request("any", "prepareSchedule", { topicId }, { signal })).body.requiresKey;
    this.#prepared.set(topicId, requiresKey);
    const schedule =
      metadata.cachedTopic(SCHEDULED_TOPIC) ?? (await metadata.topic(SCHEDULED_TOPIC, { signal }));
    return { topic, schedule, requiresKey };
  }
}

function check(record: TakenRecord, { requiresKey, schedule, topic }: Target): void {
  const failure = { definite: true, topic: topic.name };
  if (record.key === null && requiresKey) {
    const message = "the topic is compacted, so each record needs a key";
    throw deliveryError({ code: "INVALID_RECORD", message, ...failure });
  }
  const bytes = RECORD_BATCH_HEADER_BYTES + RecordBatchBuilder.estimateBytes(record);
  const limit = Math.min(topic.maxMessageBytes, schedule.maxMessageBytes - ENVELOPE_BYTES_MAX);
  if (bytes > limit) {
    const message = `the delayed record takes ${bytes} bytes uncompressed, and the limit is ${limit}`;
    throw deliveryError({ code: "RECORD_TOO_LARGE", message, ...failure });
  }
}
