// The due records of a spool, in the order of delivery, and their division into batches. Pure.

import type { Offset } from "@millrace/protocol";

export interface BatchLimits {
  readonly maxRecords: number;
  /** Only a batch of one record may exceed it. */
  readonly maxBytes: number;
  /** Returns undefined for a record that is not to be delivered any more. */
  sizeOf(offset: Offset): number | undefined;
}

export class DueRecords {
  /** Those before `#from` are taken. */
  #offsets: Offset[] = [];
  #from = 0;
  /** The records of a refused batch. Each is delivered alone, which finds the culprit. */
  readonly #alone = new Set<Offset>();

  /** Includes finished records that no `take` or `keep` has met yet. */
  get length(): number {
    return this.#offsets.length - this.#from;
  }

  get first(): Offset | undefined {
    return this.#offsets[this.#from];
  }

  add(offset: Offset): void {
    this.#offsets.push(offset);
  }

  /** Returns taken records to the front. */
  putBack(offsets: readonly Offset[]): void {
    this.#replace([...offsets, ...this.#offsets.slice(this.#from)]);
  }

  /** As `putBack`. Each of the records gets a batch of its own, until it is forgotten. */
  putBackSingly(offsets: readonly Offset[]): void {
    for (const offset of offsets) {
      this.#alone.add(offset);
    }
    this.putBack(offsets);
  }

  forget(offset: Offset): void {
    this.#alone.delete(offset);
  }

  keep(isWaiting: (offset: Offset) => boolean): void {
    this.#replace(this.#offsets.slice(this.#from).filter(isWaiting));
  }

  /** Removes and returns the next batch. */
  take({ maxBytes, maxRecords, sizeOf }: BatchLimits): Offset[] {
    // A record is due twice if its withdrawn batch was a former leader's.
    const batch = new Set<Offset>();
    let bytes = 0;
    for (; this.length > 0 && batch.size < maxRecords; this.#from++) {
      const offset = this.first as Offset;
      const sizeBytes = sizeOf(offset);
      bytes += sizeBytes ?? 0;
      const [first] = batch;
      if (
        first !== undefined &&
        (bytes > maxBytes || this.#alone.has(first) || this.#alone.has(offset))
      ) {
        break;
      }
      if (sizeBytes !== undefined) {
        batch.add(offset);
      }
    }
    if (this.#from >= this.length) {
      this.#replace(this.#offsets.slice(this.#from));
    }
    return [...batch];
  }

  #replace(offsets: Offset[]): void {
    this.#offsets = offsets;
    this.#from = 0;
  }
}
