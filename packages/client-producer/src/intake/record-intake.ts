// The way of a call's records into their batches: topic metadata, partition, size, room in the
// buffer. With all at hand it is one synchronous step; else the call waits in line, first come,
// first served within its partition.

import { AbortSource, type TopicMetadata } from "@millrace/client-core";
import {
  isMillraceError,
  type MillraceError,
  RECORD_BATCH_HEADER_BYTES,
  RecordBatchBuilder,
  reasonOf,
} from "@millrace/protocol";
import type { AbortSignalLike, ClientRuntime, Clock, Timer } from "@millrace/runtime";
import { type InContext, YoungMap } from "@millrace/runtime";
import type { Accumulator, Destination } from "../batches/accumulator.js";
import { deliveryError } from "../batches/delivery-errors.js";
import type { Freezes } from "../batches/freezes.js";
import type { ClusterPort } from "../cluster-port.js";
import { ANY_PARTITION, type BufferSpace, type SpaceWaiter } from "./buffer-space.js";
import { choosePartition, isPlacedByKey, type Partitioner } from "./partitioner.js";
import { makeFit } from "./record-marks.js";
import { refuseAll, type SendCall, SingleCall } from "./send-calls.js";
import { awaitsClock, correctSlowClock } from "./slow-clock.js";
import { exceedsMetadata } from "./stale-metadata.js";
import type { TakenRecord } from "./taken-record.js";

/** More calls than this may not wait at once; each holds its records. */
export const WAITING_SENDS_MAX = 1_000_000;
/** Only a short timer shows how long the process was frozen. */
const TIMER_MS_MAX = 1_000;

export interface IntakeOptions {
  readonly clock: Clock;
  readonly brokerClock?: ClusterPort["brokerClock"];
  readonly accumulator: Accumulator;
  readonly space: BufferSpace;
  readonly partitioner: Partitioner;
  /** Given for a user's partitioner, which runs in the context of its send even after a wait. */
  readonly contexts?: ClientRuntime["contexts"];
  /** How long a record may wait, for metadata and room together. */
  readonly maxWaitMs: number;
  /** The times that `maxWaitMs` leaves out. */
  readonly freezes?: Freezes | undefined;
  /** The producer compresses records that exceed their topic's limit. */
  readonly mayCompress: boolean;
  cachedTopic(name: string): TopicMetadata | undefined;
  /**
   * Asks the cluster, past the cache. Retries until `signal` aborts; `onFailure` receives the cause
   * of each failed attempt.
   */
  findTopic(
    name: string,
    search: { readonly signal: AbortSignalLike; onFailure(error: unknown): void },
  ): Promise<TopicMetadata>;
  /** Why the buffer does not get empty, if that is known. */
  lastError(): unknown;
  /** A record is in its batch: it may be time to send. */
  onBuffered(): void;
  /** The buffer is full: a reason to send what is there. */
  onFull(): void;
}

/** Calls that wait for the metadata of one topic. */
interface TopicLine {
  readonly calls: Set<SendCall>;
  readonly search: AbortSource;
  lastError: unknown;
}

interface Waiting {
  /**
   * Monotonic time at which `send` was called; for a list, at which its next record's turn came.
   */
  readonly sinceMs: number;
  leaveLine(): void;
  /** Returns the reason why the wait failed. */
  error(): MillraceError;
}

export class RecordIntake {
  readonly #options: IntakeOptions;
  readonly #lines = new YoungMap<string, TopicLine>();
  /** All who wait, in either line: the one that has waited longest comes first. */
  readonly #waiting = new YoungMap<SendCall, Waiting>();
  readonly #flushes = new Set<{ readonly pending: Set<SendCall>; readonly done: () => void }>();
  readonly #contextOf = new WeakMap<SendCall, InContext>();
  #timer: Timer | undefined;
  #closedError: ((topic: string) => MillraceError) | undefined;

  constructor(options: IntakeOptions) {
    this.#options = options;
  }

  get waitingCount(): number {
    return this.#waiting.size;
  }

  /** The topics whose metadata is being waited for. */
  get awaitedTopics(): Iterable<string> {
    return this.#lines.keys();
  }

