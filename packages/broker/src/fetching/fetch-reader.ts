// One reading pass of a fetch: partition after partition within the byte bounds, each with its
// response or why it cannot be read. Waits for nothing but the disk. When there is something to
// read is the fetch handler's.

import { errorCode, type MillraceError, type WireErrorName, wireErrors } from "@millrace/protocol";
import { Budget } from "@millrace/runtime";
import type { EpochEnd, LogSlice } from "@millrace/storage";
import type { Needs } from "../broker-services.js";
import { ensureDownload, type ReadPosition } from "../partitions/ensure-download.js";
import { type Isolation, type Partition, UNCOMMITTED } from "../partitions/partition.js";
import { damageEndOf } from "../partitions/whole-log.js";
import { divergence } from "../replication/follower-step.js";
import type { Access } from "../security/access.js";
import { wireErrorOf } from "../util/wire-error.js";
import type { FetchedPartition, FetchPartition } from "./fetch-session.js";
import { Misfits } from "./full-response.js";

type Services = Needs<"config" | "figures" | "partitions" | "responses">;

export type FetchTarget =
  | { readonly ok: true; readonly partition: Partition }
  | { readonly ok: false; readonly error: WireErrorName; readonly message: string }
  /** The caller may not read the partition, and gets no details of it. */
  | { readonly ok: false; readonly forbidden: MillraceError }
  /** The reader has read what is gone since: there its log leaves this one (KIP-320). */
  | { readonly ok: false; readonly partition: Partition; readonly leaderEnd: EpochEnd };

