// Which partition a record goes to. Keyed records follow Kafka's murmur2, so that the same key
// lands on the same partition whichever client sends it. A record id stands in for a missing key.

import type { TopicMetadata } from "@millrace/client-core";
import { MillraceError, partitionForKey, partitionForText } from "@millrace/protocol";
import type { Random } from "@millrace/runtime";
import type { ProducerRecord } from "../producer-record.js";

/**
 * Picks 0 to `partitionCount` - 1. Called once for each record that names no partition. With
 * `onNewBatch` it is told when a batch of the topic was full, so that it can move on.
 */
export interface Partitioner {
  /** The partition of a record that names none: 0 to `partitionCount - 1`. */
  partition(record: ProducerRecord, partitionCount: number): number;
  /** A batch was closed: records without a key may move on. */
  onNewBatch?(topic: string, partitionCount: number, previousPartition: number): void;
}

/** A partitioner's name, a function, or an object that is also notified of new batches. */
export type PartitionerOption =
  | "sticky"
  | "roundRobin"
  | ((record: ProducerRecord, partitionCount: number) => number)
  | Partitioner;

function byKey(key: Uint8Array | string, partitionCount: number): number {
  return typeof key === "string"
    ? partitionForText(key, partitionCount)
    : partitionForKey(key, partitionCount);
}

type Partitions = readonly Pick<TopicMetadata["partitions"][number], "leaderId">[];

const lacksLeader = (partitions: Partitions | undefined, partition: number): boolean =>
  (partitions?.[partition]?.leaderId ?? 0) < 0;

/**
 * The default. Keyed records by murmur2; those without a key stay on one partition until its batch
 * is full, then move to another at random (KIP-480): few, full batches instead of many small ones.
 * They avoid partitions without a leader.
 */
export class StickyPartitioner implements Partitioner {
  readonly #random: Random;
  readonly #current = new Map<string, number>();

  constructor(random: Random) {
    this.#random = random;
  }

  partition(record: ProducerRecord, partitionCount: number, partitions?: Partitions): number {
    const key = record.key ?? record.recordId;
    if (key !== undefined) {
      return byKey(key, partitionCount);
    }
    const current = this.#current.get(record.topic) ?? partitionCount;
    if (current < partitionCount && !lacksLeader(partitions, current)) {
      return current;
    }
    const led = partitions?.flatMap(({ leaderId }, index) => (leaderId < 0 ? [] : index)) ?? [];
    if (led.length === 0 && current < partitionCount) {
      return current;
    }
    const drawn = this.#random.below(led.length || partitionCount);
    const chosen = led[drawn] ?? drawn;
    this.#current.set(record.topic, chosen);
    return chosen;
  }

  onNewBatch(topic: string, partitionCount: number, previousPartition: number): void {
    const current = this.#current.get(topic);
    if (current !== previousPartition || partitionCount < 2) {
      return;
    }
    // One of the others, each as likely.
    const step = 1 + this.#random.below(partitionCount - 1);
    this.#current.set(topic, (previousPartition + step) % partitionCount);
  }
}

/** Keyed records by murmur2; those without a key go to each partition with a leader in turn. */
export class RoundRobinPartitioner implements Partitioner {
  readonly #next = new Map<string, number>();
  readonly #first: number;

  /** @param first the partition of each topic's first record, modulo their number */
  constructor(first = 0) {
    this.#first = first;
  }

  partition(record: ProducerRecord, partitionCount: number, partitions?: Partitions): number {
    const key = record.key ?? record.recordId;
    if (key !== undefined) {
      return byKey(key, partitionCount);
    }
    let next = (this.#next.get(record.topic) ?? this.#first) % partitionCount;
    for (let left = partitionCount; left > 0 && lacksLeader(partitions, next); left--) {
      next = (next + 1) % partitionCount;
    }
    this.#next.set(record.topic, next + 1);
    return next;
  }
}

const isBuiltIn = (
  partitioner: Partitioner,
): partitioner is StickyPartitioner | RoundRobinPartitioner =>
  partitioner instanceof StickyPartitioner || partitioner instanceof RoundRobinPartitioner;

export function createPartitioner(option: PartitionerOption, random: Random): Partitioner {
  if (option === "sticky") {
    return new StickyPartitioner(random);
  }
  if (option === "roundRobin") {
    return new RoundRobinPartitioner();
  }
  return typeof option === "function" ? { partition: option } : option;
}

/**
 * The record's own partition, or the partitioner's choice.
 * @throws MillraceError `INVALID_ARGUMENT` when there is no such partition.
 */
export function choosePartition(
  record: ProducerRecord,
  partitions: Partitions,
  partitioner: Partitioner,
): number {
  const partitionCount = partitions.length;
  const chosen =
    record.partition ??
    (isBuiltIn(partitioner)
      ? partitioner.partition(record, partitionCount, partitions)
      : partitioner.partition(record, partitionCount));
  if (!Number.isInteger(chosen) || chosen < 0 || chosen >= partitionCount) {
    throw new MillraceError(
      "INVALID_ARGUMENT",
      `partition: ${record.topic} has partitions 0 to ${partitionCount - 1}, got ${chosen}`,
      { fatal: false, details: { topic: record.topic, partition: chosen, definite: true } },
    );
  }
  return chosen;
}

/** Whether Kafka's hash of the record's key or id chooses its partition. */
export function isPlacedByKey(record: ProducerRecord, partitioner: Partitioner): boolean {
  return isBuiltIn(partitioner) && record.partition === undefined && !mayGoAnywhere(record);
}

/** Whether nothing in the record decides its partition. */
export const mayGoAnywhere = ({ key, partition, recordId }: ProducerRecord): boolean =>
  (partition ?? key ?? recordId) === undefined;
