// Holds one moving replica's transfers to its broker's bandwidth. Other replicas have no gate.
//
// A replica waits only while it is behind an earlier high watermark. The high watermark never passes
// a replica that is in sync or about to be, so no acknowledgement waits for the limit.

import type { Offset } from "@millrace/protocol";
import type { MoveBandwidth } from "./move-bandwidth.js";

export class MoveGate {
  readonly #bandwidth: MoveBandwidth;
  readonly #isMoving: () => boolean;
  /** The high watermark at the last transfer. */
  #goalOffset: Offset;
  #state: "idle" | "waiting" | "has turn" | "open" = "idle";
  #resume: (() => void) | undefined;

  constructor(bandwidth: MoveBandwidth, highWatermark: Offset, isMoving: () => boolean) {
    this.#bandwidth = bandwidth;
    this.#goalOffset = highWatermark;
    this.#isMoving = isMoving;
  }

  /** Whether a transfer waits for its turn. */
  get isHolding(): boolean {
    return this.#state === "waiting";
  }

  /** Returns whether the transfer from `offset` has to wait for a call of `resume`. */
  holds(offset: Offset, resume: () => void): boolean {
    if (this.#state !== "open" && !this.#isMoving()) {
      this.release();
    }
    this.#resume = resume;
    if (this.#state === "idle" && offset < this.#goalOffset) {
      this.#state = this.#bandwidth.takeTurn(this.#onTurn) ? "has turn" : "waiting";
    }
    return this.isHolding;
  }

  /** Counts a response. One with an error has the high watermark -1. */
  passed(bytes: number, highWatermark: Offset): void {
    if (this.#state === "open") {
      return;
    }
    const hadTurn = this.#state === "has turn";
    this.#bandwidth.charge(bytes, { hadTurn });
    if (hadTurn) {
      this.#state = "idle";
    }
    if (highWatermark >= 0) {
      this.#goalOffset = highWatermark;
    }
  }

  /** Returns an unused turn, and holds nothing from now on. */
  release(): void {
    this.#bandwidth.withdraw(this.#onTurn);
    this.passed(0, -1);
    this.#state = "open";
  }

  readonly #onTurn = (): void => {
    this.#state = "has turn";
    this.#resume?.();
  };
}
