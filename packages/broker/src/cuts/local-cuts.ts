// The cuts in which this broker takes part.

import type { RequestOf } from "@millrace/protocol";
import type { Clock } from "@millrace/runtime";
import type { Partition } from "../partitions/partition.js";
import type { PartitionSet } from "../partitions/partition-set.js";
import { type CutPoint, LocalCut } from "./local-cut.js";
import type { CutScheduler } from "./unfinished-work.js";

/** Cuts that are never released must not pile up. */
const CUTS_MAX = 64;
/** Retention goes on after this time, so that a slow object store cannot fill the disk. */
const RETENTION_WAIT_MS = 60_000;

export class LocalCuts {
  readonly #clock: Clock;
  readonly #partitions: PartitionSet;
  readonly #schedulers: () => readonly CutScheduler[];
  readonly #cuts = new Map<string, LocalCut>();

  constructor(clock: Clock, partitions: PartitionSet, schedulers: () => readonly CutScheduler[]) {
    this.#schedulers = schedulers;
    this.#clock = clock;
    this.#partitions = partitions;
  }

  get(cutId: string): LocalCut | undefined {
    return this.#cuts.get(cutId);
  }

  step({ cutId, step, topicIds }: RequestOf<"takeCut">): CutPoint[] {
    const cut = this.#cuts.get(cutId);
    if (step === "pause" && cut === undefined) {
      this.#begin(cutId, topicIds && new Set(topicIds));
    } else if (step === "resume") {
      return cut?.resume() ?? [];
    } else if (step === "release") {
      this.#cuts.delete(cutId);
      return cut?.release() ?? [];
    }
    return [];
  }

  /** Call it before the partition's copy in the object store changes, for whichever cut. */
  beginUpload(partition: Partition): void {
    for (const cut of this.#cuts.values()) {
      cut.beginUpload(partition);
    }
  }

  /** Resolves when retention may run: no backup waits for records here, or one is too slow. */
  async whenBackedUp(): Promise<void> {
    const untilMs = this.#clock.monotonicMs() + RETENTION_WAIT_MS;
    const cut = [...this.#cuts.values()].findLast(({ isBackup }) => isBackup);
    for (const { holds } of cut?.partitions ?? []) {
      await holds.whenFree(this.#clock, Math.max(0, untilMs - this.#clock.monotonicMs()));
    }
  }

  close(): void {
    this.#abandon(() => true);
  }

  #begin(cutId: string, topicIds: ReadonlySet<string> | null): void {
    const isBackup = topicIds === null;
    // A cluster makes one backup at a time, so an earlier one has lost its controller.
    this.#abandon((cut) => (cut.isBackup ? isBackup : this.#cuts.size >= CUTS_MAX));
    const options = { clock: this.#clock, topicIds, schedulers: this.#schedulers() };
    this.#cuts.set(cutId, new LocalCut([...this.#partitions], options));
  }

  #abandon(isWanted: (cut: LocalCut) => boolean): void {
    for (const [cutId, cut] of this.#cuts) {
      if (isWanted(cut)) {
        this.#cuts.delete(cutId);
        cut.abandon();
      }
    }
  }
}
