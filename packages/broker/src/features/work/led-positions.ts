// A leader measures positions in its partitions: the records that follow each, and the age of the first.
// Repeated questions read that record only once.

import { errorCode, type Offset, type RequestOf, type ResponseOf } from "@millrace/protocol";
import { Mutex } from "@millrace/runtime";
import type { Needs } from "../../broker-services.js";
import { openRecords } from "../../coordinators/group-lags.js";
import { firstRecordFrom } from "../../handlers/records/first-record.js";
import { Arrivals } from "../../partitions/arrivals.js";
import { inParallel } from "../../partitions/in-parallel.js";
import type { Partition } from "../../partitions/partition.js";
import type { Steps } from "../../requests/caller.js";
import { within } from "../../util/within.js";

export type Position = RequestOf<"describePositions">["positions"][number];
export type Measure = ResponseOf<"describePositions">["positions"][number];

/** A response waits this long for records. Downloads go on, and serve the next question. */
const READ_TIMEOUT_MS = 1_000;

/** The first record behind a position. */
interface FirstRecord {
  /** When a question first found offsets there, by the monotonic clock. */
  readonly seenAtMs: number;
  timestamp?: number;
  /** No record lies before this offset. */
  emptyTo?: Offset;
  reading?: Promise<void> | undefined;
}

const nothing = { errorCode: 0, endOffset: 0, lag: 0, hasRecord: false, ageMs: null, waitMs: 0 };

export class LedPositions {
  readonly #broker: Needs<"partitions" | "runtime">;
  readonly #arrivals: Arrivals;
  readonly #downloads = new Mutex();
  #records = new Map<string, FirstRecord>();
  #olderRecords = new Map<string, FirstRecord>();

  constructor(broker: Needs<"partitions" | "runtime">) {
    this.#broker = broker;
    this.#arrivals = new Arrivals(broker.runtime.clock);
  }

  /** Forgets the positions that no question has named since the previous call. */
  forgetUnused(): void {
    [this.#olderRecords, this.#records] = [this.#records, new Map()];
  }

  async measure(positions: readonly Position[], steps: Steps): Promise<Measure[]> {
    const { partitions, runtime } = this.#broker;
    const endMs = runtime.clock.monotonicMs() + READ_TIMEOUT_MS;
    const measures: Measure[] = [];
    const asked = new Set<Partition>();
    await inParallel([...positions.entries()], async ([index, position]) => {
      const lookup = partitions.find(position.topicId, position.partition);
      if (!lookup.ok || lookup.partition.leader?.isCaughtUp === false) {
        const error = lookup.ok ? "OFFSET_NOT_AVAILABLE" : lookup.error;
        measures[index] = { ...nothing, errorCode: errorCode(error) };
      } else {
        asked.add(lookup.partition);
        measures[index] = await this.#measure(lookup.partition, position.offset, endMs);
      }
      await steps.next();
    });
    for (const partition of asked) {
      this.#arrivals.note(partition);
    }
    return measures;
  }

  async #measure(partition: Partition, offset: Offset, endMs: number): Promise<Measure> {
    const { clock } = this.#broker.runtime;
    const { count: lag, end, from } = openRecords(partition, offset);
    // A group that has passed the markers behind the last record is at the end.
    const endOffset = Math.max(end, offset <= partition.highWatermark ? offset : 0);
    if (lag === 0) {
      return { ...nothing, endOffset };
    }
    const first = this.#recordAt(partition, from);
    const hasRecord = (): boolean => (first.emptyTo ?? 0) < end;
    const leftMs = endMs - clock.monotonicMs();
    if (first.timestamp === undefined && hasRecord() && leftMs > 0) {
      first.reading ??= this.#read(partition, from, first).finally(() => {
        first.reading = undefined;
      });
      // Consumers report a record that cannot be read.
      await within(clock, leftMs, first.reading).catch(() => undefined);
    }
    const { seenAtMs, timestamp } = first;
    if (timestamp === undefined) {
      return { ...nothing, endOffset, lag, hasRecord: hasRecord() };
    }
    const ageMs = Math.max(0, Math.round(clock.nowMs() - timestamp));
    // A timestamp in the future says nothing about the wait.
    const seenMs = Math.round(clock.monotonicMs() - seenAtMs);
    const waitMs = Math.max(seenMs, this.#arrivals.ageMs(partition, from, timestamp));
    return { errorCode: 0, endOffset, lag, hasRecord: true, ageMs, waitMs };
  }

  #recordAt({ leaderEpoch, partition, topicId }: Partition, offset: Offset): FirstRecord {
    const key = `${topicId} ${partition} ${leaderEpoch} ${offset}`;
    const first = this.#records.get(key) ??
      this.#olderRecords.get(key) ?? { seenAtMs: this.#broker.runtime.clock.monotonicMs() };
    this.#records.set(key, first);
    return first;
  }

  async #read(partition: Partition, offset: Offset, first: FirstRecord): Promise<void> {
    const { lastStableOffset: endOffset, wholeLog } = partition;
    if (wholeLog.needsDownload(offset)) {
      // A prefetch does not begin while the cache of blocks is full, but a read does.
      const range = { offset, endOffset, maxBytes: 1, minOneBatch: true };
      (await this.#downloads.run(() => wholeLog.read(range))).release?.();
    }
    const found = await firstRecordFrom(partition, offset, this.#broker.runtime.compute);
    if (found === undefined) {
      first.emptyTo = endOffset;
    } else if (found.timestamp >= 0) {
      first.timestamp = found.timestamp;
    }
  }
}
