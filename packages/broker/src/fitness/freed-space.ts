// Ends the state "full" as soon as much space has been freed. Without that proof, a disk counts as
// full for a minute after a refused write, because small writes can succeed in between.

import type { FileSystem } from "@millrace/runtime";
import type { LogManager } from "@millrace/storage";

/** The space must have grown, because a quota can refuse writes although the disk has room. */
const FREED_BYTES_MIN = 32 * 2 ** 20;

export type FullLogs = Pick<LogManager, "forgetRefusedWrites" | "isDiskFull" | "path">;

export class FreedSpace {
  readonly #fileSystem: FileSystem;
  readonly #logs: FullLogs;
  /** The least available space since the disk has been full. */
  #leastBytes = Number.POSITIVE_INFINITY;
  #isChecking = false;

  constructor(fileSystem: FileSystem, logs: FullLogs) {
    this.#fileSystem = fileSystem;
    this.#logs = logs;
  }

  check(): void {
    if (!this.#logs.isDiskFull) {
      this.#leastBytes = Number.POSITIVE_INFINITY;
    } else if (!this.#isChecking) {
      void this.#compare();
    }
  }

  /** Never rejects. The watched file system reports its own errors. */
  async #compare(): Promise<void> {
    this.#isChecking = true;
    const bytes = await this.#fileSystem.availableBytes(this.#logs.path).catch(() => undefined);
    this.#isChecking = false;
    if (bytes !== undefined && bytes - this.#leastBytes >= FREED_BYTES_MIN) {
      this.#logs.forgetRefusedWrites();
    }
    this.#leastBytes = Math.min(this.#leastBytes, bytes ?? this.#leastBytes);
  }
}
