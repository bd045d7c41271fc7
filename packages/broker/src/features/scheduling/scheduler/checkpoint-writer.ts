// Decides when a leader of the delay log writes a checkpoint, and which records that lists.

import type { Timer } from "@millrace/runtime";
import { Budget } from "@millrace/runtime";
import type { SchedulerContext } from "../context.js";
import { pagesOf } from "../log/checkpoint.js";

/** A checkpoint follows each tombstone within this time for each of its pages. */
const CHECKPOINT_MS = 300_000;
/** A checkpoint of many pages is rarer, which bounds its writes. Tombstones stay for a day. */
const CHECKPOINT_MS_MAX = 3_600_000;
/** A checkpoint follows at once after this many tombstones, plus one for every two waiting records. */
const TOMBSTONES_MAX = new Budget("delay.checkpoint.records", 10_000);

export class CheckpointWriter {
  readonly #context: SchedulerContext;
  /** The end of the last checkpoint. Until the index has read that, it counts the covered tombstones too. */
  #awaitedEnd = 0;
  /** The pages of the last checkpoint. */
  #pageCount = 1;
  #isWriting = false;
  #timer: Timer | undefined;

  constructor(context: SchedulerContext) {
    this.#context = context;
  }

  /** Starts or plans the checkpoint that the latest tombstones need. The index must be loaded. */
  plan(): void {
    const { index, log, services, waiting } = this.#context;
    const { position, tombstoneCount } = index.progress;
    const isCovered =
      this.#isWriting || position < Math.min(this.#awaitedEnd, log.partition.log.logEndOffset);
    if (tombstoneCount === 0 || isCovered || !log.isLed) {
      return;
    }
    if (tombstoneCount >= TOMBSTONES_MAX.limit + waiting.size / 2) {
      void this.#write();
    } else {
      const delayMs = Math.min(CHECKPOINT_MS * this.#pageCount, CHECKPOINT_MS_MAX);
      this.#timer ??= services.runtime.clock.setTimer(delayMs, () => void this.#write());
    }
  }

  stop(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  /** It ends early with the leadership, and the next leader then reads the same tombstones. */
  async #write(): Promise<void> {
    const { index, log, readEnd, services, waiting } = this.#context;
    const { clock } = services.runtime;
    this.stop();
    this.#pageCount = 1;
    this.#isWriting = true;
    await log.retryWhileLed("writing the delay log", async () => {
      for (const page of pagesOf(waiting, index.otherOffsets(clock.nowMs()), readEnd())) {
        await log.checkpoint(page);
        this.#pageCount = Math.max(this.#pageCount, page.number + 1);
      }
    });
    this.#awaitedEnd = log.partition.log.logEndOffset;
    this.#isWriting = false;
    this.plan();
  }
}
