// The state that the modules of a log share, and the data directory's services for it. State with
// rules has an owner that asserts them at every change: offsets, segments, epochs, truncations,
// producers, tail. Each other field documents what sets it.

import type { BatchHeader } from "@millrace/protocol";
import type { BufferPool } from "@millrace/runtime";
import type { SmallIo } from "../files/small-io.js";
import type { DeferredWrite, WriteBehindFile } from "../files/write-behind-file.js";
import type { CommitJournal } from "../journal/commit-journal.js";
import type { LogConfig } from "../log-config.js";
import type { LogId, StorageFailure } from "../log-types.js";
import type { Segment } from "../segment/segment.js";
import type { SegmentLocation } from "../segment/segment-indexes.js";
import type { StorageConfig, StorageRuntime } from "../storage-config.js";
import type { EpochCheckpoint } from "./epoch-checkpoint.js";
import type { LogOffsets } from "./log-offsets.js";
import type { ProducerState } from "./producer-state.js";
import type { SegmentList } from "./segment-list.js";
import type { SmallCopies } from "./small-copies.js";
import type { LogTail } from "./tail-cache.js";
import type { Truncations } from "./truncations.js";

/** The services of a data directory for its logs. */
export interface LogServices {
  /** The pool for reads from files, and for larger batches in the tail. */
  readonly readBuffers: BufferPool;
  /** The smaller ones here. */
  readonly smallCopies: SmallCopies;
  /** The I/O of records. */
  readonly io: SmallIo;
  /** Takes journaled bytes that reach their file later. */
  readonly writeBehind: {
    hasRoomFor(sizeBytes: number): boolean;
    defer(file: WriteBehindFile, write: DeferredWrite): void;
  };
  /** The first fault after which nothing is promised any more. */
  readonly failure: StorageFailure | undefined;
  /** Appended bytes that are not written yet, over all logs. */
  readonly queuedBytes: number;
  /** Something was queued (positive) or left the queue (negative). */
  countQueued(bytes: number): void;
  /** So much was written: recovery points are due after a while. */
  countWritten(bytes: number, isUnsynced?: boolean): void;
  /** A fault after which nothing more can be promised. */
  fail(failure: StorageFailure): void;
  readonly reserve: Reserve;
  readonly journal: Pick<CommitJournal, "append" | "forget" | "close">;
  /** Stores recovery points and start offsets of all logs, durably. */
  storeOffsets(): Promise<void>;
  /** Takes the files of a segment out of the log. `removeLater` must follow. */
  retire(segment: Segment): Promise<void>;
  /** Removes a retired segment's files after `delayMs` and when its last reader left. */
  removeLater(segment: Segment, delayMs: number): void;
  /** A sealed segment's file or indexes were used: those of others may have to go. */
  readonly touchIndexes: (segment: Segment) => void;
}

/** Space that a full disk gives back. */
export interface Reserve {
  /** Records may be written: nothing has had to be freed for want of space. */
  readonly isHeld: boolean;
  /** Records are refused for want of space, or were a moment ago. */
  readonly isDiskFull: boolean;
  /** Records were refused because the disk is full. */
  refused(): void;
  /**
   * Does `work`, and again when the disk is full: with the reserve's space, and with that of hints.
   */
  useAll<T>(work: () => Promise<T>): Promise<T>;
}

/** Something that is derived from a log's records, and has files in its directory. */
export interface LogDependent {
  /** The offsets from `end` on may get other records. */
  cutTo(end: number): void;
  /** Resolves when it uses no file any more. `keepsFiles` is false for a log that is being removed. */
  close(options: { readonly keepsFiles: boolean }): Promise<void>;
}

export const bothDependents = (one: LogDependent, other: LogDependent): LogDependent => ({
  cutTo(end) {
    one.cutTo(end);
    other.cutTo(end);
  },
  close: async (options) => void (await Promise.all([one.close(options), other.close(options)])),
});

export interface LogState {
  readonly id: LogId;
  readonly directory: string;
  /** The name of `directory` in the data directory. */
  readonly directoryName: string;
  readonly runtime: StorageRuntime;
  readonly storage: StorageConfig;
  readonly services: LogServices;
  readonly offsets: LogOffsets;
  readonly segments: SegmentList;
  readonly epochs: EpochCheckpoint;
  readonly producers: ProducerState;
  readonly tail: LogTail;
  readonly truncations: Truncations;
  readonly compaction: CompactionState;
  /** Set by `Log.updateConfig`. */
  config: LogConfig;
  /**
   * The `flush` that a start will go by when it meets a bad batch past the recovery point.
   * Undefined: it may find either. Set by the rounds of the group commit, before they write with
   * another one.
   */
  storedFlush: LogConfig["flush"] | undefined;
  /**
   * The offset that `HighWatermark.moveTo` was given, or that the previous run stored. A truncation
   * lowers it.
   */
  committedOffset: number;
  /** Set through `Log.hasOtherReplicas`. */
  hasOtherReplicas?: boolean;
  /** Set by `Log.attach`. */
  dependent?: LogDependent;
  /** Set through `Log.uploadedOffset`. */
  uploadedOffset?: number | undefined;
  /**
   * Pending batches before this offset may be written into the reserve. Set when it is appended.
   */
  mayUseReserveTo: number;
  /**
   * Written since the last producer snapshot. Counted by the rounds of the group commit, and by the
   * replay at a start.
   */
  bytesSinceSnapshot: number;
  /**
   * The log is closed or deleted, or the directory failed: a round in flight must not touch the
   * state any more. Set permanently by `LogWriter.abandon`.
   */
  isOffline: boolean;
  /**
   * Why the log is quarantined. Set by `LogDamage`, together with the marker file; over when the
   * log starts again.
   */
  damage: string | undefined;
  /** The evidence that the log has lost its end, until the controller knows of it. */
  doubt?: string | undefined;
  /** The batch with which the log ended at its start, if it was verified. A truncation forgets it. */
  lastBatchAtStart?: BatchHeader | undefined;
}

/** How far the log cleaner has come with a log. */
export interface CompactionState {
  /**
   * Everything below was covered by a cleaning pass; never more than that, or a deleted key could
   * come back.
   */
  cleanedTo: number;
  /** How often a cleaned segment has replaced others since the start. */
  swapCount: number;
  /** When the next tombstone may go, as far as known since the start. */
  nextHorizonMs: number | undefined;
  /** Why cleaning the log is not tried again before its configuration changes, or a restart. */
  problem: string | undefined;
}

export function segmentLocation(
  log: Pick<LogState, "runtime" | "directory">,
  baseOffset: number,
): SegmentLocation {
  const { fileSystem, compute } = log.runtime;
  return { fileSystem, compute, directory: log.directory, baseOffset };
}

export function logName(id: Pick<LogId, "topic" | "partition">): string {
  return `${id.topic}-${id.partition}`;
}
