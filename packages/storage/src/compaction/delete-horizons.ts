// The delete horizons of one cleaning pass (KIP-534). The first pass that keeps a tombstone, or a
// marker without records, writes into its batch the time from which it may go.

import { type BatchHeader, deleteHorizonMs } from "@millrace/protocol";
import type { Removable } from "./removal-schedule.js";

export class DeleteHorizons {
  readonly #nowMs: number;
  readonly #retentionMs: number;
  readonly #removable: Removable | undefined;
  /** The earliest horizon that the pass has kept. */
  nextMs: number | undefined;
  /** The pass has given a batch its horizon. */
  hasNew = false;
  /** The pass has kept a marker whose transaction has no records left. */
  hasSpentMarkers = false;

  /** @param removable what the other replicas allow to go; undefined for nothing */
  constructor(nowMs: number, retentionMs: number, removable: Removable | undefined) {
    this.#nowMs = nowMs;
    this.#retentionMs = retentionMs;
    this.#removable = removable;
  }

  /** The horizon that this pass gives out. */
  get newMs(): number {
    return Math.floor(this.#nowMs + this.#retentionMs);
  }

  hasPassed(header: BatchHeader): boolean {
    const horizonMs = deleteHorizonMs(header);
    const removable = this.#removable;
    return (
      horizonMs !== undefined &&
      removable !== undefined &&
      horizonMs <= Math.min(this.#nowMs, removable.horizonMs) &&
      header.lastOffset < removable.offset
    );
  }

  /** Notes a batch that stays for now. Returns the horizon to write into it, if it needs one. */
  keep(header: BatchHeader): number | undefined {
    const knownMs = deleteHorizonMs(header);
    const horizonMs = knownMs ?? this.newMs;
    if (!Number.isSafeInteger(horizonMs)) {
      return undefined;
    }
    this.nextMs = Math.min(this.nextMs ?? horizonMs, horizonMs);
    this.hasNew ||= knownMs === undefined;
    return knownMs === undefined ? horizonMs : undefined;
  }
}
