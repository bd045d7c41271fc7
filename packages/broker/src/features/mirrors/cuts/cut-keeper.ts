// Keeps every replica of a mirror's copies as the stored cut needs it, on every broker.

import type { Mirror } from "@millrace/controller";
import { topicsAtCut } from "../../../cuts/stored-cut.js";
import type { RewindPoint } from "../../../partitions/log-life/log-holds.js";
import type { Partition } from "../../../partitions/partition.js";
import { Problems } from "../problems.js";
import { topicsOf } from "../topics.js";
import type { Worker, WorkerContext } from "../workers/worker.js";

export const marksER_INTERVAL_MS = 1_000;
/** Holds everything: the cut is not known yet, or the partition is younger. */
const AT_START: RewindPoint = { startOffset: 0, stableOffset: 0 };

export class CutKeeper implements Worker {
  readonly problems: Problems;
  readonly #context: WorkerContext;
  #held: readonly Partition[] = [];
  #dueMs = 0;
  #revision = -1;

  constructor(context: WorkerContext) {
    this.problems = new Problems(context.broker.runtime.clock);
    this.#context = context;
    this.#hold(context.settings);
  }

  async step(mirror: Mirror): Promise<void> {
    const { broker, cuts } = this.#context;
    const nowMs = broker.runtime.clock.monotonicMs();
    // A new revision may have a new topic.
    if (nowMs >= this.#dueMs || mirror.revision !== this.#revision) {
      this.#revision = mirror.revision;
      this.#dueMs = nowMs + marksER_INTERVAL_MS;
      // The earlier cut holds more, and the follower reports a store that fails.
      await cuts.read(mirror.name).catch(() => undefined);
      this.#hold(mirror);
    }
  }

  stopped(): Promise<void> {
    this.#release();
    return Promise.resolve();
  }

  #hold(mirror: Mirror): void {
    const { broker, cuts } = this.#context;
    const { image } = broker.controller;
    const entry = cuts.known(mirror.name);
    const atCut = topicsAtCut(entry?.cut, image, mirror);
    const isNeeded = entry === undefined || (atCut.size > 0 && entry.cut?.hold !== "none");
    const topics = isNeeded ? topicsOf(image, mirror, "copying", "saving", "cutting") : [];
    this.#release();
    this.#held = topics.flatMap(({ topic: { partitions, topicId } }) =>
      partitions.flatMap(({ partition }) => broker.partitions.hosted(topicId, partition) ?? []),
    );
    for (const { holds, partition, topicId } of this.#held) {
      holds.rewindPoint = atCut.get(topicId)?.partitions[partition] ?? AT_START;
    }
  }

  #release(): void {
    for (const { holds } of this.#held) {
      holds.rewindPoint = undefined;
    }
  }
}
