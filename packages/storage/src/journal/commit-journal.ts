// The commit journal makes small rounds of many logs durable with one write and one sync. Without it,
// a thousand busy logs would need a thousand syncs. The logs' own files get the same bytes without a
// sync. After a crash, journal-replay.ts copies the journal's bytes into those files again.
//
// An *extent* is the bytes of one round, with their position in a segment. A *frame* is the entries of
// one write. A log has *landed* when its own file is synced, so that it needs the journal no more.
//
// A round is acknowledged when its frame is synced (log-writer.ts), and its log lands later. The
// journal's files are deleted only when all logs have landed: at a clean stop, or after a replay.
//
// Two files take turns. One use of a file is a *generation*, which goes through three states:
//
//   current    New frames are appended to it.
//   recycling  The other file is current. The logs that have extents in this one are being landed.
//   empty      It has a new header with a new salt, which makes all its former frames invalid.
//
// If the current file fills up before the other is empty, each log syncs its own file meanwhile.
//
// Invalid frames still hold users' records, which may have been erased from their logs. So the files
// also turn by time, and a file that was in use before such a turn is cut when it is emptied next.
//
// Invariants, each with the crash that it guards against:
//   1. A file is emptied only after all its logs have landed (`#recycle`). Otherwise a power cut would
//      take acknowledged records from the log's file, and the journal would not have them either.
//   2. Before a log is truncated or deleted, it lands, and then a `forget` entry is synced. Without the
//      first step a power cut would lose records that stay. Without the second, a replay would bring
//      back those that went. `leaveJournal` in commit-round.ts asserts that order.
//   3. The older generation is emptied first, because the newer may hold a `forget` for its extents.
//      `#recycle` asserts that it never empties the current one. `removeJournal` keeps the same order.
//   4. No frame is written after a failed sync. A replay could otherwise find it without the one before.
//
// ADR 0007 has the alternatives.

import {
  assertInvariant,
  FileError,
  type FileHandle,
  type Timer,
  totalBytes,
} from "@millrace/runtime";
import { assertWhole, isFileError, removeIfPresent } from "../files/files.js";
import type { SmallIo } from "../files/small-io.js";
import { SyncFailed } from "../files/write-faults.js";
import type { StorageFailure } from "../log-types.js";
import type { StorageConfig, StorageRuntime } from "../storage-config.js";
import {
  copiesThatSurvive,
  encodeJournalFrame,
  encodeJournalHeader,
  JOURNAL_BODY_BYTES_MAX,
  JOURNAL_FILES,
  JOURNAL_FRAME_HEADER_BYTES,
  JOURNAL_HEADER_BYTES,
  type JournalEntry,
  type JournalExtent,
} from "./commit-journal-format.js";
import { landLogs } from "./land-logs.js";
import { removeJournal } from "./remove-journal.js";
import { WaitingFrame } from "./waiting-frame.js";

/**
 * The space beyond a file's half of `journalBytes` for `forget` and `epochs` entries. A `forget` must
 * fit even into a full file, because it has no other place.
 */
const NOTES_BYTES_MAX = 4 * JOURNAL_BODY_BYTES_MAX;
/** The files turn early once the average log has this many of the largest rounds in the journal. */
const TURN_ROUNDS_PER_LOG = 4;
/** The used share of a file below which it never turns early. */
const TURN_SHARE_MIN = 1 / 16;
/** Records leave the files within two such turns; within three if one finds the journal busy. */
const EXPIRY_TURN_MS = 20 * 60_000;
const ZERO_PAGE = new Uint8Array(4096);

/** A log whose bytes are in the journal. */
export interface JournaledLog {
  /**
   * The records that were appended when it was called are durable in the log's own file when it
   * resolves.
   */
  land(): Promise<void>;
  /**
   * The leader epochs are durable when it resolves, in the log's own file or appended here again.
   */
  landEpochs(): Promise<void>;
}

export interface CommitJournalOptions {
  readonly runtime: Pick<StorageRuntime, "fileSystem" | "compute" | "random" | "clock" | "logger">;
  readonly storage: StorageConfig;
  readonly io: SmallIo;
  /** The data directory. */
  readonly path: string;
  /**
   * Returns whether a permanent failure occurred. The journal's content must then stay for the next
   * start.
   */
  readonly hasFailed: () => boolean;
  readonly fail: (failure: StorageFailure) => void;
}

