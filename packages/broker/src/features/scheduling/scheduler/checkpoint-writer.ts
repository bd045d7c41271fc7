// Decides when a leader of the schedule writes a checkpoint, and which records that lists.

import type { Offset } from "@millrace/protocol";
import type { Timer } from "@millrace/runtime";
import { Budget } from "@millrace/runtime/internal";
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
  readonly #otherOffsets: (nowMs: number) => readonly Offset[];
  /** The tombstones that were read since the last checkpoint began. */
  #tombstoneCount = 0;
  /** The pages of the last checkpoint. */
  #pageCount = 1;
  #isWriting = false;
  #timer: Timer | undefined;

  /** @param otherOffsets returns the records that a new leader needs besides the waiting envelopes */
  constructor(context: SchedulerContext, otherOffsets: (nowMs: number) => readonly Offset[]) {
    this.#context = context;
    this.#otherOffsets = otherOffsets;
  }

  noteTombstone(): void {
    this.#tombstoneCount += 1;
  }

  /** Starts or plans the checkpoint that the noted tombstones need. The index must be loaded. */
  plan(): void {
    const { log, services, waiting } = this.#context;
    if (this.#tombstoneCount === 0 || this.#isWriting || !log.isLed) {
      return;
    }
    if (this.#tombstoneCount >= TOMBSTONES_MAX.limit + waiting.size / 2) {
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
    const { log, readEnd, services, waiting } = this.#context;
    const { clock } = services.runtime;
    this.stop();
    this.#tombstoneCount = 0;
    this.#pageCount = 1;
    this.#isWriting = true;
    await log.retryWhileLed("writing the schedule", async () => {
      for (const page of pagesOf(waiting, this.#otherOffsets(clock.nowMs()), readEnd())) {
        await log.checkpoint(page);
        this.#pageCount = Math.max(this.#pageCount, page.number + 1);
      }
    });
    this.#isWriting = false;
    this.plan();
  }
}
