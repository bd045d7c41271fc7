// One reading pass of a fetch: partition after partition within the byte bounds, each with its
// response or why it cannot be read. Waits for nothing but the disk. When there is something to
// read is the fetch handler's.

import { errorCode, type MillraceError, type WireErrorName, wireErrors } from "@millrace/protocol";
import type { EpochEnd, LogSlice } from "@millrace/storage";
import type { BrokerServices } from "../broker-services.js";
import type { Isolation, Partition } from "../partitions/partition.js";
import { divergence } from "../replication/follower-step.js";
import type { Access } from "../security/access.js";
import { wireErrorOf } from "../wire-error.js";
import type { FetchedPartition, FetchPartition } from "./fetch-session.js";

export type FetchTarget =
  | { readonly ok: true; readonly partition: Partition }
  | { readonly ok: false; readonly error: WireErrorName; readonly message: string }
  /** The caller may not read the partition, and gets no details of it. */
  | { readonly ok: false; readonly forbidden: MillraceError }
  /** The reader has read what is gone since: there its log leaves this one (KIP-320). */
  | { readonly ok: false; readonly partition: Partition; readonly leaderEnd: EpochEnd };

/** The partition to read, or why it cannot be read from there. */
export function resolveTarget(
  broker: BrokerServices,
  entry: FetchPartition,
  access: Access,
): FetchTarget {
  const forbidden = access.topicProblem(entry.topicId);
  if (forbidden !== undefined) {
    return { ok: false, forbidden };
  }
  const lookup = broker.partitions.find(entry.topicId, entry.partition);
  if (!lookup.ok) {
    return { ok: false, error: lookup.error, message: wireErrors[lookup.error].summary };
  }
  const { partition } = lookup;
  const epochProblem = partition.epochProblem(entry.currentLeaderEpoch);
  if (epochProblem !== undefined) {
    return { ok: false, error: epochProblem, message: wireErrors[epochProblem].summary };
  }
  const leaderEnd = divergence(partition.log, entry);
  if (leaderEnd !== undefined) {
    return { ok: false, partition, leaderEnd };
  }
  const offsetProblem = partition.offsetProblem(entry.fetchOffset);
  if (offsetProblem !== undefined) {
    return { ok: false, error: "OFFSET_OUT_OF_RANGE", message: offsetProblem };
  }
  const damage = damageAt(partition, entry.fetchOffset);
  return damage === undefined
    ? lookup
    : { ok: false, error: "PARTITION_QUARANTINED", message: damage };
}

const UNCOMMITTED: Isolation = 0;

/**
 * Why nothing can be read where there were records once: a wait for new ones there would never end.
 */
function damageAt(partition: Partition, offset: number): string | undefined {
  const { damage } = partition.log;
  return damage !== undefined &&
    offset < partition.highWatermark &&
    partition.availableBytes(offset, UNCOMMITTED) === 0
    ? damage
    : undefined;
}

/** The part of one partition that a pass reads. */
export type ReadRange = Parameters<Partition["read"]>[0];

/** Reads one partition in the way that the client's protocol needs. */
export type ReadPartition<Slice> = (
  partition: Partition,
  range: ReadRange,
) => Slice | Promise<Slice>;

export interface ReadPass<Slice extends LogSlice = LogSlice> {
  readonly answers: readonly FetchedPartition[];
  /** By answer; only those with records. */
  readonly slices: ReadonlyMap<FetchedPartition, Slice>;
}

/** As `maxBytes`: not even the first batch. */
export const NO_RECORDS = -1;

/** After this many partitions others may have their turn. */
const STEP_PARTITIONS = 256;

/**
 * Reads one partition after the other while bytes are left; the first batch of all comes however
 * large. In one step as long as all is in memory and the partitions are few. The bytes that it
 * reads count as pending responses until it ends; then its connection counts what it sends.
 */
export class FetchReader<Slice extends LogSlice> {
  readonly #broker: BrokerServices;
  readonly #wanted: readonly FetchPartition[];
  readonly #access: Access;
  readonly #isolation: Isolation;
  readonly #responses: BrokerServices["responses"];
  readonly #answers: FetchedPartition[] = [];
  readonly #slices = new Map<FetchedPartition, Slice>();
  readonly #read: ReadPartition<Slice>;
  readonly #nextStep: () => Promise<void> | undefined;
  #bytesLeft: number;
  #countedBytes = 0;

  /** `nextStep` is called between steps: the reader continues when its promise resolves. */
  constructor(
    broker: BrokerServices,
    request: {
      readonly wanted: readonly FetchPartition[];
      readonly maxBytes: number;
      readonly access: Access;
      readonly isolation: Isolation;
      readonly read: ReadPartition<Slice>;
      /** The response budget of the reader's kind of connection. */
      readonly responses: BrokerServices["responses"];
    },
    nextStep: () => Promise<void> | undefined,
  ) {
    this.#broker = broker;
    this.#wanted = request.wanted;
    this.#access = request.access;
    this.#isolation = request.isolation;
    this.#read = request.read;
    this.#responses = request.responses;
    this.#nextStep = nextStep;
    this.#bytesLeft = Math.min(request.maxBytes, broker.config["fetch.max.bytes"]);
  }

  run(): ReadPass<Slice> | Promise<ReadPass<Slice>> {
    for (const [index, entry] of this.#wanted.entries()) {
      const read = this.#one(entry) ?? this.#afterStep(index);
      if (read !== undefined) {
        return this.#goOn(index + 1, read);
      }
    }
    return this.#end();
  }

