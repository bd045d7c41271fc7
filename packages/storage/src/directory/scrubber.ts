// Finds bit rot before a consumer needs the records: verifies the synced records of all logs
// continuously, at a low rate. One slice at a time, then a rest that keeps the rate: readers and
// writers hardly notice. Where a pass stands is remembered over restarts, by the log and the segment
// that it has come to.

import type { Timer } from "@millrace/runtime";
import { Budget } from "@millrace/runtime";
import { readTextIfPresent, replaceFile } from "../files/files.js";
import { partitionDirectoryName } from "../files/segment-name.js";
import type { Log } from "../log/log.js";
import { type ScrubPlace, scrubStart } from "../log/segment-scrub.js";
import type { StorageConfig, StorageRuntime } from "../storage-config.js";

/** Verified at a time: some 150 us of computing. */
const SLICE_BYTES = new Budget("scrub.slice.bytes", 256 * 1024);
/** No pass begins sooner behind the one before: small logs are not read in circles. */
const PASS_INTERVAL_MS = 3_600_000;
/** After a start clients come first. */
const START_DELAY_MS = 60_000;
/** After a log could not be read. */
const RETRY_DELAY_MS = 1_000;
/**
 * When a segment is done and so much was verified since, the place is stored: what a restart repeats,
 * beside part of a segment.
 */
const STORE_INTERVAL_BYTES = 8 * 1024 * 1024;

/**
 * In the data directory: the last log that the present pass is done with. A second line has the log
 * that it has begun, and the base offset of the next segment there.
 */
export const SCRUB_PLACE_FILE = "scrub-place";

export interface ScrubberOptions {
  readonly runtime: StorageRuntime;
  /** The data directory. */
  readonly path: string;
  readonly storage: Pick<StorageConfig, "scrubBytesPerSecond" | "scrubPassMsMax">;
  readonly logs: () => Iterable<Log>;
}

/** Since the start. */
export interface ScrubTotals {
  /** How often all logs were verified. */
  readonly passes: number;
  readonly verifiedBytes: number;
  /** Damaged places found. */
  readonly damages: number;
}

export class Scrubber {
  readonly #options: ScrubberOptions;
  readonly #totals = { passes: 0, verifiedBytes: 0, damages: 0 };
  /**
   * The last log that the present pass is done with, by its directory's name; they are taken in
   * order.
   */
  #doneName = "";
  /**
   * The logs that the current pass must still verify, the next one last. Undefined between passes.
   */
  #left: Log[] | undefined;
  #hasBegun = false;
  #place: ScrubPlace | undefined;
  /** Verified since the end of a log was stored, and since any place was. */
  #bytesSinceStore = 0;
  #bytesSinceSegment = 0;
  /** The rate of the present pass. */
  #bytesPerSecond = 0;
  #passBeganAtMs = 0;
  #timer: Timer | undefined;
  #running: Promise<void> | undefined;
  #isStopped = false;

  constructor(options: ScrubberOptions) {
    this.#options = options;
  }

  get totals(): ScrubTotals {
    return { ...this.#totals };
  }

  start(): void {
    if (this.#options.storage.scrubBytesPerSecond > 0) {
      this.#runAfter(START_DELAY_MS);
    }
  }

  /** Resolves when the slice that is being verified is done. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    this.#timer?.cancel();
    await this.#running;
  }

  /**
   * Runs the next step, which returns how many milliseconds to rest. A step is no argument, because
   * each closure that is made here would keep the one before it alive.
   */
  #runAfter(delayMs: number): void {
    if (this.#isStopped) {
      return;
    }
    this.#timer = this.#options.runtime.clock.setTimer(delayMs, () => {
      this.#running = (this.#hasBegun ? this.#step() : this.#begin())
        .catch((error: unknown) => this.#passOver(error))
        .then((restMs) => this.#runAfter(restMs));
    });
  }

