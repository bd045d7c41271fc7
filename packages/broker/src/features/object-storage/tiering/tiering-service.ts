// Tiered storage on one broker. For the partitions that it leads, it uploads backlogs between the
// backup rounds, evicts what is committed, applies retention, and serves reads.

import type { TieredCopy } from "@millrace/controller";
import { MillraceError, type Offset } from "@millrace/protocol";
import type { Work } from "@millrace/runtime";
import { deletionTime } from "@millrace/runtime";
import type { Leaderships, LeaderWork } from "../../../partitions/leaderships.js";
import type { Partition } from "../../../partitions/partition.js";
import type { RemoteLogs } from "../../../partitions/whole-log.js";
import { hasSlept } from "../../../util/has-slept.js";
import { within } from "../../../util/within.js";
import { hasBacklog } from "../uploads/upload-tier.js";
import { type BackupContext, PARALLEL_TRANSFERS, type Uploader } from "../uploads/uploader.js";
import type { ReadFaults } from "./read-faults.js";
import { TierReader } from "./tier-reader.js";
import { expiredInStore, expiredOnDisk } from "./tier-retention.js";
import { TierTimes } from "./tier-times.js";
import { truncateTier } from "./truncate-tier.js";

const TICK_MS = 200;
const RETRY_MS = 2_000;
/** A lookup by time holds its connection's turn, so it must not wait for a store that hangs. */
const LOOKUP_MS_MAX = 5_000;

const UPLOAD = "the upload of tiered records";
const EVICTION = "the eviction of tiered records";
const DISK_RETENTION = "the retention of tiered records on disk";
const STORE_RETENTION = "the retention of tiered records in the object store";

/** A tiered partition during one leadership. */
interface LedTier extends LeaderWork {
  readonly partition: Partition;
  isUploading: boolean;
  /** The earliest time of the next upload. */
  uploadAtMs: number;
  /** The earliest time of the next eviction. */
  evictAtMs: number;
  /** The commit after which the log was last evicted. */
  evictedCommit: number;
}

const workOf = (operation: string, { partition, topic }: Partition): Work => ({
  operation,
  subject: `${topic}-${partition}`,
});

export class TieringService {
  readonly reader: TierReader;
  readonly remoteLogs: RemoteLogs;
  /** Resolves after the broker's signal has aborted and the work has ended. */
  readonly stopped: Promise<unknown>;
  readonly #context: BackupContext;
  readonly #uploader: Uploader;
  readonly #led: Leaderships<LedTier>;
  readonly #uploads = new Set<Promise<unknown>>();