  /** Each of the call's records ends in a batch or is refused, perhaps before this returns. */
  submit(call: SendCall): void {
    const { topic } = call;
    if (this.#closedError !== undefined) {
      refuseAll(call, this.#closedError(topic));
      return;
    }
    const line = this.#lines.get(topic);
    const metadata = line === undefined ? this.#options.cachedTopic(topic) : undefined;
    const { brokerClock } = this.#options;
    if (
      metadata === undefined ||
      call.some((record) => exceedsMetadata(record, metadata) || awaitsClock(record, brokerClock))
    ) {
      this.#waitForTopic(call, line ?? this.#startSearch(topic));
    } else {
      this.#appendAll(call, metadata);
    }
  }

  /**
   * Takes a call out of its line. Returns false when it waits nowhere: its records are in batches.
   */
  withdraw(call: SendCall): boolean {
    const waiting = this.#waiting.get(call);
    if (waiting === undefined) {
      return false;
    }
    waiting.leaveLine();
    this.#left(call);
    return true;
  }

  /** Resolves once all who wait now have their records in batches, or refused. */
  whenDecided(): Promise<void> {
    if (this.#waiting.size === 0) {
      return Promise.resolve();
    }
    return new Promise((done) =>
      this.#flushes.add({ pending: new Set(this.#waiting.keys()), done }),
    );
  }

  /** Refuses all who wait, and all who come. */
  close(error: (topic: string) => MillraceError): void {
    this.#closedError = error;
    for (const call of [...this.#waiting.keys()]) {
      if (this.withdraw(call)) {
        refuseAll(call, error(call.topic));
      }
    }
    this.#timer?.cancel();
  }

  #startSearch(topic: string): TopicLine {
    const line: TopicLine = { calls: new Set(), search: new AbortSource(), lastError: undefined };
    this.#lines.set(topic, line);
    const onFailure = (error: unknown): void => {
      line.lastError = error;
    };
    this.#options.findTopic(topic, { signal: line.search.signal, onFailure }).then(
      (metadata) => this.#endSearch(topic, line, (call) => this.#appendAll(call, metadata)),
      (error: unknown) =>
        this.#endSearch(topic, line, (call) => refuseAll(call, asRefusal(topic, error))),
    );
    return line;
  }

