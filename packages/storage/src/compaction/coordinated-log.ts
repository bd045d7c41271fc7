// One log's part in the compaction of its partition's replicas (ADR 56). It keeps the schedule of
// its removals in a file, and takes on the passes that other replicas ask for.

import { readTextIfPresent, replaceFile } from "../files/files.js";
import { REMOVAL_CHECKPOINT_FILE } from "../files/segment-name.js";
import {
  decodeRemovalCheckpoint,
  encodeRemovalCheckpoint,
  type PendingRemoval,
} from "../files/text-checkpoints.js";
import type { CompactedLog, KeptEnds } from "./compaction-pass.js";
import {
  confirm,
  overdueOffset,
  type RemovalQuestion,
  released,
  UNCONFIRMED,
  withPass,
} from "./removal-schedule.js";

/** After a pass, requests wait at least this many times its duration. */
const REST_FACTOR = 20;
/** Brokers that have just been upgraded catch up first, before all their compacted logs get a pass. */
const UPGRADE_GRACE_MS = 600_000;

/** What a broker has learned from the other replicas of a log. */
export interface OtherReplicas {
  /** All of them have cleaned up to here; -1 if that is not known, and Infinity if there is none. */
  readonly cleanedTo: number;
  /** One of them waits until this log is clean up to here. */
  readonly requestedOffset: number;
  /** The time that the brokers' clocks have reached. Default: the round's. */
  readonly reachedMs?: number;
}

export interface Round {
  readonly nowMs: number;
  readonly others: OtherReplicas;
}

/** Returns the time by which a round removes records. New horizons count from its own, later time. */
export const reachedMs = ({ nowMs, others }: Round): number =>
  Math.min(nowMs, others.reachedMs ?? nowMs);

export class CoordinatedLog {
  readonly #log: CompactedLog;
  /** Undefined until the file has been read. */
  #entries: readonly PendingRemoval[] | undefined;
  #forcedOffset = 0;
  #forcedAtMs = Number.NEGATIVE_INFINITY;
  #lastPassMs = 0;

  constructor(log: CompactedLog) {
    this.#log = log;
  }

  overdueOffset(nowMs: number): number {
    return overdueOffset(this.#entries ?? [], nowMs);
  }

  firstHorizonBeyond(offset: number): number {
    const later = (this.#entries ?? []).filter((entry) => entry.offset > offset);
    return Math.min(...later.map(({ horizonMs }) => horizonMs));
  }

  /** Notes what the other replicas have cleaned. Returns what a pass may remove now. */
  async removable(round: Round): Promise<PendingRemoval | undefined> {
    const question = this.#question(round);
    if (this.#entries === undefined) {
      await this.#load(round);
    }
    const entries = confirm(this.#entries ?? [], question);
    if (entries !== this.#entries) {
      await this.#write(entries);
    }
    return released(entries, { ...question, nowMs: reachedMs(round) });
  }

  /**
   * Returns the offset up to which the log must be cleaned for another replica; 0 for none. It takes
   * on at most two requests within one retention, so replicas cannot keep each other busy.
   */
  forcedOffset({ nowMs, others }: Round): number {
    const { compaction, config, offsets } = this.#log.parts;
    const isOpen = (offset: number): boolean =>
      offset > Math.max(compaction.cleanedTo, offsets.start) && offset <= offsets.end;
    if (!isOpen(this.#forcedOffset)) {
      const requested = Math.min(others.requestedOffset, offsets.end);
      const restMs = Math.max(config.deleteRetentionMs / 2, REST_FACTOR * this.#lastPassMs);
      const isTaken = isOpen(requested) && Math.abs(nowMs - this.#forcedAtMs) >= restMs;
      this.#forcedOffset = isTaken ? requested : 0;
      this.#forcedAtMs = isTaken ? nowMs : this.#forcedAtMs;
    }
    return this.#forcedOffset;
  }

  /** Call it after a whole pass, before the log's new `cleanedTo` is stored. */
  async passed(
    round: Round,
    pass: {
      readonly removed: PendingRemoval | undefined;
      readonly kept: KeptEnds | undefined;
      readonly elapsedMs: number;
    },
  ): Promise<void> {
    const { elapsedMs, kept, removed } = pass;
    this.#lastPassMs = elapsedMs;
    const all = this.#entries ?? [];
    const left = all.slice(removed === undefined ? 0 : all.indexOf(removed) + 1);
    if (kept === undefined) {
      // Even an empty file says that this release has cleaned the log.
      if (all.length > 0 || this.#log.parts.compaction.cleanedTo === 0) {
        await this.#write([]);
      }
    } else if (kept.hasNewHorizons || left.length === 0) {
      await this.#write(withPass(left, kept, this.#question(round)));
    } else if (removed !== undefined) {
      await this.#write(left);
    }
  }

  #question({ nowMs, others }: Round): RemovalQuestion {
    const { config, offsets } = this.#log.parts;
    return {
      nowMs,
      retentionMs: config.deleteRetentionMs,
      logEndOffset: offsets.end,
      othersCleanedTo: others.cleanedTo,
    };
  }

  /**
   * A cleaned log without the file was cleaned by an earlier release, which did not wait for the
   * other replicas. Its entry is soon overdue, so that they catch up. A damaged file is replaced in
   * the same way.
   */
  async #load({ nowMs }: Round): Promise<void> {
    const { compaction, config, directory, offsets, runtime } = this.#log.parts;
    const path = `${directory}/${REMOVAL_CHECKPOINT_FILE}`;
    const text = await readTextIfPresent(runtime.fileSystem, path);
    const stored = text === undefined ? undefined : decodeRemovalCheckpoint(text);
    if (text !== undefined && stored === undefined) {
      runtime.logger.warn(
        { path },
        "checkpoint file is damaged; tombstones begin their wait again",
      );
    } else if (stored !== undefined || compaction.cleanedTo === 0) {
      this.#entries = stored ?? [];
      return;
    }
    const horizonMs = Math.floor(nowMs + Math.min(UPGRADE_GRACE_MS, config.deleteRetentionMs / 8));
    await this.#write([{ offset: offsets.end, horizonMs, confirmedMs: UNCONFIRMED }]);
  }

  async #write(entries: readonly PendingRemoval[]): Promise<void> {
    const { parts, writer } = this.#log;
    const content = encodeRemovalCheckpoint(entries);
    // A deletion of the log must not move its directory meanwhile.
    await writer.exclusively(async () => {
      if (!parts.isOffline) {
        const file = { directory: parts.directory, name: REMOVAL_CHECKPOINT_FILE, content };
        await replaceFile(parts.runtime.fileSystem, file);
      }
    });
    this.#entries = entries;
  }
}