  constructor(context: BackupContext, uploader: Uploader, faults: ReadFaults) {
    const { config, extensions, partitions, runtime } = context.broker;
    this.#context = context;
    this.#uploader = uploader;
    this.reader = new TierReader(context, faults, uploader.layouts);
    this.remoteLogs = this.#createRemoteLogs();
    this.#led = partitions.whileLeading(
      ({ log }) => log.config.localRetention !== undefined,
      (partition) => this.#lead(partition),
    );
    const retentionMs = config["log.retention.check.interval.ms"];
    const nowMs = (): number => deletionTime(runtime.clock);
    const { openArchive } = context;
    this.stopped = Promise.all([
      this.#every(TICK_MS, () => this.#tick()),
      this.#every(retentionMs, () =>
        this.#expire(DISK_RETENTION, (it, copy, keptOffset) =>
          expiredOnDisk(it, copy, nowMs(), keptOffset),
        ),
      ),
      this.#every(retentionMs, () =>
        this.#expire(STORE_RETENTION, (it, copy, keptOffset) => {
          const { holds } = extensions;
          return expiredInStore(it, copy, { nowMs: nowMs(), keptOffset, holds, openArchive });
        }),
      ),
    ]).then(() => {
      this.#led.detach();
      return Promise.all(this.#uploads);
    });
  }

  #createRemoteLogs(): RemoteLogs {
    const { broker, openArchive } = this.#context;
    const { clock, compute } = broker.runtime;
    const { reader } = this;
    const times = new TierTimes(reader, compute);
    return {
      prepare: (log, offset, kind) => reader.prepare(log, offset, kind),
      read: (log, options) => reader.read(log, options),
      offsetForTimestamp: (log, timestampMs) =>
        within(clock, LOOKUP_MS_MAX, times.offsetForTimestamp(log, timestampMs)),
      searchStart: (log, timestampMs) =>
        within(clock, LOOKUP_MS_MAX, times.searchStart(log, timestampMs)),
      maxTimestampOffset: (log) => within(clock, LOOKUP_MS_MAX, times.maxTimestampOffset(log)),
      truncateCommitted: async (log, offset) => {
        const archive = await openArchive();
        return await this.#uploader.inTurn(log.local, () =>
          truncateTier(log, offset, { archive, broker }),
        );
      },
    };
  }

  #lead(partition: Partition): LedTier {
    const { stalls } = this.#context.broker.runtime;
    // No later pass resolves the failure of a partition that is gone, or has another leader.
    const stop = (): void => {
      stalls?.resolved(workOf(DISK_RETENTION, partition));
      stalls?.resolved(workOf(STORE_RETENTION, partition));
    };
    return { partition, isUploading: false, uploadAtMs: 0, evictAtMs: 0, evictedCommit: 0, stop };
  }

  async #tick(): Promise<void> {
    const { config, runtime } = this.#context.broker;
    const nowMs = runtime.clock.monotonicMs();
    const led = this.#led.all();
    const due = led.filter(({ isUploading, partition, uploadAtMs }) => {
      const { copy } = partition.wholeLog;
      return (
        !isUploading &&
        uploadAtMs <= nowMs &&
        (copy === undefined ||
          hasBacklog(partition, copy.tier.endOffset, config["remote.storage.chunk.bytes"]))
      );
    });
    due.sort((one, other) => one.uploadAtMs - other.uploadAtMs);
    for (const tier of due.slice(0, PARALLEL_TRANSFERS - this.#uploads.size)) {
      const { partition } = tier;
      tier.isUploading = true;
      const upload = this.#attempt(UPLOAD, partition, () => this.#upload(partition)).then(
        (isDone) => {
          tier.isUploading = false;
          tier.uploadAtMs = runtime.clock.monotonicMs() + (isDone ? 0 : RETRY_MS);
          this.#uploads.delete(upload);
        },
      );
      this.#uploads.add(upload);
    }
    for (const tier of led) {
      await this.#evict(tier);
    }
    this.reader.sweep();
  }

  async #upload(partition: Partition): Promise<void> {
    const { broker, openArchive } = this.#context;
    if (partition.wholeLog.copy === undefined) {
      const { leaderEpoch, logStartOffset: startOffset, topicId } = partition;
      const request = { topicId, partition: partition.partition, leaderEpoch, startOffset };
      await broker.controller.submit("moveLogStart", request);
      return;
    }
    const archive = await openArchive();
    const generation = await archive.generation();
    if (generation === undefined) {
      throw new MillraceError(
        "INVALID_CONFIG",
        "the object store lacks this cluster's marker: check remote.storage.url",
      );
    }
    await this.#uploader.uploadInTurn(partition, { archive, generation, scope: "backlog" });
  }

  /** Followers evict when they learn their leader's local start. */
  async #evict(tier: LedTier): Promise<void> {
    const { clock } = this.#context.broker.runtime;
    const { partition } = tier;
    const commit = partition.wholeLog.copy?.commit ?? 0;
    if (commit !== tier.evictedCommit && tier.evictAtMs <= clock.monotonicMs()) {
      // If the log is no longer tiered, its deletion is left to retention, which asks the queues.
      const isDone = await this.#attempt(EVICTION, partition, () =>
        partition.log.applyRetention(deletionTime(clock), partition.lastStableOffset, 0),
      );
      if (isDone) {
        tier.evictedCommit = commit;
      } else {
        tier.evictAtMs = clock.monotonicMs() + RETRY_MS;
      }
    }
  }

  async #expire(
    operation: string,
    expiredEnd: (partition: Partition, copy: TieredCopy, keptOffset?: Offset) => Promise<Offset>,
  ): Promise<void> {
    const { cuts, extensions } = this.#context.broker;
    await cuts.whenBackedUp();
    const led = this.#led.all().map(({ partition }) => partition);
    const kept = await extensions.holds?.keptOffsets(led, "tier");
    for (const partition of led) {
      const { leaderEpoch, wholeLog } = partition;
      const { copy } = wholeLog;
      if (copy !== undefined && !this.#context.signal.aborted) {
        await this.#attempt(operation, partition, async () => {
          const offset = Math.max(
            await expiredEnd(partition, copy, kept?.get(partition)),
            wholeLog.startOffset,
          );
          if (partition.isLeading && partition.leaderEpoch === leaderEpoch) {
            const {
              partitions: { undelivered },
              runtime,
            } = this.#context.broker;
            const log = `${partition.topic}-${partition.partition}`;
            const deleted = { log, fromOffset: wholeLog.startOffset, toOffset: offset };
            await undelivered.countDeleted([partition], "retention", () =>
              wholeLog.deleteBefore(offset),
            );
            if (offset > deleted.fromOffset) {
              runtime.logger.info(deleted, "retention has deleted records");
            }
          }
        });
      }
    }
  }

  /** Reports a failure, and returns whether the work succeeded. */
  async #attempt(
    operation: string,
    partition: Partition,
    run: () => Promise<unknown>,
  ): Promise<boolean> {
    const { broker, signal } = this.#context;
    const { logger, stalls } = broker.runtime;
    const work = workOf(operation, partition);
    try {
      await run();
      stalls?.resolved(work);
      return true;
    } catch (error) {
      if (signal.aborted) {
        return false;
      }
      if (operation === UPLOAD || operation === EVICTION) {
        // These are retried within seconds, so the stall monitor logs them.
        stalls?.retrying(work, error);
        logger.debug({ ...work, error }, `${operation} failed; retrying`);
      } else {
        if (this.#led.get(partition) !== undefined) {
          stalls?.blocked(work, error);
        }
        logger.warn({ ...work, error }, `${operation} failed; the next pass retries`);
      }
      return false;
    }
  }

  async #every(intervalMs: number, run: () => Promise<void>): Promise<void> {
    const { broker, signal } = this.#context;
    while (await hasSlept(broker.runtime.clock, intervalMs, signal)) {
      await run();
    }
  }
}
