// The writing side of a log: its turn in the group commit, who waits for which offset, closing; and
// the lock that lets only one operation at a time change files. commit-round.ts has the file
// operations of a group commit.

import { MillraceError } from "@millrace/protocol";
import { assertInvariant, Mutex } from "@millrace/runtime";
import { isFileError } from "../files/files.js";
import { RoundRefused } from "../files/write-faults.js";
import type { JournaledLog } from "../journal/commit-journal.js";
import { type Hold, releaseAll } from "../state/hold.js";
import { type LogState, logName } from "../state/log-state.js";
import { SNAPSHOT_INTERVAL_BYTES } from "../state/producer-snapshots.js";
import {
  fitsJournal,
  leaveJournal,
  snapshotProducers,
  storeEpochs,
  syncInBackground,
  syncRound,
  type Written,
  writeRound,
} from "./commit-round.js";
import type { CommitTarget, CommitWay } from "./commit-scheduler.js";
import { type FlushWaiter, FlushWaiters } from "./flush-waiters.js";
import { SyncTimer } from "./sync-timer.js";

/**
 * The writer stores hints when they lag this far behind the log. A start after a crash reads up to
 * as much of each log; storing them takes nine trips through the thread pool.
 */
const HINTS_LAG_BYTES_MAX = 2 * 1024 * 1024;
const REFUSALS_TOLD_EVERY_MS = 10_000;

interface Round {
  readonly way: CommitWay;
  readonly isAlone: boolean;
  /** False when the round is a step of a longer operation, which holds the lock. */
  readonly releasesLock: boolean;
}

export class LogWriter implements CommitTarget {
  readonly #parts: LogState;
  readonly #waiters = new FlushWaiters();
  readonly #listeners = new Set<() => void>();
  /** The listeners that are also notified of writes. */
  readonly #writeListeners = new Set<() => void>();
  readonly #syncTimer: SyncTimer;
  readonly #lock = new Mutex();
  #toldRefusedMs = Number.NEGATIVE_INFINITY;
  /** The journal did not take what was written: a round of the log's own has to sync it. */
  #mustSync = false;
  /** The last round had one batch. */
  #wasSingle = false;
  #isInRound = false;
  /** The active segment, and how much of it was written, when the hints were stored. */
  #hintsAt: { readonly baseOffset: number; readonly sizeBytes: number };

  constructor(parts: LogState) {
    this.#parts = parts;
    const { baseOffset, sizeBytes } = parts.segments.active;
    this.#hintsAt = { baseOffset, sizeBytes };
    this.#syncTimer = new SyncTimer(parts, () => this.syncInBackground());
  }