/** The partition to read, or why it cannot be read from there. */
export function resolveTarget(
  broker: Services,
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
  const leaderEnd = divergence(partition.wholeLog, entry);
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

/**
 * Why nothing can be read where there were records once: a wait for new ones there would never end.
 */
function damageAt(partition: Partition, offset: number): string | undefined {
  const { damage } = partition.log;
  return damage !== undefined &&
    offset < partition.highWatermark &&
    !partition.wholeLog.isRemote(offset) &&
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
const STEP_PARTITIONS = new Budget("fetch.step.partitions", 256);
/** Disk reads of one fetch that overlap. The pool's other threads stay free for syncs. */
const READS_AT_ONCE = new Budget("fetch.reads", 4);

/**
 * Reads the partitions in order while bytes are left; the first batch of all comes however
 * large. In one step as long as all is in memory and the partitions are few. The bytes that it
 * reads count as pending responses until it ends; then its connection counts what it sends.
 */
export class FetchReader<Slice extends LogSlice> {
  readonly #broker: Services;
  readonly #wanted: readonly FetchPartition[];
  readonly #access: Access;
  readonly #isolation: Isolation;
  readonly #responses: Services["responses"];
  readonly #answers: FetchedPartition[] = [];
  readonly #slices = new Map<FetchedPartition, Slice>();
  /** The disk reads in flight beside the loop. */
  readonly #reading = new Set<Promise<void>>();
  readonly #read: ReadPartition<Slice>;
  readonly #nextStep: () => Promise<void> | undefined;
  readonly #misfits: Misfits;
  /** The wanted offsets that are only in the object store. */
  #remote: ReadPosition[] | undefined;
  #bytesLeft: number;
  #countedBytes = 0;

  /** `nextStep` is called between steps: the reader continues when its promise resolves. */
  constructor(
    broker: Services,
    request: {
      readonly wanted: readonly FetchPartition[];
      readonly maxBytes: number;
      readonly access: Access;
      readonly isolation: Isolation;
      readonly read: ReadPartition<Slice>;
      /** The response budget of the reader's kind of connection. */
      readonly responses: Services["responses"];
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
    this.#misfits = new Misfits(this.#bytesLeft);
  }

  run(): ReadPass<Slice> | Promise<ReadPass<Slice>> {
    for (let index = 0; index < this.#wanted.length; index++) {
      const wait = this.#readPartition(index) ?? this.#afterStep(index);
      if (wait !== undefined) {
        return this.#goOn(index + 1, wait);
      }
    }
    return this.#reading.size === 0 ? this.#end() : this.#goOn(this.#wanted.length, undefined);
  }

  /** Reads the partitions behind the first wait. */
  async #goOn(from: number, first: Promise<void> | undefined): Promise<ReadPass<Slice>> {
    await first;
    for (let index = from; index < this.#wanted.length; index++) {
      const wait = this.#readPartition(index) ?? this.#afterStep(index);
      if (wait !== undefined) {
        await wait;
      }
    }
    await Promise.all(this.#reading);
    return this.#end();
  }

  #afterStep(index: number): Promise<void> | undefined {
    return (index + 1) % STEP_PARTITIONS.limit === 0 ? this.#nextStep() : undefined;
  }

  #end(): ReadPass<Slice> {
    this.#count(-this.#countedBytes);
    if (this.#remote !== undefined) {
      ensureDownload(this.#remote);
    }
    return { answers: this.#answers, slices: this.#slices };
  }

  /** Begins one partition's response. Returns a promise if the next must wait. Never rejects. */
  #readPartition(index: number): Promise<void> | undefined {
    const entry = this.#wanted[index] as FetchPartition;
    const target = resolveTarget(this.#broker, entry, this.#access);
    if (!target.ok) {
      this.#answers[index] = this.#unreadable(entry, target);
      return undefined;
    }
    const { partition } = target;
    if (partition.wholeLog.isRemote(entry.fetchOffset)) {
      this.#remote ??= [];
      this.#remote.push({ partition, offset: entry.fetchOffset });
    }
    const isolation = this.#isolation;
    const isFirst = this.#slices.size === 0;
    const hasRoom = isFirst ? this.#bytesLeft >= 0 : !this.#isFull;
    const availableBytes = hasRoom ? partition.availableBytes(entry.fetchOffset, isolation) : 0;
    // The read reports a failed download.
    if (availableBytes === 0 && partition.wholeLog.prepare(entry.fetchOffset) !== "failed") {
      this.#answers[index] = found(entry, partition, undefined);
      return undefined;
    }
    const roomBytes = Math.min(this.#bytesLeft, this.#responses.roomBytes);
    const maxBytes = Math.min(entry.maxBytes, Math.max(roomBytes, 0));
    this.#reserve(maxBytes);
    const took = (slice: Slice, source: "disk" | "tail"): void => {
      this.#reserve(slice.sizeBytes - maxBytes);
      this.#broker.figures.readBytes[source] += slice.sizeBytes;
      partition.traffic.fetched(slice.sizeBytes);
      const answer = found(entry, partition, slice);
      this.#answers[index] = answer;
      if (slice.sizeBytes > 0) {
        this.#slices.set(answer, slice);
      } else {
        this.#misfits.add({ partitionBytes: entry.maxBytes, roomBytes });
      }
    };
    const fail = (error: unknown): void => {
      this.#reserve(-maxBytes);
      const { error: name, message } = wireErrorOf(error);
      const damageEndOffset = damageEndOf(error) ?? -1;
      this.#answers[index] = { ...this.#refuse(entry, name, message), damageEndOffset };
    };
    try {
      const range = { offset: entry.fetchOffset, maxBytes, minOneBatch: isFirst, isolation };
      const slice = this.#read(partition, range);
      if (slice instanceof Promise) {
        const read = slice.then((later) => took(later, "disk"), fail);
        return isFirst ? read : this.#overlap(read, entry.maxBytes);
      }
      took(slice, "tail");
    } catch (error) {
      fail(error);
    }
    return undefined;
  }

  get #isFull(): boolean {
    return this.#bytesLeft <= 0 || this.#misfits.areTooMany;
  }

  /** Lets the next partition begin beside a read, while the bounds have room for a whole one. */
  #overlap(read: Promise<void>, nextBytes: number): Promise<void> | undefined {
    const tracked = read.then(() => void this.#reading.delete(tracked));
    this.#reading.add(tracked);
    return this.#whenRoomFor(nextBytes);
  }

  #whenRoomFor(bytes: number): Promise<void> | undefined {
    const roomBytes = Math.min(this.#bytesLeft, this.#responses.roomBytes);
    const hasRoom = this.#reading.size < READS_AT_ONCE.limit && roomBytes >= bytes;
    return hasRoom || this.#reading.size === 0
      ? undefined
      : Promise.race(this.#reading).then(() => this.#whenRoomFor(bytes));
  }

  #unreadable(entry: FetchPartition, target: Exclude<FetchTarget, { ok: true }>): FetchedPartition {
    if ("forbidden" in target) {
      const { error, message } = wireErrorOf(target.forbidden);
      return refuse(entry, error, message);
    }
    return "leaderEnd" in target
      ? {
          ...found(entry, target.partition, undefined),
          divergingEpoch: target.leaderEnd.epoch,
          divergingEndOffset: target.leaderEnd.endOffset,
        }
      : this.#refuse(entry, target.error, target.message);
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

  #reserve(bytes: number): void {
    this.#bytesLeft -= bytes;
    this.#count(bytes);
  }

  #count(bytes: number): void {
    this.#countedBytes += bytes;
    this.#responses.count(bytes);
  }
}

export function found(
  entry: Pick<FetchPartition, "partition" | "topicId">,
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
    damageEndOffset: -1,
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
    damageEndOffset: -1,
    errorMessage,
  };
}