interface Generation {
  readonly file: FileHandle;
  /** Part of each frame's checksum, so that frames of earlier generations do not count. */
  salt: number;
  /** Where the next frame goes. */
  position: number;
  /** The end of the frames of this and all earlier turns. */
  fileBytes: number;
  /** The file holds records, in valid or invalid frames. */
  hasRecords: boolean;
  /** The file is cut when it is emptied next. */
  isExpired: boolean;
  /** The logs that have entries in this generation, by the names of their directories. */
  readonly logs: Map<string, JournaledLog>;
}

export class CommitJournal {
  readonly #options: CommitJournalOptions;
  /** By file; undefined until it is needed first. */
  readonly #generations: [Generation | undefined, Generation | undefined] = [undefined, undefined];
  #current: 0 | 1 = 0;
  #lastGeneration = 0;
  /** The frames whose write has not begun. */
  readonly #waiting: WaitingFrame<JournaledLog>[] = [];
  #isWriting = false;
  /** Frames are written one at a time, so they share their memory. */
  #frameMemory: Uint8Array | undefined;
  #recycling: Promise<void> | undefined;
  #expiryTimer: Timer | undefined;
  /** A turn by time waits for the frame that is being written. */
  #isTurnDue = false;
  /** The turn by time that is under way. It never rejects. */
  #turning: Promise<void> | undefined;
  #isFull = false;
  #isClosing = false;
  /**
   * Nothing is written behind what may not be on the disk: a replay would take it, without what it
   * follows.
   */
  #syncFailure: SyncFailed | undefined;

  constructor(options: CommitJournalOptions) {
    this.#options = options;
  }

  /**
   * False while both files are in use, and where there is no journal: rounds go to the logs' own
   * files then.
   */
  get hasRoom(): boolean {
    return this.#options.storage.journalBytes > 0 && !this.#isFull;
  }

  /**
   * Resolves with true when these bytes are durable here; with false when there is no room, and
   * nothing is promised.
   * @param mayBlock no other round is expected, so the event loop may write and sync it at once
   * @throws SyncFailed, which is final
   */
  append(extent: JournalExtent, log: JournaledLog, mayBlock = false): Promise<boolean> {
    return this.#enqueue(extent, log, mayBlock);
  }

  /**
   * Nothing that was appended for this log so far is ever replayed, durably when it resolves. The
   * log's own file must be synced before. Called before the log gets shorter at its end, or goes.
   * @throws FileError, SyncFailed
   */
  async forget(name: string): Promise<void> {
    if (!this.#generations.some((generation) => generation?.logs.has(name) === true)) {
      return;
    }
    if (!(await this.#enqueue({ kind: "forget", name }, undefined))) {
      throw new FileError("STORAGE_FULL", this.#options.path, "the commit journal is full");
    }
    for (const generation of this.#generations) {
      generation?.logs.delete(name);
    }
  }

  /** Every log is closed, its file synced: nothing needs to be replayed, and the files go. */
  async close(): Promise<void> {
    this.#isClosing = true;
    this.#expiryTimer?.cancel();
    await this.#turning;
    await this.#recycling;
    const { path, runtime } = this.#options;
    const currentPath = this.#generations[this.#current]?.file.path;
    for (const index of [0, 1] as const) {
      await this.#generations[index]?.file.close();
      this.#generations[index] = undefined;
    }
    if (!this.#options.hasFailed()) {
      await removeJournal(runtime.fileSystem, path, currentPath);
    }
  }

  #enqueue(entry: JournalEntry, log: JournaledLog | undefined, mayBlock = false): Promise<boolean> {
    let frame = this.#waiting.at(-1);
    if (frame?.tryAdd(entry, log) !== true) {
      frame = new WaitingFrame(entry, log);
      this.#waiting.push(frame);
    }
    if (!this.#isWriting) {
      this.#isWriting = true;
      frame.mayBlock = mayBlock;
      if (mayBlock) {
        void this.#writeAll();
      } else {
        // All rounds that begin in this turn share a frame.
        this.#options.runtime.clock.defer(() => void this.#writeAll());
      }
    }
    return frame.isDurable;
  }

  async #writeAll(): Promise<void> {
    for (;;) {
      if (this.#isTurnDue) {
        this.#isTurnDue = false;
        this.#turning = this.#turnByTime();
        await this.#turning;
      }
      const frame = this.#waiting.shift();
      if (frame === undefined) {
        break;
      }
      try {
        frame.resolve(await this.#writeFrame(frame));
      } catch (error) {
        this.#syncFailure ??= error instanceof SyncFailed ? error : undefined;
        frame.reject(error);
      }
    }
    this.#isWriting = false;
  }

  #expireLater(): void {
    this.#expiryTimer ??= this.#options.runtime.clock.setTimer(EXPIRY_TURN_MS, this.#expire);
  }