  get hasWork(): boolean {
    return (this.#parts.tail.hasPending || this.#mustSync) && !this.#parts.isOffline;
  }

  get isUrgent(): boolean {
    return this.#parts.config.isUrgent === true;
  }

  get fitsJournal(): boolean {
    return fitsJournal(this.#parts);
  }

  commitRound(way: CommitWay, isAlone: boolean): Promise<void> {
    const turn = this.#lock.take();
    const round = { way, isAlone, releasesLock: true };
    return turn === undefined ? this.#round(round) : turn.then(() => this.#round(round));
  }

  /** The configuration changed. */
  configured(): void {
    this.#syncTimer.wrote();
  }

  subscribe(listener: () => void, options: { readonly hearsWrites?: boolean }): () => void {
    this.#listeners.add(listener);
    if (options.hearsWrites === true) {
      this.#writeListeners.add(listener);
    }
    return () => {
      this.#listeners.delete(listener);
      this.#writeListeners.delete(listener);
    };
  }

  /** Notifies `waiter` of the outcome for `offset`, perhaps before this returns. */
  awaitFlush(offset: number, waiter: FlushWaiter): void {
    const { offsets, services } = this.#parts;
    if (offset < offsets.flushed) {
      waiter.flushed(offset < offsets.synced);
    } else if (services.failure !== undefined || this.#parts.isOffline) {
      const message = services.failure?.message ?? "the log is closed";
      waiter.failed(new MillraceError("KAFKA_STORAGE_ERROR", message));
    } else if (offset >= offsets.end) {
      const message = `offset ${offset} was not appended`;
      waiter.failed(new MillraceError("OFFSET_OUT_OF_RANGE", message));
    } else {
      this.#waiters.add(offset, waiter);
    }
  }

  /** Syncs what is written, whatever the topic's `flush`. No acknowledgement waits for it. */
  async syncInBackground(): Promise<void> {
    await this.orFail(() => syncInBackground(this.#parts));
    this.#settle();
  }

  /**
   * The records that are in the commit journal now are in the log's own file too, durably, when it
   * resolves.
   */
  async land(): Promise<void> {
    const wasTruncating = this.#parts.truncations.areUnderWay;
    await this.syncInBackground();
    if (wasTruncating || this.#parts.isOffline) {
      // It is being cut or removed, which lands the rest,
      await this.exclusively(() => Promise.resolve());
      // unless there was nothing to cut.
      await this.syncInBackground();
    }
  }

  /**
   * The journal has the leader epochs in its newer file when it resolves, or the log has them in
   * its own.
   */
  landEpochs(): Promise<void> {
    return this.exclusively(() => this.#landEpochs(this));
  }

  /** An offline log needs this too, because its removal may have failed before it left the journal. */
  async #landEpochs(journaled?: JournaledLog): Promise<void> {
    const { epochs, services } = this.#parts;
    if (epochs.isFileBehind && services.failure === undefined) {
      await services.reserve.useAll(() => storeEpochs(this.#parts, journaled));
    }
  }

  /**
   * Stores what makes the next start quick: the active segment's indexes, and a producer snapshot
   * when due.
   */
  async storeHints(): Promise<void> {
    await this.exclusively(async () => {
      if (this.#parts.isOffline || this.#parts.services.failure !== undefined) {
        return;
      }
      const { baseOffset, sizeBytes } = this.#parts.segments.active;
      this.#hintsAt = { baseOffset, sizeBytes };
      await this.#parts.segments.active.activeIndexes.store({ sync: false });
      const { epochs } = this.#parts;
      if (epochs.isFileBehind && epochs.hasOnlyGrown) {
        await epochs.store();
      }
      if (this.#parts.bytesSinceSnapshot >= SNAPSHOT_INTERVAL_BYTES) {
        await snapshotProducers(this.#parts);
      }
    });
  }

  /** Whether so much was written since `storeHints` that it is worth the while. */
  get areHintsDue(): boolean {
    const { baseOffset, sizeBytes } = this.#parts.segments.active;
    const storedBytes = this.#hintsAt.baseOffset === baseOffset ? this.#hintsAt.sizeBytes : 0;
    return Math.abs(sizeBytes - storedBytes) >= HINTS_LAG_BYTES_MAX;
  }

  /**
   * Goes offline when what changes files right now has ended; what was acknowledged is in the log's
   * own files then. Closes the files without readers, because removing a log needs file handles and
   * none may be left.
   */
  async stop(reason: string): Promise<void> {
    this.abandon(reason);
    const { services } = this.#parts;
    await this.exclusively(async () => {
      if (services.failure === undefined) {
        await this.orFail(() => services.reserve.useAll(() => leaveJournal(this.#parts)), {
          bearsExhaustion: true,
        });
      }
      await Promise.all(this.#parts.segments.all.map((segment) => segment.closeWhenIdle()));
    });
  }

  /** Waits for the last readers. */
  async closeFiles(): Promise<void> {
    await Promise.all(this.#parts.segments.all.map((segment) => segment.close()));
  }

  /** Writes and syncs all that is queued, stores the hints and goes offline. */
  async close(): Promise<void> {
    await this.exclusively(async () => {
      while (this.#parts.tail.hasPending && this.#parts.services.failure === undefined) {
        await this.#round({ way: "file", isAlone: false, releasesLock: false });
      }
      const isOnline = !this.#parts.isOffline && this.#parts.services.failure === undefined;
      if (isOnline) {
        await this.orFail(() => syncRound(this.#parts));
      }
      await this.orFail(() => this.#landEpochs());
      if (isOnline) {
        this.#settle();
        await this.#storeFinalHints();
      }
    }).finally(() => this.abandon("the log is closed"));
    await this.closeFiles();
  }

  /**
   * Stores the hints for a quick start. Without them (a full disk) the next start does more work,
   * and nothing is lost.
   */
  async #storeFinalHints(): Promise<void> {
    try {
      await this.#parts.epochs.store();
      const { active } = this.#parts.segments;
      if (active.sizeBytes > 0) {
        await active.activeIndexes.store({ sync: true });
      }
      if (this.#parts.bytesSinceSnapshot > 0) {
        await snapshotProducers(this.#parts);
      }
    } catch (error) {
      const { logger } = this.#parts.runtime;
      logger.warn({ log: logName(this.#parts.id), error }, "the next start will take longer");
    }
  }

  /** Goes offline without a word to the disk: nothing that waits is acknowledged. */
  abandon(reason: string): void {
    this.#parts.isOffline = true;
    this.#syncTimer.stop();
    this.discardPending(new MillraceError("KAFKA_STORAGE_ERROR", reason));
    this.#parts.tail.clear();
    this.notify();
  }

  /** One function and one wait, because thousands of rounds run each second. */
  async #round({ way, isAlone, releasesLock }: Round): Promise<void> {
    const parts = this.#parts;
    const { offsets, services } = parts;
    const holds: Hold[] = [];
    try {
      assertInvariant(!this.#isInRound, "the rounds of a log never overlap", parts.directory);
      this.#isInRound = true;
      if (parts.isOffline || services.failure !== undefined) {
        return;
      }
      // The journal may take this round only if all earlier ones are durable, or a replay finds a gap.
      const isDurableSoFar = offsets.synced === offsets.written;
      const writing = this.#write(holds, way);
      const extent = writing instanceof Promise ? await writing : writing;
      const mayBlock = this.#mayBlock(extent, isAlone);
      if (parts.storedFlush !== "sync") {
        // Also what waited for a sync when the topic's `flush` changed.
        this.#mustSync = false;
        offsets.countWrittenAsFlushed();
        this.#syncTimer.wrote();
      } else if (way === "file") {
        this.#tell(this.#writeListeners);
        this.#mustSync = false;
        await syncRound(parts, mayBlock ? extent?.sizeBytes : undefined);
      } else {
        this.#tell(this.#writeListeners);
        const { written } = offsets;
        const isJournaled =
          isDurableSoFar &&
          extent !== undefined &&
          (await services.journal.append(extent, this, mayBlock));
        if (isJournaled && !parts.isOffline) {
          offsets.journaledTo(written);
        }
        // The round holds no turn to sync the log's own file.
        this.#mustSync = offsets.synced < offsets.written;
      }
      this.#settle();
    } catch (error) {
      this.#roundFailed(error);
    } finally {
      this.#isInRound = false;
      releaseAll(holds);
      if (releasesLock) {
        this.#lock.release();
      }
    }
  }

  #roundFailed(error: unknown): void {
    if (error instanceof RoundRefused) {
      if (error.error === "STORAGE_FULL") {
        this.#parts.services.reserve.refused();
      }
      this.#tellRefused(error);
      this.discardPending(new MillraceError(error.error, error.message));
      // An earlier commit's bytes were synced meanwhile.
      this.#settle();
    } else if (!this.#parts.isOffline) {
      this.#fail(error);
    }
  }

  /** Once in a while: a full disk refuses as fast as clients ask. */
  #tellRefused(error: RoundRefused): void {
    const { clock, logger } = this.#parts.runtime;
    const nowMs = clock.monotonicMs();
    if (nowMs - this.#toldRefusedMs >= REFUSALS_TOLD_EVERY_MS) {
      this.#toldRefusedMs = nowMs;
      const log = logName(this.#parts.id);
      logger.warn({ log, error: error.error }, `append refused: ${error.message}`);
    }
  }

  #write(holds: Hold[], way: CommitWay): Written | Promise<Written> {
    const { offsets, mayUseReserveTo, services } = this.#parts;
    const journaled = way === "journal" ? this : undefined;
    return mayUseReserveTo > offsets.written
      ? services.reserve.useAll(async () => await writeRound(this.#parts, holds, journaled))
      : writeRound(this.#parts, holds, journaled);
  }

  /** Returns whether the event loop itself may sync this round. */
  #mayBlock(extent: Written, isAlone: boolean): boolean {
    // Several senders are served sooner while the disk works, and write listeners send the batches
    // to replicas meanwhile.
    const isSingle = extent?.chunks.length === 1;
    const mayBlock = isAlone && isSingle && this.#wasSingle && this.#writeListeners.size === 0;
    this.#wasSingle = isSingle;
    return mayBlock;
  }

  /** Rolls back everything unwritten (log end, producers, epochs), and rejects its waiters. */
  discardPending(error: Error): void {
    const { tail, offsets, producers, epochs, services } = this.#parts;
    for (const { undo } of tail.pendingNewestFirst()) {
      if (undo !== undefined) {
        producers.undo(undo);
      }
    }
    services.countQueued(-tail.pendingBytes);
    tail.discardPending();
    offsets.discardUnwritten();
    this.#parts.dependent?.cutTo(offsets.end);
    epochs.truncateFromEnd(offsets.end);
    this.#waiters.refuseFrom(offsets.flushed, error);
    this.notify();
  }

  #settle(): void {
    const { offsets } = this.#parts;
    this.#waiters.complete(offsets.flushed, offsets.synced);
    this.notify();
  }

  notify(): void {
    this.#tell(this.#listeners);
  }

  #tell(listeners: ReadonlySet<() => void>): void {
    if (listeners.size === 0) {
      return;
    }
    for (const listener of listeners) {
      try {
        listener();
      } catch (error) {
        this.#parts.runtime.logger.error(
          { log: logName(this.#parts.id), error },
          "listener failed",
        );
      }
    }
  }

  /**
   * Runs `work`; a fault in it is final for the data directory, unless `work` bears that space or
   * handles run out.
   */
  async orFail<T>(
    work: () => Promise<T>,
    options: { readonly bearsExhaustion: boolean } = { bearsExhaustion: false },
  ): Promise<T> {
    try {
      return await work();
    } catch (error) {
      if (options.bearsExhaustion && isFileError(error, "STORAGE_FULL")) {
        throw new MillraceError("STORAGE_FULL", undefined, { cause: error });
      }
      if (options.bearsExhaustion && isFileError(error, "TOO_MANY_OPEN_FILES")) {
        throw new MillraceError("KAFKA_STORAGE_ERROR", "too many open files", { cause: error });
      }
      this.#fail(error);
      throw new MillraceError("KAFKA_STORAGE_ERROR", "the disk failed", { cause: error });
    }
  }

  #fail(cause: unknown): void {
    const reason = cause instanceof Error ? cause.message : String(cause);
    this.#parts.services.fail({
      path: this.#parts.directory,
      message: `${logName(this.#parts.id)}: writing or syncing failed: ${reason}`,
      cause,
    });
  }

  /** One at a time, in order, each whatever became of the one before. */
  exclusively<T>(work: () => Promise<T>): Promise<T> {
    return this.#lock.run(work);
  }
}
