// Holds keep a log as it was at a cut, until a backup or a mirror has its copy. Compaction stays
// below them. A trim waits briefly, and then breaks them, because no user waits for a slow copy.

import type { Offset } from "@millrace/protocol";
import type { Clock } from "@millrace/runtime";
import { within } from "../../util/within.js";

export interface LogHold {
  /** The log's last stable offset at the cut. No later record may replace an earlier one. */
  readonly stableOffset: Offset;
  /** The log may have lost records of the cut before the hold was released. */
  readonly isBroken: boolean;
  /** Only the first of `release` and `break` has an effect. */
  release(): void;
  break(): void;
}

/** The cut to which a mirror's copy may be rewound. */
export interface RewindPoint {
  readonly startOffset: Offset;
  readonly stableOffset: Offset;
}

export class LogHolds {
  /** No trim, compaction or tier passes it. Nothing waits for it, because the mirror moves it. */
  rewindPoint: RewindPoint | undefined;
  readonly #holds = new Set<LogHold>();
  #onFree: (() => void)[] = [];

  get isHeld(): boolean {
    return this.#holds.size > 0;
  }

  /** The offset below which compaction must stay. */
  get stableOffset(): Offset {
    const rewound = this.rewindPoint?.stableOffset ?? Number.POSITIVE_INFINITY;
    return Math.min(rewound, ...Array.from(this.#holds, ({ stableOffset }) => stableOffset));
  }

  add(stableOffset: Offset): LogHold {
    const hold = {
      stableOffset,
      isBroken: false,
      release: (): void => this.#remove(hold),
      break: (): void => {
        hold.isBroken ||= this.#holds.has(hold);
        this.#remove(hold);
      },
    };
    this.#holds.add(hold);
    return hold;
  }

  /** Resolves when no hold is left, or after `waitMs`. */
  async whenFree(clock: Clock, waitMs: number): Promise<void> {
    if (this.isHeld) {
      const free = new Promise<void>((resolve) => this.#onFree.push(resolve));
      await within(clock, waitMs, free).catch(() => undefined);
    }
  }

  /** The caller is about to remove records. */
  breakAll(): void {
    for (const hold of this.#holds) {
      hold.break();
    }
  }

  #remove(hold: LogHold): void {
    this.#holds.delete(hold);
    if (!this.isHeld) {
      for (const resolve of this.#onFree.splice(0)) {
        resolve();
      }
    }
  }
}