  readonly #expire = (): void => {
    this.#expiryTimer = undefined;
    const used = this.#generations.filter((it): it is Generation => it?.hasRecords === true);
    if (used.length === 0 || this.#options.hasFailed()) {
      return;
    }
    for (const generation of used) {
      generation.isExpired = true;
    }
    this.#expireLater();
    this.#isTurnDue = true;
    if (!this.#isWriting) {
      this.#isWriting = true;
      void this.#writeAll();
    }
  };

  async #turnByTime(): Promise<void> {
    const current = this.#generations[this.#current];
    const isBusy = this.#isClosing || this.#recycling !== undefined;
    if (current === undefined || isBusy || this.#syncFailure !== undefined) {
      return;
    }
    try {
      await this.#turn(current);
    } catch (error) {
      this.#syncFailure ??= error instanceof SyncFailed ? error : undefined;
      this.#notEmptied(current, error);
    }
  }

  async #writeFrame({
    entries,
    kind,
    logs,
    mayBlock,
    sizeBytes,
  }: WaitingFrame<JournaledLog>): Promise<boolean> {
    if (this.#syncFailure !== undefined) {
      throw this.#syncFailure;
    }
    const frameBytes = JOURNAL_FRAME_HEADER_BYTES + sizeBytes;
    const isRecords = kind === "extent";
    // A lost extent is still in the log's own file or on another replica, unless the power went.
    // Nothing else records what is to be forgotten, or which epochs have begun.
    const copies = isRecords ? 1 : copiesThatSurvive(frameBytes);
    let generation: Generation | undefined;
    try {
      generation = await this.#roomFor(copies * frameBytes, !isRecords);
      if (generation === undefined) {
        return false;
      }
      // Before the write: even a frame that fails may be found by a replay.
      for (const { name, log } of logs) {
        generation.logs.set(name, log);
      }
      if (isRecords) {
        generation.hasRecords = true;
        this.#expireLater();
      }
      const { compute } = this.#options.runtime;
      this.#frameMemory ??= new Uint8Array(JOURNAL_FRAME_HEADER_BYTES + JOURNAL_BODY_BYTES_MAX);
      const frame = encodeJournalFrame(entries, sizeBytes, {
        salt: generation.salt,
        compute,
        memory: this.#frameMemory,
      });
      await this.#write(
        generation,
        isRecords ? [frame] : new Array<Uint8Array>(copies).fill(frame),
      );
    } catch (error) {
      const isExhausted =
        isFileError(error, "STORAGE_FULL") || isFileError(error, "TOO_MANY_OPEN_FILES");
      if (generation !== undefined) {
        // The failed write may have stored one whole copy of a `forget` entry. The caller is told that
        // it has failed, but a replay after a crash would obey it. So the write is cut off.
        await generation.file.truncate(generation.position);
        generation.fileBytes = generation.position;
      }
      if (isExhausted && kind !== "forget") {
        return false;
      }
      throw error;
    }
    const { file } = generation;
    await (mayBlock ? this.#options.io.sync(file, frameBytes) : file.sync()).catch(syncFailed);
    return true;
  }

  async #write(generation: Generation, frames: readonly Uint8Array[]): Promise<void> {
    const { file, fileBytes, position } = generation;
    const end = position + totalBytes(frames);
    // A write into part of an evicted page reads the page first, and blocks the event loop
    // meanwhile. So zeros replace the stale frames in the rest of the page.
    const pageEnd = Math.ceil(end / ZERO_PAGE.length) * ZERO_PAGE.length;
    const staleBytes = Math.min(pageEnd, fileBytes) - end;
    const chunks = staleBytes > 0 ? [...frames, ZERO_PAGE.subarray(0, staleBytes)] : frames;
    await this.#options.io.write(file, chunks, position);
    generation.position = end;
    generation.fileBytes = Math.max(fileBytes, end);
  }

  /** Returns the generation with space for `sizeBytes`; undefined when neither has it. */
  async #roomFor(sizeBytes: number, mustFit: boolean): Promise<Generation | undefined> {
    const halfBytes = Math.floor(this.#options.storage.journalBytes / 2);
    let generation = this.#generations[this.#current] ?? (await this.#generation(this.#current));
    const turnBytes = mustFit ? halfBytes : Math.min(halfBytes, this.#earlyTurnBytes(generation));
    if (generation.position + sizeBytes > turnBytes && this.#recycling === undefined) {
      generation = await this.#turn(generation);
    }
    const endMax = mustFit ? halfBytes + NOTES_BYTES_MAX : halfBytes;
    if (generation.position + sizeBytes <= endMax) {
      return generation;
    }
    this.#isFull = this.#recycling !== undefined;
    return undefined;
  }

  /**
   * Returns the size from which the logs are worth a sync each. Their unsynced bytes add up to that
   * size, and the journal's syncs wait behind all of them whenever the kernel writes them back.
   */
  #earlyTurnBytes({ logs }: Generation): number {
    const { journalBytes, journalRoundBytesMax } = this.#options.storage;
    return Math.max(
      (journalBytes / 2) * TURN_SHARE_MIN,
      logs.size * TURN_ROUNDS_PER_LOG * journalRoundBytesMax,
    );
  }

  async #generation(index: 0 | 1): Promise<Generation> {
    const generation = this.#generations[index] ?? (await this.#create(index));
    this.#generations[index] = generation;
    return generation;
  }

  /**
   * Goes on in the other file, and makes this one empty in the background. A file that could not be
   * emptied the last time is tried again first: a newer generation must not go before an older one,
   * since it may say what to forget.
   */
  async #turn(current: Generation): Promise<Generation> {
    const index = this.#current === 0 ? 1 : 0;
    const other = await this.#generation(index);
    const isEmpty = other.position === JOURNAL_HEADER_BYTES;
    if (isEmpty) {
      this.#current = index;
    }
    this.#recycling = this.#recycle(isEmpty ? current : other).finally(() => {
      this.#recycling = undefined;
      this.#isFull = false;
    });
    return isEmpty ? other : current;
  }

  async #create(index: 0 | 1): Promise<Generation> {
    const { path, runtime } = this.#options;
    const { fileSystem } = runtime;
    const name = `${path}/${JOURNAL_FILES[index]}`;
    await removeIfPresent(fileSystem, name);
    const file = await fileSystem.open(name, "createNew");
    try {
      const generation: Generation = {
        file,
        salt: 0,
        position: 0,
        fileBytes: 0,
        hasRecords: false,
        isExpired: false,
        logs: new Map(),
      };
      await this.#begin(generation);
      await fileSystem.syncDirectory(path);
      return generation;
    } catch (error) {
      await file.close();
      throw error;
    }
  }

  /** The file's former content is durably gone when it resolves. */
  async #begin(generation: Generation): Promise<void> {
    const { compute, random } = this.#options.runtime;
    const salt = new DataView(random.fill(new Uint8Array(4)).buffer).getUint32(0);
    const header = { salt, generation: ++this.#lastGeneration };
    const { file } = generation;
    const bytes = encodeJournalHeader(header, compute);
    assertWhole(file, bytes.length, await file.write([bytes], 0));
    await file.sync().catch(syncFailed);
    if (generation.isExpired) {
      await file.truncate(JOURNAL_HEADER_BYTES);
      await file.sync().catch(syncFailed);
      generation.fileBytes = JOURNAL_HEADER_BYTES;
      generation.hasRecords = false;
      generation.isExpired = false;
    }
    generation.salt = salt;
    generation.position = JOURNAL_HEADER_BYTES;
    generation.logs.clear();
  }

  /** The used share of the current file; 1 when the journal closes. */
  get #pressure(): number {
    const usedBytes = this.#generations[this.#current]?.position ?? 0;
    return this.#isClosing ? 1 : usedBytes / (this.#options.storage.journalBytes / 2);
  }

  /** While this takes longer than filling the other file, every log syncs for itself. */
  async #recycle(generation: Generation): Promise<void> {
    try {
      const isCurrent = generation === this.#generations[this.#current];
      assertInvariant(!isCurrent, "the older generation is emptied first", generation.file.path);
      const logs = [...generation.logs.values()];
      const { runtime, storage } = this.#options;
      await landLogs(logs, {
        clock: runtime.clock,
        atOnceMax: storage.syncsAtOnceMax,
        pressure: () => this.#pressure,
      });
      // All at once: they share a frame of the other file. In files of their own they would take
      // two syncs each.
      await Promise.all(logs.map((log) => log.landEpochs()));
      if (!this.#options.hasFailed()) {
        await this.#begin(generation);
      }
    } catch (error) {
      this.#notEmptied(generation, error);
    }
  }

  #notEmptied({ file: { path } }: Generation, error: unknown): void {
    if (isFileError(error, "STORAGE_FULL") || isFileError(error, "TOO_MANY_OPEN_FILES")) {
      this.#options.runtime.logger.warn({ path, error }, "commit journal not emptied");
    } else {
      const reason = error instanceof Error ? error.message : String(error);
      this.#options.fail({ path, message: `emptying the journal failed: ${reason}`, cause: error });
    }
  }
}

function syncFailed(error: unknown): never {
  throw new SyncFailed(error);
}
