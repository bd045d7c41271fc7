// A reader's offsets in its partitions, and the push that follows them. Readers at the same offsets
// share that push, and with it their next position.

import { encodePushTail } from "@millrace/protocol";
import type { LogSlice } from "@millrace/storage";
import type { Isolation, Partition } from "../partitions/partition.js";
import { found } from "./fetch-reader.js";
import type { Round } from "./pushes.js";
import { chunksOf } from "./slice-chunks.js";

/** A reader with more to read takes ordinary fetches, whose cost is small beside their bytes. */
export const PUSH_BYTES_MAX: number = 64 * 1024;

export interface PushOffset {
  readonly partition: Partition;
  readonly leaderEpoch: number;
  readonly offset: number;
}

export interface Push {
  readonly tail: Uint8Array;
  readonly recordBytes: number;
  /** The partitions with records. */
  readonly parts: readonly { readonly partition: Partition; readonly sizeBytes: number }[];
  readonly next: PushPosition;
}

const pushesOfRound = new WeakMap<Round, Map<string, Push | undefined>>();
const ignore = (): void => {};

export class PushPosition {
  readonly places: readonly PushOffset[];
  readonly #isolation: Isolation;
  readonly #key: string;

  /** @param places in an order that is the same for all readers */
  constructor(places: readonly PushOffset[], isolation: Isolation) {
    this.places = places;
    this.#isolation = isolation;
    const texts = places.map(
      ({ leaderEpoch, offset, partition: { partition, topicId } }) =>
        `${topicId} ${partition} ${leaderEpoch} ${offset}`,
    );
    this.#key = `${isolation} ${texts.join()}`;
  }

  /** Whether this node still leads all places, and has few bytes behind them. */
  get isNearEnd(): boolean {
    let bytes = 0;
    for (const { leaderEpoch, offset, partition } of this.places) {
      const isLed =
        partition.isLeading && !partition.isRemoved && partition.leaderEpoch === leaderEpoch;
      const isReadable =
        isLed &&
        partition.log.damage === undefined &&
        partition.offsetProblem(offset) === undefined;
      if (!isReadable || partition.wholeLog.isRemote(offset)) {
        return false;
      }
      bytes += partition.availableBytes(offset, this.#isolation);
    }
    return bytes <= PUSH_BYTES_MAX;
  }

  /** Returns undefined if only an ordinary fetch can continue, which also reports any error. */
  pushIn(round: Round, figures: { readBytes: { tail: number } }): Push | undefined {
    const pushes = pushesOfRound.getOrInsertComputed(round, () => new Map());
    if (!pushes.has(this.#key)) {
      const push = this.#read();
      figures.readBytes.tail += push?.recordBytes ?? 0;
      pushes.set(this.#key, push);
    }
    return pushes.get(this.#key);
  }

  #read(): Push | undefined {
    const slices: (LogSlice | undefined)[] = [];
    try {
      const isWhole = this.isNearEnd && this.places.every((place) => this.#readInto(slices, place));
      return isWhole ? this.#pushOf(slices) : undefined;
    } catch {
      return undefined;
    } finally {
      for (const slice of slices) {
        slice?.release?.();
      }
    }
  }

  /** Returns false unless all new records were in memory. A round never waits for a disk. */
  #readInto(slices: (LogSlice | undefined)[], { offset, partition }: PushOffset): boolean {
    const isolation = this.#isolation;
    const end = partition.readableEnd(isolation);
    const slice =
      offset < end
        ? partition.read({ offset, isolation, maxBytes: PUSH_BYTES_MAX, minOneBatch: false })
        : undefined;
    if (slice instanceof Promise) {
      slice.then((late) => late.release?.(), ignore);
      return false;
    }
    slices.push(slice);
    return slice === undefined || (slice.sizeBytes > 0 && slice.nextOffset >= end);
  }

  #pushOf(slices: readonly (LogSlice | undefined)[]): Push {
    const { places } = this;
    const answers = places.map(({ partition }, index) =>
      found(partition, partition, slices[index]),
    );
    const parts = places
      .map(({ partition }, index) => ({ partition, sizeBytes: slices[index]?.sizeBytes ?? 0 }))
      .filter(({ sizeBytes }) => sizeBytes > 0);
    const next = places.map((place, index) => ({
      ...place,
      offset: slices[index]?.nextOffset ?? place.offset,
    }));
    // A push without records brings the offsets of all partitions.
    const told =
      parts.length === 0
        ? answers
        : answers.filter(({ highWatermark }, index) => highWatermark !== places[index]?.offset);
    return {
      tail: encodePushTail(told, chunksOf(slices)),
      recordBytes: parts.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0),
      parts,
      next: new PushPosition(next, this.#isolation),
    };
  }
}
