// Tells a read, a sync or a cleaning whether the log was truncated while it ran. Its offsets may then
// belong to other records.

import { assertInvariant } from "@millrace/runtime";

export class Truncations {
  #underWay = 0;
  #count = 0;

  /** Appends are refused meanwhile. */
  get areUnderWay(): boolean {
    return this.#underWay > 0;
  }

  /** Changes whenever offsets may name other bytes than before. */
  get count(): number {
    return this.#count;
  }

  /** Truncations may wait for each other: the last one to end ends this. */
  async during(work: () => Promise<void>): Promise<void> {
    this.#underWay++;
    try {
      await work();
    } finally {
      this.#underWay--;
    }
  }

  /** The log is shorter from now on. */
  cut(): void {
    assertInvariant(this.areUnderWay, "a log is cut during a truncation", { count: this.#count });
    this.#count++;
  }

  /**
   * Watches from now on. Returns whether a truncation has run since, or runs: what a read found
   * then proves no damage, for its file may have become shorter under it.
   */
  watch(): () => boolean {
    const wasUnderWay = this.areUnderWay;
    const before = this.#count;
    return () => wasUnderWay || this.areUnderWay || this.#count !== before;
  }
}
