// Decides which compacted log is cleaned next, one at a time, and what becomes of a pass that
// fails: a damaged log is quarantined, one that cannot be cleaned is left alone and named, anything
// that passes is tried again later. The pass itself is in compaction-pass.ts.

import { isMillraceError } from "@millrace/protocol";
import { roll } from "../append/commit-round.js";
import { CompactionPacer, CompactionStopped } from "../compaction/compaction-pacer.js";
import {
  CompactionOvertaken,
  CompactionPass,
  type PassBuffers,
  type PassOutcome,
} from "../compaction/compaction-pass.js";
import {
  type CompactionPlan,
  planCompaction,
  type SealedSegment,
} from "../compaction/compaction-plan.js";
import {
  CoordinatedLog,
  type OtherReplicas,
  type Round,
  reachedMs,
} from "../compaction/coordinated-log.js";
import { CHUNK_BYTES, isFileError } from "../files/files.js";
import type { PendingRemoval } from "../files/text-checkpoints.js";
import type { Log } from "../log/log.js";
import { compactionLagMs, isCompacted } from "../log-config.js";
import { SegmentDamage } from "../segment/segment-damage.js";
import { type LogState, logName } from "../state/log-state.js";
import type { StorageRuntime } from "../storage-config.js";

/** The bound of the offset map, unless told otherwise. */
export const DEDUPE_BUFFER_BYTES_DEFAULT = 64 * 1024 * 1024;

export interface CompactionOptions {
  readonly nowMs: number;
  /** Nothing at or beyond it is cleaned: the log's high watermark. Default: its flushed offset. */
  readonly stableOffsetOf?: ((log: Log) => number) | undefined;
  /** @internal Without it, each log removes tombstones and markers as soon as their horizon has passed. */
  readonly otherReplicasOf?: ((log: Log) => OtherReplicas) | undefined;
  /** Memory for the newest offsets of keys: 20 bytes a key. Default 64 MiB. */
  readonly dedupeBufferBytes?: number | undefined;
  /** Reads and writes together. Default: no bound. */
  readonly maxBytesPerSecond?: number | undefined;
}

/** The report of one cleaning pass. */
export interface CompactionReport extends PassOutcome {
  readonly topic: string;
  readonly partition: number;
  readonly firstDirtyOffset: number;
  readonly elapsedMs: number;
}

/** Since the start. */
export interface CleanerTotals {
  /** That came to their end. */
  readonly passes: number;
  /** Bytes that they removed. */
  readonly removedBytes: number;
  /** When the last of them ended, in milliseconds since 1970; -1: there was none. */
  readonly lastPassMs: number;
}

export interface LogCleanerOptions {
  readonly runtime: StorageRuntime;
  readonly logs: () => Iterable<Log>;
  readonly storeOffsets: () => Promise<void>;
  /** Appends wait to be written. */
  readonly isBusy: () => boolean;
}

const COMPACTION = { operation: "compaction" };

interface Candidate {
  readonly log: Log;
  readonly plan: CompactionPlan;
  /** Undefined without `otherReplicasOf`. */
  readonly coordination: Coordination | undefined;
}

interface Coordination {
  readonly log: CoordinatedLog;
  readonly round: Round;
  readonly removable: PendingRemoval | undefined;
  readonly forcedOffset: number;
}

const EVERYTHING = { offset: Number.POSITIVE_INFINITY, horizonMs: Number.POSITIVE_INFINITY };

/** Made by `LogManager`: `cleaner`. */
export class LogCleaner {
  readonly #options: LogCleanerOptions;
  readonly #totals = { passes: 0, removedBytes: 0, lastPassMs: -1 };
  readonly #coordinated = new WeakMap<Log, CoordinatedLog>();
  #running: Promise<readonly CompactionReport[]> | undefined;
  /** All passes share them. Those of a long pass would otherwise stay until a full collection. */
  #buffers: PassBuffers | undefined;
  #isStopped = false;
  /** A log could not be cleaned in the current round. */
  #hasFailed = false;

  /** @internal */
  constructor(options: LogCleanerOptions) {
    this.#options = options;
  }

