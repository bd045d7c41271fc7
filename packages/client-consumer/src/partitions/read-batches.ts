// The times of the batches that a consumer has read. A mirror or a restored topic has other leader epochs,
// so only such a time shows there that a saved position has passed lost records (ADR 30). Pure.
//
//   saved stamp := stamp ["~" offset "_" timestamp "_" latest]        numbers in base 36

import type { BatchHeader, Offset, RequestOf } from "@millrace/protocol";

/** The largest timestamp of the batch that holds `offset`, or -1, and a time that no batch before the position exceeds. */
export type Witness = NonNullable<NonNullable<RequestOf<"checkPositions">["witnesses"]>[number]>;

/** The error of the client's estimate of the brokers' time. */
const CLOCK_SLACK_MS = 1_000;

export function splitStamp(saved: string): { stamp: string; witness: Witness | null } {
  const [stamp = "", text = ""] = saved.split("~");
  const numbers = text.split("_").map((it) => Number.parseInt(it, 36));
  const [offset = -1, timestamp = 0, latest = 0] = numbers;
  const isValid = numbers.length === 3 && numbers.every(Number.isSafeInteger) && offset >= 0;
  return { stamp, witness: isValid ? { offset, timestamp, latest } : null };
}

export class ReadBatches {
  /** By rising offset. Only the last one before the processed position is kept. */
  #witnesses: Witness[] = [];
  /** Timestamps need not rise, so this is the largest one of all batches that have been passed. */
  #latest = 0;

  add(witness: Witness, processedPosition: Offset): void {
    const witnesses = this.#witnesses;
    this.#latest = Math.max(this.#latest, witness.timestamp < 0 ? 0 : witness.latest);
    if (witness.offset > (witnesses.at(-1)?.offset ?? -1)) {
      witnesses.push(witness);
    }
    while ((witnesses[1]?.offset ?? processedPosition) < processedPosition) {
      witnesses.shift();
    }
  }

  addBatch(
    { baseOffset: offset, maxTimestamp: timestamp }: BatchHeader,
    processedPosition: Offset,
  ): void {
    this.add({ offset, timestamp, latest: Math.max(this.#latest, timestamp) }, processedPosition);
  }

  /** Notes that markers or aborted records exist by now. A reader does not get their timestamps. */
  addHidden(nowMs: number): void {
    this.#latest = Math.max(this.#latest, Math.ceil(nowMs));
  }

  /** Notes that the records before a start exist by this time, although none of them has been read. */
  addStart(start: Offset, timeMs: number): void {
    const latest = Math.max(this.#latest, Math.ceil(timeMs) + CLOCK_SLACK_MS);
    this.add({ offset: start - 1, timestamp: -1, latest }, start);
  }

  forgetFrom(offset: Offset): void {
    this.#witnesses = this.#witnesses.filter((witness) => witness.offset < offset);
  }

  /** Returns the stamp for a position that is saved. */
  stampAt(stamp: string, position: Offset): string {
    const witness = this.#witnesses.findLast(({ offset }) => offset < position);
    const numbers = witness && [witness.offset, witness.timestamp, witness.latest];
    return stamp && numbers ? `${stamp}~${numbers.map((it) => it.toString(36)).join("_")}` : stamp;
  }
}
