// Stores the recovery points, log start offsets, cleaner offsets and committed offsets, each in one
// file for all logs. One store runs at a time, and callers that arrive meanwhile share the next.

import type { Timer } from "@millrace/runtime";
import { SharedRun } from "@millrace/runtime";
import { partitionDirectoryName } from "../files/segment-name.js";
import type { StoredOffsets } from "../files/stored-offsets.js";
import type { OffsetCheckpoint } from "../files/text-checkpoints.js";
import type { Log } from "../log/log.js";
import {
  type StorageConfig,
  type StorageRuntime,
  storageConfigDefaults,
} from "../storage-config.js";
import { boundProducers } from "./bounded-producers.js";
import type { DataDirectory } from "./data-directory.js";

export interface OffsetCheckpointerOptions {
  readonly runtime: StorageRuntime;
  readonly storage: StorageConfig;
  readonly directory: DataDirectory;
  /** Returns a copy of the list of logs. */
  readonly logs: () => readonly Log[];
}

export class OffsetCheckpointer {
  readonly #options: OffsetCheckpointerOptions;
  /** Logs that the files on disk may name. */
  #stored: ReadonlySet<string> = new Set();
  #storedCleanerOffsets: OffsetCheckpoint = new Map();
  #storedCommittedOffsets: OffsetCheckpoint = new Map();
  readonly #storing = new SharedRun(() => this.#storeOnce());
  #timer: Timer | undefined;
  #writtenBytes = 0;
  #unsyncedBytes = 0;
  #isCheckpointing = false;
  /**
   * One came due while another ran: what was written meanwhile must not wait for the next write.
   */
  #isMissed = false;

  constructor(options: OffsetCheckpointerOptions) {
    this.#options = options;
  }

  /**
   * Records the offsets that a start found, because a file with too high an offset must be
   * rewritten.
   */
  loaded(offsets: StoredOffsets): void {
    const { recoveryPoints, logStartOffsets, cleanerOffsets, committedOffsets } = offsets;
    this.#stored = new Set([...(recoveryPoints?.keys() ?? []), ...(logStartOffsets?.keys() ?? [])]);
    this.#storedCleanerOffsets = cleanerOffsets ?? new Map();
    this.#storedCommittedOffsets = committedOffsets ?? new Map();
  }

  /** Whether the files on disk may say something about the partition. */
  mayName(topic: string, partition: number): boolean {
    return this.#stored.has(partitionDirectoryName(topic, partition));
  }

  /**
   * Something was written: a checkpoint is due after `checkpointIntervalMs`, or `checkpointBytes`.
   * @param isUnsynced the bytes are acknowledged without a sync, and `checkpointUnsyncedBytes` bounds them
   */
  countWritten(bytes: number, isUnsynced = false): void {
    const { runtime, storage } = this.#options;
    this.#writtenBytes += bytes;
    this.#unsyncedBytes += isUnsynced ? bytes : 0;
    const unsyncedMax =
      storage.checkpointUnsyncedBytes ?? storageConfigDefaults.checkpointUnsyncedBytes;
    if (this.#writtenBytes >= storage.checkpointBytes || this.#unsyncedBytes >= unsyncedMax) {
      this.#checkpoint();
    } else {
      this.#timer ??= runtime.clock.setTimer(storage.checkpointIntervalMs, () => {
        this.#checkpoint();
      });
    }
  }

  /** Resolves when a store that began after this call is durable. */
  store(): Promise<void> {
    return this.#storing.run();
  }

  stop(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  async #storeOnce(): Promise<void> {
    const { directory, logs } = this.#options;
    const recoveryPoints = new Map<string, number>();
    const startOffsets = new Map<string, number>();
    const cleanerOffsets = new Map<string, number>();
    const committedOffsets = new Map<string, number>();
    for (const log of logs()) {
      const name = partitionDirectoryName(log.topic, log.partition);
      recoveryPoints.set(name, log.recoveryPoint);
      startOffsets.set(name, log.logStartOffset);
      if (log.cleanedTo > 0) {
        cleanerOffsets.set(name, log.cleanedTo);
      }
      if (log.committed.offset > log.logStartOffset) {
        committedOffsets.set(name, log.committed.offset);
      }
    }
    this.#stored = new Set([...this.#stored, ...recoveryPoints.keys()]);
    await directory.storeRecoveryPoints(recoveryPoints);
    await directory.storeLogStartOffsets(startOffsets);
    // Most directories hold no compacted log or no replicated one, and many stores change nothing
    // there.
    if (!areSame(cleanerOffsets, this.#storedCleanerOffsets)) {
      await directory.storeCleanerOffsets(cleanerOffsets);
      this.#storedCleanerOffsets = cleanerOffsets;
    }
    if (!areSame(committedOffsets, this.#storedCommittedOffsets)) {
      await directory.storeCommittedOffsets(committedOffsets);
      this.#storedCommittedOffsets = committedOffsets;
    }
    this.#stored = new Set(recoveryPoints.keys());
  }

  /**
   * Moves recovery points forward where nothing else does (`flush=os`), forgets producers beyond
   * their bound, and stores what makes the next start quick.
   */
  async #prepare(): Promise<void> {
    const logs = this.#options.logs();
    boundProducers(logs, this.#options.storage.producersMax);
    // One at a time: what acknowledgements of other logs wait for runs on the same threads.
    for (const log of logs) {
      if (log.config.flush === "os" && log.syncedOffset < log.writtenOffset) {
        await log.syncInBackground();
      }
    }
    for (const log of logs) {
      if (log.areHintsDue) {
        await log.storeHints();
      }
    }
  }

  #checkpoint(): void {
    this.stop();
    this.#writtenBytes = 0;
    this.#unsyncedBytes = 0;
    if (this.#isCheckpointing) {
      this.#isMissed = true;
      return;
    }
    this.#isCheckpointing = true;
    const { logger, stalls } = this.#options.runtime;
    const work = { operation: "storing the recovery points" };
    void this.#prepare()
      .then(async () => {
        await this.store();
        stalls?.resolved(work);
      })
      .catch((error: unknown) => {
        stalls?.blocked(work, error);
        // Only the next start gets slower; a broken disk shows itself where something is promised.
        logger.warn({ path: this.#options.directory.path, error }, "checkpoint not stored");
      })
      .finally(() => {
        this.#isCheckpointing = false;
        if (this.#isMissed) {
          this.#isMissed = false;
          this.countWritten(0);
        }
      });
  }
}

const areSame = (one: OffsetCheckpoint, other: OffsetCheckpoint): boolean =>
  one.size === other.size && [...one].every(([name, offset]) => other.get(name) === offset);
