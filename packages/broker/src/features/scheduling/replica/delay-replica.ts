// Keeps the index of one partition of the delay log current on this broker, whether it leads or
// follows. A start takes the saved index, or else the log's last checkpoint, and reads on from there.

import type { Offset } from "@millrace/protocol";
import type { ServerRuntime, Timer } from "@millrace/runtime";
import { Budget, Mutex, RETRY_PAUSE_MS, retry, stallReport, timeSlices } from "@millrace/runtime";
import type { NameIndexes } from "@millrace/storage";
import type { Partition } from "../../../partitions/partition.js";
import type { DelayListener } from "../log/delay-log.js";
import { DelayReader } from "../log/delay-reader.js";
import { LiveRecords } from "../log/live-records.js";
import { flags } from "../waiting/waiting-block.js";
import { DelayIndex } from "./delay-index.js";
import { IndexFiles } from "./index-files.js";
import { SeenHashes } from "./seen-hashes.js";

/** A smaller index has no files. A larger one is saved after this many records, plus a share of its size. */
const SAVE_RECORDS = new Budget("delay.save.records", 20_000);
const SAVE_SHARE = 1 / 256;
const SAVE_RETRY_MS = 5_000;
/** A follower reads what has arrived within this time at once. */
const FOLLOW_MS = 200;
const SLICE_MS = 10;
/** The usual least size of a stored envelope with an id. */
const ENVELOPE_BYTES = 100;

/** The scheduler, while this broker leads. */
export interface IndexLeader {
  readonly isLed: boolean;
  /** The index has read on. */
  onRead(): void;
  /** The index has all records that can be read now. */
  onCurrent(): void;
}

/** One attempt to keep an index. It ends when the log loses records that the index may depend on. */
interface Reading {
  index: DelayIndex;
  isOpened: boolean;
  /** Until the index has passed it: the checkpoint from which it is built. */
  live: LiveRecords | undefined;
  /** The index depends on no record from here on. A transaction's marker may lie behind its position. */
  endOffset: Offset;
  /** The index's `readCount` when the files were last brought up to date. */
  savedCount: number;
  hasFiles: boolean;
}

const newReading = (): Reading => ({
  index: new DelayIndex(),
  isOpened: false,
  live: undefined,
  endOffset: 0,
  savedCount: 0,
  hasFiles: false,
});

export class DelayReplica {
  readonly partition: Partition;
  leader: IndexLeader | undefined;
  /** Settles when the present reading has reached the log's end. */
  following: Promise<void> | undefined;
  readonly #runtime: ServerRuntime;
  readonly #reader: DelayReader;
  readonly #files: IndexFiles;
  readonly #fileLock = new Mutex();
  readonly #unwatch: () => void;
  #reading = newReading();
  #isSaving = false;
  #isStopped = false;
  #timer: Timer | undefined;

  constructor(partition: Partition, runtime: ServerRuntime, disk: Pick<NameIndexes, "demandRoom">) {
    this.partition = partition;
    this.#runtime = runtime;
    this.#reader = new DelayReader(partition, runtime.compute);
    this.#files = new IndexFiles(partition, runtime, disk);
    this.#unwatch = partition.watch(() => this.#onChange());
    partition.log.attach({
      cutTo: (end) => this.#cutTo(end),
      close: () => {
        this.stop();
        return this.#fileLock.run(() => Promise.resolve());
      },
    });
    this.#onChange();
  }

  /** It is empty until `isOpened`. From then on it stays the same object while this broker leads. */
  get index(): DelayIndex {
    return this.#reading.index;
  }

  get isOpened(): boolean {
    return this.#reading.isOpened;
  }

  resign(leader: IndexLeader): void {
    if (this.leader === leader) {
      this.leader = undefined;
      this.index.observer = undefined;
    }
  }

  /** Takes out an entry whose tombstone the leader has written, before the index reads that. */
  remove(offset: Offset): void {
    this.#reading.endOffset = this.partition.log.logEndOffset;
    this.index.remove(offset);
  }