  /** The rest, from the first partition on whose bytes had to be waited for. */
  async #goOn(from: number, first: Promise<void>): Promise<ReadPass<Slice>> {
    await first;
    for (let index = from; index < this.#wanted.length; index++) {
      await (this.#one(this.#wanted[index] as FetchPartition) ?? this.#afterStep(index));
    }
    return this.#end();
  }

  #afterStep(index: number): Promise<void> | undefined {
    return (index + 1) % STEP_PARTITIONS === 0 ? this.#nextStep() : undefined;
  }

  #end(): ReadPass<Slice> {
    this.#count(-this.#countedBytes);
    return { answers: this.#answers, slices: this.#slices };
  }

  /**
   * One partition's response; a promise only when its bytes have to be waited for. Never rejects.
   */
  #one(entry: FetchPartition): Promise<void> | undefined {
    const target = resolveTarget(this.#broker, entry, this.#access);
    if (!target.ok && "forbidden" in target) {
      const { error, message } = wireErrorOf(target.forbidden);
      this.#answers.push(refuse(entry, error, message));
      return undefined;
    }
    if (!target.ok) {
      this.#answers.push(
        "leaderEnd" in target
          ? {
              ...found(entry, target.partition, undefined),
              divergingEpoch: target.leaderEnd.epoch,
              divergingEndOffset: target.leaderEnd.endOffset,
            }
          : this.#refuse(entry, target.error, target.message),
      );
      return undefined;
    }
    const { partition } = target;
    const isolation = this.#isolation;
    const isFirst = this.#slices.size === 0;
    const isEmpty = partition.availableBytes(entry.fetchOffset, isolation) === 0;
    if (this.#bytesLeft < (isFirst ? 0 : 1) || isEmpty) {
      this.#answers.push(found(entry, partition, undefined));
      return undefined;
    }
    const roomBytes = Math.min(this.#bytesLeft, this.#responses.roomBytes);
    const maxBytes = Math.min(entry.maxBytes, Math.max(roomBytes, 0));
    this.#count(maxBytes);
    const fail = (error: unknown): void => this.#failed(entry, error, maxBytes);
    try {
      const range = { offset: entry.fetchOffset, maxBytes, minOneBatch: isFirst };
      const slice = this.#read(partition, { ...range, isolation });
      if (slice instanceof Promise) {
        const took = (later: Slice): void => {
          this.#broker.figures.readBytes.disk += later.sizeBytes;
          this.#took(target, entry, { slice: later, maxBytes });
        };
        return slice.then(took, fail);
      }
      this.#broker.figures.readBytes.tail += slice.sizeBytes;
      this.#took(target, entry, { slice, maxBytes });
    } catch (error) {
      fail(error);
    }
    return undefined;
  }

  #took(
    { partition }: { readonly partition: Partition },
    entry: FetchPartition,
    { slice, maxBytes }: { readonly slice: Slice; readonly maxBytes: number },
  ): void {
    this.#count(slice.sizeBytes - maxBytes);
    partition.traffic.fetched(slice.sizeBytes);
    const answer = found(entry, partition, slice);
    this.#answers.push(answer);
    if (slice.sizeBytes > 0) {
      this.#slices.set(answer, slice);
      this.#bytesLeft -= slice.sizeBytes;
    }
  }

  #failed(entry: FetchPartition, error: unknown, maxBytes: number): void {
    this.#count(-maxBytes);
    const { error: name, message } = wireErrorOf(error);
    this.#answers.push(this.#refuse(entry, name, message));
  }

  /**
   * With who leads now, so that the reader need not ask (KIP-951). The reader can get the records
   * from an intact replica.
   */
  #refuse(entry: FetchPartition, error: WireErrorName, message: string): FetchedPartition {
    const { topicId, partition } = entry;
    const { partitions } = this.#broker;
    const isReplaced = partitions.hosted(topicId, partition)?.leader?.handsOver() === true;
    const leader = partitions.currentLeader(topicId, partition);
    return { ...refuse(entry, isReplaced ? "KAFKA_STORAGE_ERROR" : error, message), ...leader };
  }

  #count(bytes: number): void {
    this.#countedBytes += bytes;
    this.#responses.count(bytes);
  }
}

function found(
  entry: FetchPartition,
  partition: Partition,
  slice: LogSlice | undefined,
): FetchedPartition {
  return {
    topicId: entry.topicId,
    partition: entry.partition,
    errorCode: 0,
    highWatermark: partition.highWatermark,
    lastStableOffset: partition.lastStableOffset,
    logStartOffset: partition.logStartOffset,
    recordsLength: slice?.sizeBytes ?? 0,
    leaderId: partition.leaderId,
    leaderEpoch: partition.leaderEpoch,
    divergingEpoch: -1,
    divergingEndOffset: -1,
    errorMessage: null,
  };
}

function refuse(
  entry: FetchPartition,
  error: WireErrorName,
  errorMessage: string,
): FetchedPartition {
  return {
    topicId: entry.topicId,
    partition: entry.partition,
    errorCode: errorCode(error),
    highWatermark: -1,
    lastStableOffset: -1,
    logStartOffset: -1,
    recordsLength: 0,
    leaderId: -1,
    leaderEpoch: -1,
    divergingEpoch: -1,
    divergingEndOffset: -1,
    errorMessage,
  };
}