  get totals(): CleanerTotals {
    return { ...this.#totals };
  }

  /** @internal Returns the offset up to which the log's other replicas must clean; 0 for none. */
  overdueOffset(log: Log, nowMs: number): number {
    return this.#coordinated.get(log)?.overdueOffset(nowMs) ?? 0;
  }

  /** @internal Returns when the first tombstones beyond the offset may go; Infinity if there are none. */
  firstHorizonBeyond(log: Log, offset: number): number {
    return this.#coordinated.get(log)?.firstHorizonBeyond(offset) ?? Number.POSITIVE_INFINITY;
  }

  /**
   * Cleans compacted logs, the dirtiest first, until none is due. A call meanwhile joins the round
   * under way.
   * @returns what each pass did
   */
  clean(options: CompactionOptions): Promise<readonly CompactionReport[]> {
    this.#running ??= this.#cleanAll(options).finally(() => {
      this.#running = undefined;
    });
    return this.#running;
  }

  /**
   * Ends a pass under way at its next step, and begins none any more. Segments that were already
   * swapped in stay.
   */
  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.#running?.catch(() => undefined);
  }

  async #cleanAll(options: CompactionOptions): Promise<readonly CompactionReport[]> {
    const reports: CompactionReport[] = [];
    /** Logs that get no further pass in this round. */
    const done = new Set<Log>();
    this.#hasFailed = false;
    while (!this.#isStopped) {
      const next = await this.#dirtiest(options, done);
      if (next === undefined) {
        break;
      }
      const report = await this.#clean(next, options);
      if (report === undefined || report.cleanedTo === report.firstDirtyOffset) {
        done.add(next.log);
      }
      if (report !== undefined) {
        reports.push(report);
      }
    }
    if (!this.#hasFailed) {
      this.#options.runtime.stalls?.resolved(COMPACTION);
    }
    return reports;
  }

  async #dirtiest(
    options: CompactionOptions,
    done: ReadonlySet<Log>,
  ): Promise<Candidate | undefined> {
    let dirtiest: Candidate | undefined;
    for (const log of [...this.#options.logs()]) {
      const mayClean =
        !done.has(log) &&
        isCompacted(log.config) &&
        log.state === "online" &&
        log.uncleanable === undefined;
      const next = mayClean ? await this.#planOrTell(log, options) : undefined;
      if (next?.plan.isDue === true && next.plan.dirtyRatio >= (dirtiest?.plan.dirtyRatio ?? 0)) {
        dirtiest = next;
      }
    }
    return dirtiest;
  }

  async #planOrTell(log: Log, options: CompactionOptions): Promise<Candidate | undefined> {
    try {
      const coordination = await this.#coordinate(log, options);
      await rollIfOverdue(log, options.nowMs, coordination?.forcedOffset ?? 0);
      return { log, coordination, plan: await planOf(log, options, coordination) };
    } catch (error) {
      this.#tell(log, error, "a compacted log cannot be looked at now");
      return undefined;
    }
  }

  async #coordinate(
    log: Log,
    { nowMs, otherReplicasOf }: CompactionOptions,
  ): Promise<Coordination | undefined> {
    if (otherReplicasOf === undefined) {
      return undefined;
    }
    const coordinated = this.#coordinated.get(log) ?? new CoordinatedLog(log.compacted);
    this.#coordinated.set(log, coordinated);
    const round = { nowMs, others: otherReplicasOf(log) };
    const removable = await coordinated.removable(round);
    return { log: coordinated, round, removable, forcedOffset: coordinated.forcedOffset(round) };
  }

  /** Undefined: the pass did not come to its end. */
  async #clean(
    { coordination, log, plan }: Candidate,
    options: CompactionOptions,
  ): Promise<CompactionReport | undefined> {
    const { clock, logger } = this.#options.runtime;
    const startedMs = clock.monotonicMs();
    this.#buffers ??= { read: new Uint8Array(CHUNK_BYTES), write: new Uint8Array(CHUNK_BYTES) };
    try {
      const pass = new CompactionPass({
        log: log.compacted,
        plan,
        buffers: this.#buffers,
        pacer: new CompactionPacer({
          clock,
          maxBytesPerSecond: options.maxBytesPerSecond ?? Number.POSITIVE_INFINITY,
          // On Windows, the files that a pass has open keep its log from being deleted.
          isStopped: () => this.#isStopped || log.state === "offline",
          isBusy: this.#options.isBusy,
        }),
        mapBytesMax: options.dedupeBufferBytes ?? DEDUPE_BUFFER_BYTES_DEFAULT,
        nowMs: options.nowMs,
        removable: coordination === undefined ? EVERYTHING : coordination.removable,
      });
      const outcome = await pass.run();
      const elapsedMs = Math.round(clock.monotonicMs() - startedMs);
      const passed = { removed: coordination?.removable, kept: pass.kept, elapsedMs };
      await coordination?.log.passed(coordination.round, passed);
      await this.#finish(log, plan, outcome);
      this.#totals.passes++;
      this.#totals.removedBytes += outcome.bytesBefore - outcome.bytesAfter;
      this.#totals.lastPassMs = clock.nowMs();
      logger.info({ log: logName(log), elapsedMs, ...outcome }, "log compacted");
      const { topic, partition } = log;
      return { topic, partition, firstDirtyOffset: plan.firstDirtyOffset, elapsedMs, ...outcome };
    } catch (error) {
      await this.#failed(log, error);
      return undefined;
    }
  }

  /**
   * Only a pass over all that it promised counts, and only if the log was not cut back meanwhile.
   */
  async #finish(log: Log, plan: CompactionPlan, outcome: PassOutcome): Promise<void> {
    const { compaction } = log.compacted.parts;
    const isAsPlanned = Math.max(compaction.cleanedTo, log.logStartOffset) >= plan.firstDirtyOffset;
    compaction.nextHorizonMs = outcome.nextHorizonMs;
    if (isAsPlanned && outcome.cleanedTo <= log.logEndOffset) {
      compaction.cleanedTo = outcome.cleanedTo;
    }
    await this.#options.storeOffsets();
  }

  async #failed(log: Log, error: unknown): Promise<void> {
    const { damage, parts } = log.compacted;
    const { logger } = this.#options.runtime;
    if (error instanceof SegmentDamage) {
      await damage.found(error);
    } else if (error instanceof CompactionStopped || error instanceof CompactionOvertaken) {
      logger.debug({ log: logName(log), reason: error.message }, "cleaning ended early");
    } else if (isPassing(error) || log.state !== "online") {
      this.#tell(log, error, "a log could not be cleaned now; it is tried again");
    } else {
      parts.compaction.problem = error instanceof Error ? error.message : String(error);
      logger.error(
        { log: logName(log), error },
        "a log cannot be cleaned; it is left alone until its configuration changes or the broker starts again",
      );
    }
  }

  #tell(log: Log, error: unknown, message: string): void {
    const { logger, stalls } = this.#options.runtime;
    this.#hasFailed = true;
    stalls?.blocked(COMPACTION, error);
    logger.warn({ log: logName(log), error }, message);
  }
}