  async #begin(): Promise<number> {
    const { runtime, path } = this.#options;
    this.#hasBegun = true;
    const text = await readTextIfPresent(runtime.fileSystem, `${path}/${SCRUB_PLACE_FILE}`);
    const [doneName = "", begun = ""] = text?.split("\n") ?? [];
    const [begunName, baseOffset] = begun.split(" ");
    this.#doneName = doneName.trim();
    this.#passBeganAtMs = runtime.clock.monotonicMs();
    const log = Number(baseOffset) > 0 ? this.#unverified().at(-1) : undefined;
    if (log !== undefined && nameOf(log) === begunName) {
      this.#place = scrubStart(log.recoveryPoint, Number(baseOffset));
    }
    return 0;
  }

  async #step(): Promise<number> {
    this.#left ??= this.#beginPass();
    const log = this.#left.at(-1);
    if (log === undefined) {
      return await this.#finishPass();
    }
    const { verifiedBytes, damage, next } = await log.scrub(this.#place, SLICE_BYTES.limit);
    this.#totals.verifiedBytes += verifiedBytes;
    this.#totals.damages += damage === undefined ? 0 : 1;
    this.#bytesSinceStore += verifiedBytes;
    this.#place = next;
    this.#bytesSinceSegment += verifiedBytes;
    if (next === undefined) {
      this.#finish(log);
    }
    const unstoredBytes = next === undefined ? this.#bytesSinceStore : this.#bytesSinceSegment;
    if (next?.segment === undefined && unstoredBytes >= STORE_INTERVAL_BYTES) {
      await this.#storePlace();
    }
    return (verifiedBytes * 1_000) / this.#bytesPerSecond;
  }

  /** Sets the rate by the size of all logs, and returns those that are left. */
  #beginPass(): Log[] {
    const { logs, storage } = this.#options;
    const { scrubBytesPerSecond, scrubPassMsMax } = storage;
    const sizeBytes = (): number => [...logs()].reduce((sum, log) => sum + log.sizeBytes, 0);
    const neededRate = scrubPassMsMax === undefined ? 0 : (sizeBytes() * 1_000) / scrubPassMsMax;
    this.#bytesPerSecond = Math.max(scrubBytesPerSecond, neededRate);
    return this.#unverified();
  }

  /** A log that is created later waits for the next pass. */
  #unverified(): Log[] {
    const named = Array.from(this.#options.logs(), (log) => ({ log, name: nameOf(log) }));
    return named
      .filter(({ name }) => name > this.#doneName)
      .sort((one, other) => (one.name < other.name ? 1 : -1))
      .map(({ log }) => log);
  }

  #finish(log: Log): void {
    this.#doneName = nameOf(log);
    this.#place = undefined;
    this.#left?.pop();
  }

  async #finishPass(): Promise<number> {
    const { clock } = this.#options.runtime;
    this.#totals.passes++;
    this.#doneName = "";
    this.#left = undefined;
    if (this.#bytesSinceStore > 0) {
      await this.#storePlace();
    }
    const tookMs = clock.monotonicMs() - this.#passBeganAtMs;
    const restMs = Math.max(0, PASS_INTERVAL_MS - tookMs);
    this.#passBeganAtMs += tookMs + restMs;
    return restMs;
  }

  /**
   * A log that is closed, or cannot be read at present, does not keep the others from their turn.
   */
  #passOver(error: unknown): number {
    const { logger } = this.#options.runtime;
    const log = this.#left?.at(-1);
    if (log === undefined || this.#isStopped) {
      return RETRY_DELAY_MS;
    }
    this.#finish(log);
    if (log.state === "offline") {
      // It was deleted since the pass began.
      return 0;
    }
    logger.warn({ directory: log.directory, error }, "the log could not be verified");
    return RETRY_DELAY_MS;
  }

  async #storePlace(): Promise<void> {
    const { runtime, path } = this.#options;
    this.#bytesSinceStore = this.#place === undefined ? 0 : this.#bytesSinceStore;
    this.#bytesSinceSegment = 0;
    const log = this.#left?.at(-1);
    const begun = log && this.#place ? `${nameOf(log)} ${this.#place.baseOffset}\n` : "";
    const content = `${this.#doneName}\n${begun}`;
    try {
      const { fileSystem } = runtime;
      await replaceFile(fileSystem, { directory: path, name: SCRUB_PLACE_FILE, content });
    } catch (error) {
      // The next start begins the pass again.
      runtime.logger.warn({ path, error }, "the place of the verification was not stored");
    }
  }
}

function nameOf(log: Log): string {
  return partitionDirectoryName(log.topic, log.partition);
}
