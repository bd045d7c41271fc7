// Remembers whether the oversized records of a step fit their topics when they are compressed. A step
// is synchronous and compression is not, so the step is rolled back, and runs again with the answers.

import { textBytes } from "@millrace/client-core";
import type { TakenRecord } from "@millrace/client-producer";
import { murmur2 } from "@millrace/protocol";

/** A step whose output differs at each run gets the answer for its last output after this many trials. */
const TRIALS_MAX = 3;

export interface SizeTrial {
  isDone: boolean;
  /** The reason why the record does not fit. */
  problem: unknown;
}

interface Entry {
  readonly trial: SizeTrial;
  readonly fingerprint: string;
  readonly count: number;
}

const hashOf = (content: TakenRecord["value"]): number =>
  content === null ? 0 : murmur2(typeof content === "string" ? textBytes(content) : content);

export class SizeTrials {
  /** By a record's topic, its limit, and the record's place among the step's oversized ones. */
  readonly #entries = new Map<string, Entry>();
  #place = 0;

  /** Returns the trial of the step's next oversized record. `start` begins a new one. */
  next(record: TakenRecord, maxBytes: number, start: () => SizeTrial): SizeTrial {
    const { headers = [], key, topic, value } = record;
    const name = `${topic} ${maxBytes} ${this.#place++}`;
    const fingerprint = [key, value, ...headers.map((header) => header.value)].map(hashOf).join();
    const known = this.#entries.get(name);
    if (
      known &&
      (!known.trial.isDone || known.fingerprint === fingerprint || known.count === TRIALS_MAX)
    ) {
      return known.trial;
    }
    const trial = start();
    this.#entries.set(name, { trial, fingerprint, count: (known?.count ?? 0) + 1 });
    return trial;
  }

  /** The step will run again. */
  rewind(): void {
    this.#place = 0;
  }

  /** The step is over. */
  clear(): void {
    this.#place = 0;
    if (this.#entries.size > 0) {
      this.#entries.clear();
    }
  }
}
