// The reads and waits of all HTTP readers on this node. Readers at the same position share one
// wait, one fetch and one encoded result. Each leader's reads take turns, which bounds the memory
// for batches and gives other clients the event loop in between.

import {
  type BatchHeader,
  batchHeaders,
  countsFor,
  errorName,
  isMillraceError,
  MillraceError,
  RecordWalker,
  readers,
} from "@millrace/protocol";
import { Budget, yieldToEventLoop } from "@millrace/runtime";
import { type Encoding, encodeLine, type RecordAt } from "../lines/encode-line.js";
import { isLarge, LargeLines, noRoom } from "../lines/large-lines.js";
import type { HttpApiBroker } from "../services.js";
import { inChunks } from "./chunks.js";
import { ConfirmedEnds } from "./confirmed-ends.js";
import type { Position } from "./cursor.js";
import { movedWitness, unseenBefore } from "./cursor-witnesses.js";
import { type Fetched, fetchAt, type LeaderPositions } from "./leader-reads.js";
import { OpenedBatches } from "./opened-batches.js";

export interface ReadOptions {
  readonly encoding: Encoding;
  readonly maxRecords: number;
}

export interface EncodedRecord {
  /** The pieces of the record's line. */
  readonly json: Iterable<string>;
  /** The size of the line, or of the record if that is large. */
  readonly sizeBytes: number;
  /** The line must never be in memory as a whole. */
  readonly isLarge: boolean;
  /** The position behind the record. */
  readonly next: Position;
}

export interface PartitionRead {
  readonly records: readonly EncodedRecord[];
  /** The position behind the records, and behind what no reader sees, such as markers. */
  readonly next: Position;
  readonly isAtEnd: boolean;
  /** The reader is at the end only until an open transaction has ended. */
  readonly isBlocked?: boolean;
  /** The reason why nothing can be read at `next`. */
  readonly error?: MillraceError;
  /** The offset at which the log stops being the one that the reader has read. */
  readonly divergesAt?: number;
}

/** A reader checks its login and the topic's partitions at least this often. */
export const WAIT_MS = 5_000;
/** The time between two reads of a reader that cannot wait at the leader. */
export const POLL_MS = 200;
/** A connection between nodes carries 256 requests. Readers beyond this limit poll. */
const REMOTE_WAITS_MAX = 200;

/** A read ends with the first record beyond this size of JSON. */
const READ_BYTES = new Budget("http.read.bytes", 256 * 1024);
/** Reads shrink to this size while many are queued, or responses wait for slow clients. */
const SMALL_READ_BYTES = 32 * 1024;
/** Beyond this many queued reads, other clients get a pause after each one. */
const CROWD = 32;
const HELD_BYTES_MAX = 16 * 1024 * 1024;

const keyOf = ({ leader, positions, topicId }: LeaderPositions): string =>
  `${leader} ${topicId} ${positions.map((at) => `${at.partition}.${at.offset}.${at.epoch}`).join()}`;

const placeOf = (topicId: string, { offset, partition }: Position): string =>
  `${topicId} ${partition} ${offset}`;

/** Markers and aborted records come as batches without records, and exist by now. */
function witnessOf(header: BatchHeader, nowMs: number): Position["witness"] {
  const {
    baseOffset: offset,
    isControl,
    lastOffset,
    maxTimestamp: timestamp,
    recordCount,
  } = header;
  return isControl || recordCount === 0 || timestamp < 0
    ? unseenBefore(lastOffset + 1, Math.ceil(nowMs))
    : { offset, timestamp, latest: timestamp };
}

export class SharedReads {
  readonly ends: ConfirmedEnds;
  readonly #broker: HttpApiBroker;
  readonly #batches: OpenedBatches;
  readonly #largeLines = new LargeLines();
  /** The reads that have not begun. A reader must not join a later stage, which may be stale. */
  readonly #queued = new Map<string, Promise<PartitionRead[]>>();
  readonly #lastByLeader = new Map<number, Promise<unknown>>();
  readonly #waits = new Map<string, Promise<void>>();
  #remoteWaits = 0;
  #heldBytes = 0;
  #isClosed = false;

  constructor(broker: HttpApiBroker) {
    this.#broker = broker;
    this.ends = new ConfirmedEnds(broker);
    this.#batches = new OpenedBatches(broker.runtime.compute);
  }

  /** The broker is stopping, so readers must end. */
  get isClosed(): boolean {
    return this.#isClosed;
  }

