// The partitions that a fetch session has read to their end. A fetch skips them until they change,
// so its cost depends on the partitions with records.

import type { RequestOf } from "@millrace/protocol";
import { YoungMap, YoungSet } from "@millrace/runtime";
import type { Isolation, Partition } from "../partitions/partition.js";

type Entry = RequestOf<"fetch">["partitions"][number];

/** Some changes notify no watcher, such as a revoked ACL, so a fetch visits all this often. */
const SKIPPED_MS_MAX = 500;

export class IdlePartitions {
  readonly #endWait: () => void;
  readonly #idle = new YoungSet<Entry>();
  /** A watch outlasts the idleness, because an open transaction's records get readable later. */
  readonly #unwatchers = new YoungMap<Entry, () => void>();
  #isolation: Isolation = 0;
  #expiresAtMs = Number.NEGATIVE_INFINITY;

  /** @param endWait ends the wait of the session's parked fetch, if there is one */
  constructor(endWait: () => void) {
    this.#endWait = endWait;
  }

  /** Returns the entries that a fetch must visit, in their order. */
  skipIn(entries: readonly Entry[], nowMs: number): readonly Entry[] {
    if (nowMs >= this.#expiresAtMs) {
      this.#expiresAtMs = nowMs + SKIPPED_MS_MAX;
      this.#idle.clear();
    }
    return this.#idle.size === 0 ? entries : entries.filter((entry) => !this.#idle.has(entry));
  }

  /** Sets the isolation of the fetch that begins. */
  readWith(isolation: Isolation): void {
    this.#isolation = isolation;
  }

  /** Adds an entry whose offset is the partition's high watermark. */
  add(entry: Entry, partition: Partition): void {
    const { highWatermark, leaderEpoch, logStartOffset } = partition;
    const onChange = (): void => {
      const isDue =
        partition.isRemoved ||
        !partition.isLeading ||
        partition.leaderEpoch !== leaderEpoch ||
        partition.readableEnd(this.#isolation) > highWatermark;
      const hasMoved =
        partition.highWatermark !== highWatermark || partition.logStartOffset !== logStartOffset;
      if (isDue) {
        this.delete(entry);
        this.#endWait();
      } else if (hasMoved) {
        this.#idle.delete(entry);
      }
    };
    this.#unwatchers.get(entry)?.();
    this.#unwatchers.set(entry, partition.watch(onChange));
    this.#idle.add(entry);
  }

  delete(entry: Entry): void {
    this.#unwatchers.get(entry)?.();
    this.#unwatchers.delete(entry);
    this.#idle.delete(entry);
  }

  clear(): void {
    for (const entry of this.#unwatchers.keys()) {
      this.delete(entry);
    }
  }
}
