// Holds an input's records until the tables that they are joined with are current.
//
// The tables' ends are taken after the records were fetched, so they cover every row that was
// acknowledged before one of those records was sent. One such round clears all records that the
// input had at the fetch, so a backlog costs a single round.

import type { ConsumerBatch } from "@millrace/client-consumer";
import type { TaskInput } from "../task/task-input.js";
import type { EndWaits } from "./end-waits.js";

export class JoinGate {
  readonly #input: TaskInput;
  readonly #tables: readonly TaskInput[];
  readonly #waits: EndWaits;
  /** The input's end at its last fetch. */
  #knownEnd = 0;
  /** The offset behind the last fetched batch. */
  #nextOffset = 0;
  /** The offset up to which the present round clears the records; undefined between rounds. */
  #clearsTo: number | undefined;

  constructor(input: TaskInput, tables: readonly TaskInput[], waits: EndWaits) {
    this.#input = input;
    this.#tables = tables;
    this.#waits = waits;
    input.heldFrom = 0;
  }

  /** Whether `clear` is due. */
  get needsRound(): boolean {
    return this.#clearsTo === undefined && this.#input.isHeld;
  }

  observe({ firstOffset, highWatermark, lastOffset }: ConsumerBatch): void {
    // A log that has lost records gives their offsets to newer ones.
    if (firstOffset < this.#nextOffset || highWatermark < this.#knownEnd) {
      this.#input.heldFrom = Math.min(this.#input.heldFrom, firstOffset);
      this.#clearsTo &&= Math.min(this.#clearsTo, firstOffset);
    }
    this.#nextOffset = lastOffset + 1;
    this.#knownEnd = highWatermark;
  }

  /** Releases the records that are known now, once the tables are current. */
  async clear(): Promise<void> {
    const first = this.#input.peek()?.offset ?? 0;
    this.#clearsTo = Math.max(this.#knownEnd, this.#nextOffset, first + 1);
    await this.#waits.untilCurrent(this.#tables, "uncommitted");
    this.#input.heldFrom = this.#clearsTo;
    this.#clearsTo = undefined;
  }
}