  /** Reads the new records. The promise never rejects. */
  follow(): Promise<void> {
    this.following ??= this.#readToEnd(this.#reading).then(() => {
      this.following = undefined;
      if (this.#isBehind) {
        this.#onChange();
      } else {
        this.leader?.onCurrent();
      }
    });
    return this.following;
  }

  stop(): void {
    this.#isStopped = true;
    this.#unwatch();
    this.#timer?.cancel();
  }

  get #isReadable(): boolean {
    const isLed = this.leader?.isLed === true;
    return !this.#isStopped && (isLed || this.partition.log.state === "online");
  }

  /** Nothing tells of a follower's high watermark, so a follower looks until it has read its whole log. */
  get #isBehind(): boolean {
    const { index, isOpened } = this.#reading;
    const { lastStableOffset, log } = this.partition;
    const end = this.leader?.isLed === true ? lastStableOffset : log.logEndOffset;
    return this.#isReadable && (!isOpened || index.progress.position < end);
  }

  #onChange(): void {
    if (this.leader?.isLed === true) {
      void this.follow();
    } else if (this.#isBehind) {
      this.#timer ??= this.#runtime.clock.setTimer(FOLLOW_MS, () => {
        this.#timer = undefined;
        void this.follow();
      });
    }
  }

  #cutTo(end: Offset): void {
    const reading = this.#reading;
    // A leader loses only appends that were never written, because its disk is full.
    if (this.leader?.isLed === true) {
      reading.endOffset = Math.min(reading.endOffset, end);
    } else if (end < reading.endOffset) {
      this.#reading = newReading();
      this.#onChange();
    }
  }

  #isOver(reading: Reading): boolean {
    return reading !== this.#reading || !this.#isReadable;
  }

  async #readToEnd(reading: Reading): Promise<void> {
    const { partition } = this;
    const nextSlice = timeSlices(this.#runtime.clock, SLICE_MS);
    if (!reading.isOpened) {
      await this.#retry("reading the delay log", reading, () => this.#open(reading));
    }
    const end = partition.lastStableOffset;
    const isDone = (): boolean =>
      Math.max(reading.index.progress.position, partition.logStartOffset) >=
      Math.min(end, partition.lastStableOffset);
    while (!this.#isOver(reading) && reading.isOpened && !isDone()) {
      await this.#retry("reading the delay log", reading, async () => {
        if (!isDone()) {
          await this.#readOn(reading);
        }
      });
      await nextSlice();
    }
    const { progress } = reading.index;
    progress.position = Math.max(progress.position, partition.logStartOffset);
    if (partition.log.logEndOffset - progress.position < SAVE_RECORDS.limit) {
      reading.index.seen = undefined;
    }
    if (!this.#isOver(reading)) {
      this.leader?.onCurrent();
    }
  }

  async #readOn(reading: Reading): Promise<void> {
    const { index, live } = reading;
    const { progress } = index;
    reading.endOffset = this.partition.log.logEndOffset;
    index.callsOnly = live?.others;
    progress.position = await this.#reader.replay(progress.position, index, live);
    if (progress.position >= (live?.endOffset ?? 0)) {
      reading.live = undefined;
      this.#saveIfDue(reading);
    }
    if (!this.#isOver(reading)) {
      this.leader?.onRead();
    }
  }

  async #open(reading: Reading): Promise<void> {
    const isOver = (): boolean => this.#isOver(reading);
    reading.endOffset = this.partition.log.logEndOffset;
    const saved = await this.#fileLock.run(async () =>
      isOver() ? undefined : await this.#files.load(),
    );
    if (saved === undefined) {
      reading.live = await this.#reader.findLiveRecords(isOver);
      const { logEndOffset, sizeBytes } = this.partition.log;
      reading.index.seen = new SeenHashes(Math.min(logEndOffset, sizeBytes / ENVELOPE_BYTES));
    } else {
      await this.#readDetails(saved.index, saved.others, isOver);
    }
    if (!isOver()) {
      reading.index = saved?.index ?? reading.index;
      reading.savedCount = reading.index.readCount;
      reading.hasFiles = saved !== undefined;
      reading.endOffset = saved?.endOffset ?? this.partition.log.logEndOffset;
      reading.isOpened = true;
    }
  }

  /** Completes a saved index by the records of which its files have only the offsets. */
  async #readDetails(
    index: DelayIndex,
    others: Float64Array,
    isOver: () => boolean,
  ): Promise<void> {
    const end = Math.max(index.progress.position, index.progress.newestOffset + 1);
    const nextSlice = timeSlices(this.#runtime.clock, SLICE_MS);
    const lists: ArrayLike<Offset>[] = [];
    for (const page of index.waiting.pages(0, end, flags.details)) {
      lists.push(page.map(({ offset }) => offset));
      await nextSlice();
    }
    const listener: DelayListener = {
      scheduled: (_, envelope) => {
        const section = index.waiting.get(envelope.offset)?.section ?? 0;
        index.noteDetails(envelope, index.sections[section - 1]?.topicId);
      },
      changedBy: (callId, tombstone) => index.changedBy(callId, tombstone),
      delivering: (target, delivery, offset) => index.delivering(target, delivery, offset),
    };
    const listed = new LiveRecords(lists, end, { others: [...others], readsOn: false });
    for (let from = 0; from < end && !isOver(); await nextSlice()) {
      from = await this.#reader.replayListed(from, listener, listed);
    }
  }

  #saveIfDue(reading: Reading): void {
    const { readCount, waiting } = reading.index;
    const isDue = readCount - reading.savedCount >= SAVE_RECORDS.limit + waiting.size * SAVE_SHARE;
    if (!isDue || this.#isSaving) {
      return;
    }
    this.#isSaving = true;
    const save = (): Promise<void> => this.#fileLock.run(() => this.#save(reading));
    void this.#retry("saving the delay log's index", reading, save, SAVE_RETRY_MS).then(() => {
      this.#isSaving = false;
      if (!this.#isOver(this.#reading) && this.#reading.live === undefined) {
        this.#saveIfDue(this.#reading);
      }
    });
  }

  async #save(reading: Reading): Promise<void> {
    const { index } = reading;
    const { readCount } = index;
    const isWanted = (): boolean => !this.#isOver(reading);
    if (isWanted() && index.waiting.size >= SAVE_RECORDS.limit) {
      reading.hasFiles = true;
      await this.#files.save({ index, isWanted, committedEnd: () => this.#committedEnd(reading) });
    } else if (isWanted() && reading.hasFiles) {
      await this.#files.clear();
      reading.hasFiles = false;
    }
    reading.savedCount = readCount;
  }

  /** Files that depended on uncommitted records would be lost with those, in an ordinary failover. */
  async #committedEnd(reading: Reading): Promise<Offset> {
    const { endOffset } = reading;
    const end = (): Offset => Math.min(endOffset, reading.endOffset);
    while (!this.#isOver(reading) && this.partition.highWatermark < end()) {
      await this.#runtime.clock.sleep(FOLLOW_MS);
    }
    return end();
  }

  async #retry(
    operation: string,
    reading: Reading,
    attempt: () => Promise<void>,
    pause: number = RETRY_PAUSE_MS,
  ): Promise<void> {
    const { clock, stalls } = this.#runtime;
    const report = stallReport(stalls, { operation, subject: String(this.partition.partition) });
    await retry({ clock, report, pause, isOver: () => this.#isOver(reading) }, attempt);
    report.resolved?.();
  }
}
