// Puts delayed records into envelopes, which are ordinary records of the broker's schedule topic.
// The broker refuses a batch of envelopes as a whole, so each record is checked here first.

import type { TopicMetadata } from "@millrace/client-core";
import {
  murmur2,
  partitionForKey,
  RECORD_BATCH_HEADER_BYTES,
  RecordBatchBuilder,
  type RecordInput,
  type TopicId,
} from "@millrace/protocol";
import {
  ENVELOPE_KEY_BYTES,
  encodeEnvelope,
  labelOf,
  SCHEDULED_TOPIC,
  sentKey,
} from "@millrace/protocol/internal";
import { type AbortSignalLike, createTextEncoder } from "@millrace/runtime";
import { deliveryError } from "../batches/delivery-errors.js";
import type { ClusterPort } from "../cluster-port.js";
import { Confirmations, type Holder } from "./confirmations.js";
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
/** The label with the longest record id, and the room that the broker needs to reschedule. */
const LABEL_BYTES_MAX = 640;

export interface Enclosed {
  readonly envelope: TakenRecord;
  /** The place to which the record will be delivered. */
  readonly topicId: TopicId;
  readonly partition: number;
}

const encoder = createTextEncoder();

const bytesOf = (content: RecordInput["value"]): Uint8Array | null =>
  typeof content === "string" ? encoder.encode(content) : content;

export class Envelopes {
  readonly #options: EnvelopesOptions;
  /** The topics that the broker has approved, each with whether it needs keys. */
  readonly #prepared = new Map<TopicId, boolean>();
  /** Records that share a look-up keep their order. */
  readonly #lookUps = new Map<string, Promise<Target>>();
  readonly #confirmations: Confirmations;
  /** Resolves when the cluster takes record ids in envelopes. */
  #labelsEnabled: Promise<unknown> | undefined;

  constructor(options: EnvelopesOptions) {
    this.#options = options;
    this.#confirmations = new Confirmations(options);
  }

  /**
   * Returns the envelope of a delayed record.
   * @throws MillraceError why the record cannot be scheduled
   */
  async enclose(record: TakenRecord, schedule: Schedule): Promise<Enclosed> {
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
    const { recordId } = record;
    const kind = schedule.isCancellation ? "cancellation" : "record";
    const label = recordId === undefined ? undefined : labelOf(kind, recordId);
    if (kind === "record") {
      check(encoded, target);
    }
    if (label !== undefined) {
      await this.#enableLabels(target.topic.topicId);
    }
    const { name, partitions, topicId } = target.topic;
    const partition = choosePartition(record, partitions.length, partitioner);
    // No batch of the topic fills, so records without a key would all stick to one partition.
    partitioner.onNewBatch?.(name, partitions.length, partition);
    const { length } = target.schedule.partitions;
    const envelope = {
      topic: SCHEDULED_TOPIC,
      // One partition of the schedule has all records of a target, which keeps them in order.
      // A record with an id must be found by that id alone.
      partition:
        recordId === undefined
          ? ((murmur2(encoder.encode(name)) >>> 0) + partition) % length
          : partitionForKey(encoder.encode(recordId), length),
      key: sentKey(client.runtime.random.fill(new Uint8Array(ENVELOPE_KEY_BYTES))),
      value: encodeEnvelope({ topicId, partition, ...schedule, key, value, label }),
      headers,
      timestamp: record.timestamp,
    };
    return { envelope, topicId, partition };
  }

  /** Returns the record that has the id of a stored envelope. */
  holderOf({ envelope, topicId }: Enclosed, recordId: string): Promise<Holder> {
    return this.#confirmations.holderOf({ partition: envelope.partition ?? 0, topicId }, recordId);
  }

  /** The broker has refused an envelope, so the next record of its topic is checked again. */
  doubt(topic: string): void {
    const { metadata } = this.#options.client;
    if (this.#prepared.delete(metadata.cachedTopic(topic)?.topicId ?? "")) {
      // The next look-up reports a lasting failure.
      metadata.refresh([topic]).catch(() => undefined);
    }
  }

  #enableLabels(topicId: TopicId): Promise<unknown> {
    const { client, signal, timeoutMs } = this.#options;
    const options = { signal, followedBy: "confirmScheduled" } as const;
    const enable = (): Promise<unknown> =>
      client.request("any", "prepareSchedule", { topicId, hasLabels: true }, options);
    this.#labelsEnabled ??= client
      .retry(enable, { signal, timeoutMs, operation: "preparing delayed records with ids" })
      .catch((error: unknown) => {
        this.#labelsEnabled = undefined;
        throw error;
      });
    return this.#labelsEnabled;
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
      (await client.request("any", "prepareSchedule", { topicId, hasLabels: false }, { signal }))
        .body.requiresKey;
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
  const overhead = ENVELOPE_BYTES_MAX + (record.recordId === undefined ? 0 : LABEL_BYTES_MAX);
  const limit = Math.min(topic.maxMessageBytes, schedule.maxMessageBytes - overhead);
  if (bytes > limit) {
    const message = `the delayed record takes ${bytes} bytes uncompressed, and the limit is ${limit}`;
    throw deliveryError({ code: "RECORD_TOO_LARGE", message, ...failure });
  }
}