  get #isCrowded(): boolean {
    return this.#queued.size > CROWD;
  }

  close(): void {
    this.#isClosed = true;
  }

  /** Frees the memory that speeds up the next reads. */
  trim(): void {
    this.#batches.clear();
  }

  /** Counts bytes that wait for a client. Returns the function that releases them. */
  hold(bytes: number): () => void {
    this.#heldBytes += bytes;
    return () => {
      this.#heldBytes -= bytes;
    };
  }

  /** Whether a reader that cannot shrink its reads may keep one of this size for its client. */
  mayHold(bytes: number): boolean {
    return bytes <= SMALL_READ_BYTES || this.#heldBytes <= 4 * HELD_BYTES_MAX;
  }

  /**
   * Returns what each position has now. The first partition with records may use the whole read. A
   * failure is the `error` of its partitions.
   */
  read(place: LeaderPositions, options: ReadOptions): Promise<PartitionRead[]> {
    const key = `${options.encoding} ${options.maxRecords} ${keyOf(place)}`;
    const known = this.#queued.get(key);
    if (known !== undefined) {
      return known;
    }
    const read = (async (): Promise<PartitionRead[]> => {
      await this.#lastByLeader.get(place.leader);
      const { clock } = this.#broker.runtime;
      await (this.#isCrowded ? clock.sleep(1) : yieldToEventLoop(clock));
      this.#queued.delete(key);
      return await this.#read(place, options);
    })();
    this.#queued.set(key, read);
    this.#lastByLeader.set(place.leader, read.then(ignore, ignore));
    return read;
  }

  /** Resolves when a position may have records, at the latest after `WAIT_MS`. */
  wait(place: LeaderPositions): Promise<void> {
    const key = keyOf(place);
    const wait = this.#waits.get(key) ?? this.#wait(place).finally(() => this.#waits.delete(key));
    this.#waits.set(key, wait);
    return wait;
  }

  async #wait(place: LeaderPositions): Promise<void> {
    const { nodeId, runtime } = this.#broker;
    const remote = Number(place.leader !== nodeId);
    this.#remoteWaits += remote;
    try {
      await (remote * this.#remoteWaits > REMOTE_WAITS_MAX
        ? runtime.clock.sleep(POLL_MS)
        : fetchAt(this.#broker, place, { maxBytes: 1, maxWaitMs: WAIT_MS }));
    } catch {
      // The read that follows reports a failure that lasts.
      await runtime.clock.sleep(POLL_MS);
    } finally {
      this.#remoteWaits -= remote;
    }
  }

  async #read(
    place: LeaderPositions,
    { encoding, maxRecords }: ReadOptions,
  ): Promise<PartitionRead[]> {
    const isWaiting = (at: Position): boolean =>
      this.#largeLines.isWaiting(placeOf(place.topicId, at));
    const positions = place.positions.filter((at) => !isWaiting(at));
    const reads = place.positions.filter(isWaiting).map((at) => failed([], at, noRoom()));
    if (positions.length === 0) {
      return reads;
    }
    const isTight = this.#isCrowded || this.#heldBytes > HELD_BYTES_MAX;
    const maxBytes = isTight ? SMALL_READ_BYTES : READ_BYTES.limit;
    let fetched: Fetched[];
    try {
      fetched = await fetchAt(this.#broker, { ...place, positions }, { maxBytes, maxWaitMs: 0 });
    } catch (error) {
      return place.positions.map((next) => failed([], next, error));
    }
    const room = { bytes: maxBytes, records: maxRecords };
    for (const [index, each] of fetched.entries()) {
      reads.push(await this.#encode(each, positions[index] as Position, { encoding, room }));
    }
    return reads;
  }

  async #encode(
    { answer, batches }: Fetched,
    from: Position,
    {
      encoding,
      room,
    }: { readonly encoding: Encoding; readonly room: { bytes: number; records: number } },
  ): Promise<PartitionRead> {
    const { divergingEndOffset, errorCode, errorMessage, partition, topicId } = answer;
    if (divergingEndOffset >= 0) {
      const reason = `the records from offset ${divergingEndOffset} on were lost and replaced`;
      const error = new MillraceError("OFFSET_OUT_OF_RANGE", reason);
      return { ...failed([], from, error), divergesAt: divergingEndOffset };
    }
    if (errorCode !== 0) {
      return failed([], from, new MillraceError(errorName(errorCode), errorMessage ?? undefined));
    }
    const topic = this.#broker.controller.image.topicsById.get(topicId)?.name ?? "";
    const records: EncodedRecord[] = [];
    const isFull = (): boolean => room.bytes <= 0 || room.records <= 0;
    const nowMs = this.#broker.runtime.clock.nowMs();
    let next = from;
    try {
      for (const at of batchHeaders(batches)) {
        if (isFull()) {
          break;
        }
        const { lastOffset, leaderEpoch: epoch } = at.header;
        const witness = movedWitness(next.witness, witnessOf(at.header, nowMs), lastOffset + 1);
        const { payload } = await this.#batches.open(`${topicId} ${partition}`, batches, at);
        for (const record = new RecordWalker(at.header, payload); record.next();) {
          if (isFull()) {
            return { records, next, isAtEnd: false };
          }
          if (record.offset >= from.offset && countsFor(readers.history, record, topic)) {
            const line = this.#line(record, { topicId, at: next, encoding });
            next = { partition, offset: record.offset + 1, epoch, witness };
            records.push({ ...line, next });
            room.bytes -= line.sizeBytes;
            room.records -= 1;
          }
        }
        next = { partition, offset: lastOffset + 1, epoch, witness };
      }
    } catch (error) {
      return failed(records, next, error);
    }
    const { highWatermark, lastStableOffset } = answer;
    const isBlocked = lastStableOffset < highWatermark;
    return { records, next, isAtEnd: next.offset >= lastStableOffset, isBlocked };
  }

  /** @throws MillraceError `BROKER_OVERLOADED`, `CORRUPT_MESSAGE` */
  #line(
    record: RecordAt,
    { at, encoding, topicId }: { topicId: string; at: Position; encoding: Encoding },
  ): Omit<EncodedRecord, "next"> {
    if (!isLarge(record)) {
      const line = [...inChunks(encodeLine(at.partition, record, encoding))];
      const sizeBytes = line.reduce((sum, { length }) => sum + length, 0);
      return { json: line, sizeBytes, isLarge: false };
    }
    // The walker moves on before the line is written.
    const kept = { ...record };
    const json = this.#largeLines.admit(placeOf(topicId, at), kept.bytes, () =>
      encodeLine(at.partition, kept, encoding),
    );
    return { json, sizeBytes: kept.end - kept.start, isLarge: true };
  }
}

const ignore = (): void => {};

function failed(records: readonly EncodedRecord[], next: Position, error: unknown): PartitionRead {
  if (!isMillraceError(error)) {
    throw error;
  }
  return { records, next, isAtEnd: false, error };
}
