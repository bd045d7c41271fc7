// Fetches that wait for data (Kafka's fetch purgatory). A parked fetch watches its partitions and
// ends its wait as soon as they hold enough, when its time is up, when something about them
// changed, when its connection closes, or when the broker stops. It does not read; its handler
// does, a turn of the event loop later: so the producer whose record woke it has its response
// first, however many consumers wait for the same.

import type { Clock, DiagnosticsChannel } from "@millrace/runtime";
import { YoungSet } from "@millrace/runtime";
import type { Isolation, Partition } from "../partitions/partition.js";
import type { FetchSession } from "./fetch-session.js";

export interface WatchedPartition {
  readonly partition: Partition;
  readonly offset: number;
  readonly leaderEpoch: number;
}

export interface ParkOptions {
  readonly watched: readonly WatchedPartition[];
  readonly isolation: Isolation;
  /** Bytes that end the wait, over all partitions. */
  readonly minBytes: number;
  readonly maxWaitMs: number;
  /** Given a function that ends the wait early, for a later call; returns the unsubscribe function. */
  readonly onCancel: (end: () => void) => () => void;
  /** Returns a partition whose records should have ended the wait. Simulations call it. */
  readonly findWork?: () => Partition | undefined;
}

/** Clients let an idle reader wait this long, so every change that concerns it must end its wait. */
export const IDLE_WAIT_MS = 10_000;

/**
 * All parked fetches together watch at most this many partitions, however many clients there are.
 */
const WATCHED_PARTITIONS_MAX = 500_000;

export class ParkedFetches {
  readonly #clock: Clock;
  readonly #maxWatched: number;
  readonly #channel: DiagnosticsChannel | undefined;
  /** Longest wait first. */
  readonly #parked = new YoungSet<() => void>();
  #watchedCount = 0;
  #isClosed = false;

  constructor(clock: Clock, maxWatched = WATCHED_PARTITIONS_MAX, channel?: DiagnosticsChannel) {
    this.#channel = channel;
    this.#clock = clock;
    this.#maxWatched = maxWatched;
  }

  get size(): number {
    return this.#parked.size;
  }

  /**
   * Resolves when the wait is over, for whatever reason. Where all together would watch too many
   * partitions, the fetch that has waited longest is over: its client gets a response without
   * records, and asks again.
   */
  park(options: ParkOptions): Promise<void> {
    if (this.#isClosed || options.maxWaitMs === 0) {
      return Promise.resolve();
    }
    const watchedCount = options.watched.length;
    return new Promise((resolve) => {
      const end = (): void => {
        if (this.#parked.delete(end)) {
          timer.cancel();
          unsubscribe();
          for (const unwatch of unwatchers) {
            unwatch();
          }
          this.#watchedCount -= watchedCount;
          this.#clock.defer(resolve);
        }
      };
      const timer = this.#clock.setTimer(options.maxWaitMs, end);
      const unsubscribe = options.onCancel(end);
      const unwatchers = watchAll(options, end);
      this.#parked.add(end);
      if (this.#channel?.hasSubscribers === true && options.findWork !== undefined) {
        this.#channel.publish({
          isWaiting: () => this.#parked.has(end),
          findWork: options.findWork,
        });
      }
      this.#watchedCount += watchedCount;
      if (this.#watchedCount > this.#maxWatched) {
        this.#endLongest();
      }
    });
  }

  #endLongest(): void {
    for (const end of this.#parked) {
      if (this.#watchedCount <= this.#maxWatched) {
        return;
      }
      end();
    }
  }

  /** Ends every wait, and lets none begin. */
  close(): void {
    this.#isClosed = true;
    this.endAll();
  }

  endAll(): void {
    for (const end of [...this.#parked]) {
      end();
    }
  }
}

/**
 * Keeps the sum of available bytes up to date, one partition at a time, and ends when it is enough.
 */
function watchAll({ isolation, watched, minBytes }: ParkOptions, end: () => void): (() => void)[] {
  let total = 0;
  return watched.map(({ partition, offset, leaderEpoch }) => {
    /** The records before this offset are counted. */
    let countedTo = offset;
    const countNew = (): void => {
      total += partition.availableBytes(countedTo, isolation);
      countedTo = Math.max(countedTo, partition.readableEnd(isolation));
    };
    countNew();
    const remoteState = partition.wholeLog.prepare(offset);
    return partition.watch(() => {
      const hasLoaded =
        remoteState !== undefined && partition.wholeLog.prepare(offset) !== remoteState;
      const isLost = partition.isRemoved || !partition.isLeading;
      if (isLost || partition.leaderEpoch !== leaderEpoch || hasLoaded) {
        end();
        return;
      }
      countNew();
      if (total >= minBytes || offset < partition.logStartOffset) {
        end();
      }
    });
  });
}

/** Lets a fetch's connection and its session's next fetch end its wait. Returns the unsubscribe function. */
export function endsWith(
  { waits }: { readonly waits: YoungSet<() => void> },
  session: FetchSession | undefined,
  end: () => void,
): () => void {
  waits.add(end);
  if (session !== undefined) {
    session.supersede = end;
  }
  return () => {
    waits.delete(end);
    if (session?.supersede === end) {
      session.supersede = undefined;
    }
  };
}
