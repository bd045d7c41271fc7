// The reads and waits of all HTTP readers on this node. Readers at the same position share one
// wait, one fetch and one encoded result. Each leader's reads take turns, which bounds the memory
// for batches and gives other clients the event loop in between.

import { batchHeaders, errorName, isMillraceError, MillraceError } from "@millrace/protocol";
import type { BrokerServices } from "../broker-services.js";
import type { Position } from "./cursor.js";
import { type Fetched, fetchAt, type Place } from "./leader-reads.js";
import { OpenedBatches } from "./opened-batches.js";
import { type Encoding, encodeLine } from "./record-lines.js";

export interface ReadOptions {
  readonly encoding: Encoding;
  readonly maxRecords: number;
}

export interface EncodedRecord {
  readonly json: string;
  /** The position behind the record. */
  readonly next: Position;
}

export interface PartitionRead {
  readonly records: readonly EncodedRecord[];
  /** The position behind the records, and behind what no reader sees, such as markers. */
  readonly next: Position;
  readonly isAtEnd: boolean;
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
const READ_BYTES = 256 * 1024;
/** Reads shrink to this size while many are queued, or responses wait for slow clients. */
const SMALL_READ_BYTES = 32 * 1024;
/** Beyond this many queued reads, other clients get a pause after each one. */
const CROWD = 32;
const HELD_BYTES_MAX = 16 * 1024 * 1024;

const keyOf = ({ leader, positions, topicId }: Place): string =>
  `${leader} ${topicId} ${positions.map((at) => `${at.partition}.${at.offset}.${at.epoch}`).join()}`;

export class SharedReads {
  readonly #broker: BrokerServices;
  readonly #batches: OpenedBatches;
  /** The reads that have not begun. A reader must not join a later stage, which may be stale. */
  readonly #queued = new Map<string, Promise<PartitionRead[]>>();
  readonly #lastByLeader = new Map<number, Promise<unknown>>();
  readonly #waits = new Map<string, Promise<void>>();
  #remoteWaits = 0;
  #heldBytes = 0;
  #turn = 0;
  #isClosed = false;

  constructor(broker: BrokerServices) {
    this.#broker = broker;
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

  /** Returns what each position has now. A failure is the `error` of its partitions. */
  read(place: Place, options: ReadOptions): Promise<PartitionRead[]> {
    const key = `${options.encoding} ${options.maxRecords} ${keyOf(place)}`;
    const known = this.#queued.get(key);
    if (known !== undefined) {
      return known;
    }
    const read = (async (): Promise<PartitionRead[]> => {
      await this.#lastByLeader.get(place.leader);
      const { clock } = this.#broker.runtime;
      await (this.#isCrowded ? clock.sleep(1) : new Promise<void>((done) => clock.defer(done)));
      this.#queued.delete(key);
      return await this.#read(place, options);
    })();
    this.#queued.set(key, read);
    this.#lastByLeader.set(place.leader, read.then(ignore, ignore));
    return read;
  }

  /** Resolves when a position may have records, at the latest after `WAIT_MS`. */
  wait(place: Place): Promise<void> {
    const key = keyOf(place);
    const wait = this.#waits.get(key) ?? this.#wait(place).finally(() => this.#waits.delete(key));
    this.#waits.set(key, wait);
    return wait;
  }

  async #wait(place: Place): Promise<void> {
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

  async #read(place: Place, { encoding, maxRecords }: ReadOptions): Promise<PartitionRead[]> {
    // The first partition with records may use the whole read, so that place rotates.
    const first = this.#turn++ % place.positions.length;
    const positions = [...place.positions.slice(first), ...place.positions.slice(0, first)];
    const isTight = this.#isCrowded || this.#heldBytes > HELD_BYTES_MAX;
    const maxBytes = isTight ? SMALL_READ_BYTES : READ_BYTES;
    let fetched: Fetched[];
    try {
      fetched = await fetchAt(this.#broker, { ...place, positions }, { maxBytes, maxWaitMs: 0 });
    } catch (error) {
      return positions.map((next) => failed([], next, error));
    }
    const room = { bytes: maxBytes, records: maxRecords };
    const reads: PartitionRead[] = [];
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
    const records: EncodedRecord[] = [];
    const isFull = (): boolean => room.bytes <= 0 || room.records <= 0;
    let next = from;
    try {
      for (const at of batchHeaders(batches)) {
        if (isFull()) {
          break;
        }
        const { lastOffset, leaderEpoch: epoch } = at.header;
        for (const record of await this.#batches.open(`${topicId} ${partition}`, batches, at)) {
          if (isFull()) {
            return { records, next, isAtEnd: false };
          }
          if (record.offset >= from.offset) {
            const json = encodeLine(partition, record, encoding);
            next = { partition, offset: record.offset + 1, epoch };
            records.push({ json, next });
            room.bytes -= json.length;
            room.records -= 1;
          }
        }
        next = { partition, offset: lastOffset + 1, epoch };
      }
    } catch (error) {
      return failed(records, next, error);
    }
    return { records, next, isAtEnd: next.offset >= answer.lastStableOffset };
  }
}

const ignore = (): void => {};

function failed(records: readonly EncodedRecord[], next: Position, error: unknown): PartitionRead {
  if (!isMillraceError(error)) {
    throw error;
  }
  return { records, next, isAtEnd: false, error };
}
