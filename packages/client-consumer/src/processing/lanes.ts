// Finds the lane of a record. In the order by key, a lane begins and ends for nearly every record.
// A `Map` with a text for each partition and key took a fifth of the client's time for that, so
// these lanes are chained in buckets, by the hash of the key's bytes.

import { YoungMap } from "@millrace/runtime";
import { ConsumerRecord } from "../consumer-record.js";
import type { PartitionState } from "../partitions/partition-state.js";
import { TaskLane } from "./run-task.js";

/** The lanes that have tasks. */
export interface Lanes {
  /** Returns the record's lane, which may be a new one. */
  of(state: PartitionState, record: ConsumerRecord): TaskLane;
  /** Forgets a lane whose last task has left. */
  delete(lane: TaskLane): void;
}

class PartitionLane extends TaskLane {
  readonly state: PartitionState;

  constructor(state: PartitionState) {
    super();
    this.state = state;
  }
}

export class PartitionLanes implements Lanes {
  readonly #lanes = new YoungMap<PartitionState, PartitionLane>();

  of(state: PartitionState): TaskLane {
    let lane = this.#lanes.get(state);
    if (lane === undefined) {
      lane = new PartitionLane(state);
      this.#lanes.set(state, lane);
    }
    return lane;
  }

  delete({ state }: PartitionLane): void {
    this.#lanes.delete(state);
  }
}

class KeyLane extends TaskLane {
  /** It stays the same if the partition leaves and returns, so a handler that still runs keeps its key. */
  readonly partitionKey: string;
  /** A copy, because a handler can change the bytes. */
  readonly key: string;
  readonly hash: number;
  nextInBucket: KeyLane | undefined = undefined;

  constructor(partitionKey: string, key: string, hash: number) {
    super();
    this.partitionKey = partitionKey;
    this.key = key;
    this.hash = hash;
  }
}

const FIRST_BUCKET_BITS = 6;
/** Spreads the hashes over the high bits. The keys of one partition agree in the low ones. */
const GOLDEN_RATIO = 0x9e3779b1;

export class KeyLanes implements Lanes {
  #bits = FIRST_BUCKET_BITS;
  #buckets = new Array<KeyLane | undefined>(2 ** FIRST_BUCKET_BITS).fill(undefined);
  #count = 0;

  of(state: PartitionState, record: ConsumerRecord): TaskLane {
    const key = record.keyText();
    if (key === null) {
      return new TaskLane();
    }
    const hash = Math.imul(ConsumerRecord.keyHashOf(record) ^ state.partition, GOLDEN_RATIO);
    for (let lane = this.#buckets[this.#indexOf(hash)]; lane; lane = lane.nextInBucket) {
      if (lane.hash === hash && lane.key === key && lane.partitionKey === state.key) {
        return lane;
      }
    }
    if (++this.#count > this.#buckets.length / 2) {
      this.#grow();
    }
    return this.#insert(new KeyLane(state.key, key, hash));
  }

  delete(lane: TaskLane): void {
    if (!(lane instanceof KeyLane)) {
      return;
    }
    const index = this.#indexOf(lane.hash);
    let before = this.#buckets[index];
    while (before !== undefined && before !== lane && before.nextInBucket !== lane) {
      before = before.nextInBucket;
    }
    if (before === lane) {
      this.#buckets[index] = lane.nextInBucket;
    } else if (before !== undefined) {
      before.nextInBucket = lane.nextInBucket;
    }
    this.#count--;
  }

  #indexOf(hash: number): number {
    return hash >>> (32 - this.#bits);
  }

  #insert(lane: KeyLane): KeyLane {
    const index = this.#indexOf(lane.hash);
    lane.nextInBucket = this.#buckets[index];
    this.#buckets[index] = lane;
    return lane;
  }

  #grow(): void {
    const buckets = this.#buckets;
    this.#bits++;
    this.#buckets = new Array<KeyLane | undefined>(2 ** this.#bits).fill(undefined);
    for (let lane of buckets) {
      while (lane !== undefined) {
        const { nextInBucket }: KeyLane = lane;
        this.#insert(lane);
        lane = nextInBucket;
      }
    }
  }
}
