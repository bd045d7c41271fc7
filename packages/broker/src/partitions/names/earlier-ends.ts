// How far a replica's log reached some minutes ago. The records' timestamps cannot tell, because their
// senders choose them.

import type { Offset } from "@millrace/protocol";
import type { Log } from "@millrace/storage";

const SAMPLE_INTERVAL_MS = 60_000;
const SAMPLES_MAX = 15;

export class EarlierEnds {
  readonly #log: Log;
  readonly #samples: { readonly timeMs: number; readonly offset: Offset }[] = [];

  constructor(log: Log) {
    this.#log = log;
  }

  note(timeMs: number, highWatermark: Offset): void {
    const last = this.#samples.at(-1);
    if (last !== undefined && (highWatermark < last.offset || timeMs < last.timeMs)) {
      this.#samples.length = 0;
    } else if (last === undefined || timeMs - last.timeMs >= SAMPLE_INTERVAL_MS) {
      this.#samples.push({ timeMs, offset: highWatermark });
      this.#samples.splice(0, this.#samples.length - SAMPLES_MAX);
    }
  }

  /** Resolves to an offset below which no record was appended after that time. */
  async at(timeMs: number): Promise<Offset> {
    const sample = this.#samples.findLast((each) => each.timeMs < timeMs);
    return Math.max(sample?.offset ?? 0, await this.#log.reachedAt(timeMs));
  }
}