  #endSearch(topic: string, line: TopicLine, decide: (call: SendCall) => void): void {
    for (const call of line.calls) {
      line.calls.delete(call);
      decide(call);
      if (call.record === undefined) {
        this.#left(call);
      }
    }
    // All of this was one step: calls made from now on come behind those that were in the line.
    this.#dropLine(topic, line);
  }

  #dropLine(topic: string, line: TopicLine): void {
    if (this.#lines.get(topic) === line) {
      this.#lines.delete(topic);
    }
  }

  #waitForTopic(call: SendCall, line: TopicLine): void {
    const { topic } = call;
    line.calls.add(call);
    this.#wait(call, {
      leaveLine: () => {
        line.calls.delete(call);
        if (line.calls.size === 0) {
          this.#dropLine(topic, line);
          line.search.abort(undefined);
        }
      },
      error: () => {
        const problem = `the topic's metadata did not arrive within ${this.#options.maxWaitMs} ms`;
        return tooLong(topic, "DELIVERY_TIMEOUT", problem, line.lastError);
      },
    });
  }

  /** Puts the records into batches, until none is left or one has to wait for room. */
  #appendAll(call: SendCall, topic: TopicMetadata): void {
    const destination = this.#destinationOf(call, topic);
    for (
      let bytes = this.#nextBytes(call, topic);
      bytes !== undefined;
      bytes = this.#nextBytes(call, topic)
    ) {
      if (!this.#options.space.tryReserve(bytes)) {
        this.#waitForRoom(call, topic, bytes);
        return;
      }
      this.#append(call, topic, bytes, destination);
    }
  }

  #destinationOf(call: SendCall, { maxMessageBytes, name }: TopicMetadata): Destination {
    return this.#options.accumulator.destination(name, maxMessageBytes, this.#sinceMs(call));
  }

  /** Returns the start of the call's delivery timeout, which includes the time in line. */
  #sinceMs(call: SendCall): number {
    return this.#waiting.get(call)?.sinceMs ?? this.#options.clock.monotonicMs();
  }

  /**
   * At most this many bytes the next record takes that fits the topic; those that do not are
   * refused.
   */
  #nextBytes(call: SendCall, topic: TopicMetadata): number | undefined {
    for (let { record } = call; record !== undefined; { record } = call) {
      correctSlowClock(record, this.#options.brokerClock);
      const bytes = RecordBatchBuilder.estimateBytes(record);
      const problem =
        bytes + RECORD_BATCH_HEADER_BYTES > topic.maxMessageBytes
          ? makeFit(record, topic, this.#options.mayCompress)
          : undefined;
      if (problem === undefined) {
        return bytes;
      }
      call.refused(problem);
    }
    return undefined;
  }

  #append(call: SendCall, topic: TopicMetadata, bytes: number, destination: Destination): void {
    const { accumulator, partitioner, space } = this.#options;
    const record = call.record as TakenRecord;
    let usedBytes = 0;
    try {
      const partition =
        this.#options.contexts === undefined
          ? choosePartition(record, topic.partitions, partitioner)
          : this.#chooseInContext(call, topic);
      const batch = accumulator.append(destination, partition, record, bytes);
      usedBytes = batch.lastRecordBytes;
      batch.hasRecordIds ||= record.recordId !== undefined;
      call.appended(batch);
      this.#options.onBuffered();
    } catch (error) {
      call.refused(asRefusal(topic.name, error));
    } finally {
      // Releases the excess of the estimate, or all of it if the record was not added.
      space.release(bytes - usedBytes);
    }
  }

  #chooseInContext(call: SendCall, { partitions }: TopicMetadata): number {
    const choose = (): number =>
      choosePartition(call.record as TakenRecord, partitions, this.#options.partitioner);
    return this.#contextOf.get(call)?.(choose) ?? choose();
  }

  #waitForRoom(call: SendCall, topic: TopicMetadata, bytes: number): void {
    const { lastError, maxWaitMs, onFull, space } = this.#options;
    const waiter: SpaceWaiter & { nextBytes: number | undefined } = {
      topic: topic.name,
      partition: this.#partitionOf(call, topic),
      nextBytes: bytes,
      admit: () => {
        this.#append(call, topic, waiter.nextBytes ?? 0, this.#destinationOf(call, topic));
        waiter.nextBytes = this.#nextBytes(call, topic);
        if (waiter.nextBytes === undefined) {
          this.#left(call);
        } else {
          // The timeout restarts with each record of a list, and so does its place in `#waiting`.
          this.#waiting.delete(call);
          this.#wait(call, waiting);
        }
      },
    };
    const waiting = {
      leaveLine: () => space.cancel(waiter),
      error: () => {
        const problem = `the buffer stayed full for ${maxWaitMs} ms`;
        return tooLong(call.topic, "BUFFER_FULL", problem, lastError());
      },
    };
    this.#wait(call, waiting);
    if (call.record !== undefined) {
      space.wait(waiter);
    }
    onFull();
  }

  /** A partitioner with a state is asked only when the record has room. */
  #partitionOf(call: SendCall, { partitions }: TopicMetadata): number {
    const { partitioner } = this.#options;
    const record = call.record as TakenRecord;
    if (!(call instanceof SingleCall)) {
      return ANY_PARTITION;
    }
    return isPlacedByKey(record, partitioner)
      ? partitioner.partition(record, partitions.length)
      : (record.partition ?? ANY_PARTITION);
  }

  /** A call that changes from one line to the other keeps its time. */
  #wait(call: SendCall, waiting: Omit<Waiting, "sinceMs">): void {
    const { contexts } = this.#options;
    if (contexts !== undefined && !this.#contextOf.has(call)) {
      this.#contextOf.set(call, contexts.capture());
    }
    this.#waiting.set(call, { ...waiting, sinceMs: this.#sinceMs(call) });
    if (this.#waiting.size > WAITING_SENDS_MAX) {
      this.withdraw(call);
      refuseAll(call, tooLong(call.topic, "BUFFER_FULL", "too many calls wait already"));
    }
    this.#armTimer();
  }

  #left(call: SendCall): void {
    this.#waiting.delete(call);
    for (const flush of this.#flushes) {
      flush.pending.delete(call);
      if (flush.pending.size === 0) {
        this.#flushes.delete(flush);
        flush.done();
      }
    }
  }

  #armTimer(): void {
    const { clock, freezes } = this.#options;
    const [first] = this.#waiting.values();
    if (this.#timer !== undefined || first === undefined) {
      return;
    }
    const nowMs = clock.monotonicMs();
    const delayMs = Math.min(Math.max(0, this.#endOf(first.sinceMs) - nowMs), TIMER_MS_MAX);
    const onTime = (): void => {
      this.#timer = undefined;
      freezes?.noteTimer(nowMs + delayMs, clock.monotonicMs());
      this.#refuseLate(clock.monotonicMs());
      this.#armTimer();
    };
    this.#timer = clock.setTimer(delayMs, onTime);
  }

  #endOf(sinceMs: number): number {
    const { freezes, maxWaitMs } = this.#options;
    return (freezes?.shift(sinceMs) ?? sinceMs) + maxWaitMs;
  }

  #refuseLate(nowMs: number): void {
    for (const [call, waiting] of this.#waiting) {
      if (this.#endOf(waiting.sinceMs) > nowMs) {
        return;
      }
      this.withdraw(call);
      refuseAll(call, waiting.error());
    }
  }
}

/** `cause` is the reason for the timeout, if known. */
function tooLong(
  topic: string,
  code: "BUFFER_FULL" | "DELIVERY_TIMEOUT",
  problem: string,
  cause?: unknown,
): MillraceError {
  const message = cause === undefined ? problem : `${problem}: ${reasonOf(cause)}`;
  return deliveryError({ code, message, cause, definite: true, topic });
}

export function asRefusal(topic: string, error: unknown): MillraceError {
  if (isMillraceError(error) && error.details["definite"] === true) {
    return error;
  }
  const code = isMillraceError(error) ? error.code : "INVALID_ARGUMENT";
  return deliveryError({ code, message: reasonOf(error), cause: error, definite: true, topic });
}