/** Nothing is wrong with the log. */
function isPassing(error: unknown): boolean {
  return (
    isFileError(error, "STORAGE_FULL") ||
    isFileError(error, "TOO_MANY_OPEN_FILES") ||
    (isMillraceError(error) && error.code !== "CORRUPT_MESSAGE")
  );
}

/**
 * With `max.compaction.lag.ms` the active segment ends in time, also when nothing is written to it
 * any more. It also ends if another replica waits for the cleaning of its records, or if it is
 * beyond a lowered `segment.bytes`.
 */
async function rollIfOverdue(log: Log, nowMs: number, forcedOffset: number): Promise<void> {
  const { parts, writer } = log.compacted;
  const isOverdue = (): boolean => {
    const { baseOffset, firstTimestamp, sizeBytes } = parts.segments.active;
    const ageMs = nowMs - firstTimestamp;
    const isOld = firstTimestamp > 0 && ageMs > parts.config.maxCompactionLagMs;
    const isOversized = sizeBytes > parts.config.segmentBytes;
    return sizeBytes > 0 && (isOld || isOversized || baseOffset < forcedOffset);
  };
  if (isOverdue()) {
    await writer.exclusively(async () => {
      if (isOverdue() && log.state === "online") {
        await writer.orFail(() => roll(parts), { bearsExhaustion: true });
        writer.notify();
      }
    });
  }
}

async function planOf(
  log: Log,
  options: CompactionOptions,
  coordination: Coordination | undefined,
): Promise<CompactionPlan> {
  const { parts } = log.compacted;
  const { config } = parts;
  return planCompaction({
    segments: await Promise.all(sealedSegments(parts)),
    cleanedTo: log.cleanedTo,
    logStartOffset: log.logStartOffset,
    logEndOffset: log.logEndOffset,
    stableOffset: options.stableOffsetOf?.(log) ?? log.flushedOffset,
    nextHorizonMs: coordination
      ? coordination.removable?.horizonMs
      : parts.compaction.nextHorizonMs,
    forcedOffset: coordination?.forcedOffset,
    removesOnly: coordination !== undefined,
    rules: { ...config, minCompactionLagMs: compactionLagMs(config) },
    nowMs: coordination ? reachedMs(coordination.round) : options.nowMs,
  });
}

function sealedSegments(parts: LogState): Promise<SealedSegment>[] {
  const needsAge = compactionLagMs(parts.config) > 0;
  return parts.segments.sealed.map(async (segment) => {
    const { baseOffset, endOffset, sizeBytes, firstTimestamp, maxTimestamp, path } = segment;
    const isUnknown = needsAge && maxTimestamp < 0;
    const newestMs = isUnknown
      ? (await parts.runtime.fileSystem.status(path)).modifiedMs
      : maxTimestamp;
    return { baseOffset, endOffset, sizeBytes, newestMs, firstMs: firstTimestamp };
  });
}
