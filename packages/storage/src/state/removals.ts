// Files of removed segments, which are kept for `file.delete.delay.ms` and until their last reader
// has left. After a stop in between, the next start removes them (they are named `.deleted`).

import type { Timer } from "@millrace/runtime";
import { DELETED_SUFFIX } from "../files/segment-name.js";
import type { Segment } from "../segment/segment.js";
import type { StorageRuntime } from "../storage-config.js";

export class Removals {
  readonly #runtime: StorageRuntime;
  readonly #waiting = new Map<Segment, Timer>();
  readonly #running = new Set<Promise<void>>();
  /** The paths of the retired segments that are not removed yet. */
  readonly #paths = new Set<string>();

  constructor(runtime: StorageRuntime) {
    this.#runtime = runtime;
  }

  /**
   * Returns the ending with which to retire a segment. An earlier one with the same base offset may
   * still be open as `.deleted`, and Windows does not replace an open file.
   */
  freeEnding({ path }: Segment): string {
    let ending = DELETED_SUFFIX;
    for (let count = 1; this.#paths.has(path + ending); count++) {
      ending = `.${count}${DELETED_SUFFIX}`;
    }
    return ending;
  }

  removeLater(segment: Segment, delayMs: number): void {
    this.#paths.add(segment.path);
    this.#waiting.set(
      segment,
      this.#runtime.clock.setTimer(delayMs, () => this.#remove(segment)),
    );
  }

  /** Ends the delay of all retired segments. Their readers still finish. */
  removeNow(): void {
    for (const [segment, timer] of this.#waiting) {
      timer.cancel();
      this.#remove(segment);
    }
  }

  #remove(segment: Segment): void {
    this.#waiting.delete(segment);
    this.run(segment.path, () => segment.remove().finally(() => this.#paths.delete(segment.path)));
  }

  /** Closes the retired segments of a directory, because Windows renames none with an open file. */
  async closeIn(directory: string): Promise<void> {
    const inside = [...this.#waiting.keys()].filter(({ path }) => path.startsWith(`${directory}/`));
    await Promise.all(inside.map((segment) => segment.closeWhenIdle()));
  }

  /** Does `work` in the background; a fault is logged, and the next start tries again. */
  run(path: string, work: () => Promise<void>): void {
    const running = work()
      .catch((error: unknown) => {
        this.#runtime.logger.warn({ path, error }, "could not be removed; the next start will");
      })
      .finally(() => this.#running.delete(running));
    this.#running.add(running);
  }

  /** Closes what waits and lets what runs come to its end. */
  async close(): Promise<void> {
    for (const [segment, timer] of this.#waiting) {
      timer.cancel();
      this.run(segment.path, () => segment.close());
    }
    this.#waiting.clear();
    await Promise.all(this.#running);
  }
}
