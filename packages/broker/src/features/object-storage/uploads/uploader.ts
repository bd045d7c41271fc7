// A leader's part of a backup round: it uploads the partitions that the controller's node names.

import { readBarrier } from "@millrace/controller";
import { MillraceError, type RequestOf, type ResponseOf, reasonOf } from "@millrace/protocol";
import { type AbortSignalLike, BufferPool, Mutex, ObjectStoreError } from "@millrace/runtime";
import type { Log } from "@millrace/storage";
import { inParallel } from "../../../partitions/in-parallel.js";
import type { Partition } from "../../../partitions/partition.js";
import type { WholeLog } from "../../../partitions/whole-log.js";
import { within } from "../../../util/within.js";
import type { Archive } from "../archive/archive.js";
import { BlockLayouts } from "../archive/block-layouts.js";
import type { StorageBroker } from "../services.js";
import { CopyChecks } from "./check-copy.js";
import { Renewals } from "./renewals.js";
import type { UploadContext } from "./upload.js";
import { uploadPartition } from "./upload-partition.js";

type Job = RequestOf<"uploadPartitions">;
type Problems = readonly (string | null)[];

/** Each of the partitions that are transferred at once holds a chunk in memory. */
export const PARALLEL_TRANSFERS = 4;
const FREE_BUFFER_BYTES = 48 * 1024 * 1024;
const RESPONSE_MS = 5_000;
const SETTLE_MS = 3_000;
const SETTLE_POLL_MS = 20;
const PROBLEM_LENGTH_MAX = 500;

/** After this many partitions have met an outage, the others would each wait for the same failure. */
const OUTAGES_MAX = PARALLEL_TRANSFERS;

/** A refusal comes at once, and may concern only one object. */
const isOutage = (error: unknown): error is ObjectStoreError =>
  error instanceof ObjectStoreError && ["UNAVAILABLE", "STORAGE_FULL"].includes(error.code);

export const problemText = (error: unknown): string => reasonOf(error).slice(0, PROBLEM_LENGTH_MAX);

export interface BackupContext {
  readonly broker: StorageBroker;
  /** Aborts when the broker stops. */
  readonly signal: AbortSignalLike;
  readonly openArchive: () => Promise<Archive>;
}

interface KnownDamage {
  /** Returns the damage that a reader has found in the log's tier. No upload repairs it. */
  damageOf(log: WholeLog): string | undefined;
}

export class Uploader {
  readonly layouts: BlockLayouts;
  readonly #context: BackupContext;
  readonly #faults: KnownDamage;
  readonly #buffers = new BufferPool({ maxFreeBytes: FREE_BUFFER_BYTES });
  readonly #checks = new CopyChecks();
  readonly #renewals = new Renewals();
  readonly #jobs = new Mutex();
  /** The promise never rejects. */
  #newest = { jobId: "", problems: Promise.resolve<Problems>([]) };
  readonly #mutexes = new WeakMap<Log, Mutex>();

  constructor(context: BackupContext, faults: KnownDamage) {
    this.#context = context;
    this.#faults = faults;
    this.layouts = new BlockLayouts(context.broker.runtime.compute);
  }

  /** Starts the job unless it is known, and waits a few seconds for its end. */
  async upload(job: Job): Promise<ResponseOf<"uploadPartitions">> {
    if (this.#newest.jobId !== job.jobId) {
      const problems = this.#jobs
        .run(() => this.#run(job))
        .catch((error: unknown) => job.partitions.map(() => problemText(error)));
      this.#newest = { jobId: job.jobId, problems };
    }
    const { clock } = this.#context.broker.runtime;
    return { problems: await within(clock, RESPONSE_MS, this.#newest.problems).catch(() => null) };
  }

  whenIdle(): Promise<void> {
    return this.#jobs.idle();
  }

  /** Runs the work after all earlier work on the log's copy. */
  inTurn<T>(log: Log, work: () => Promise<T>): Promise<T> {
    const mutex = this.#mutexes.getOrInsertComputed(log, () => new Mutex());
    return mutex.run(work);
  }

  /** Returns the high watermark with which the upload began. */
  uploadInTurn(
    partition: Partition,
    job: Pick<UploadContext, "archive" | "generation" | "scope">,
  ): Promise<number> {
    const { broker, signal } = this.#context;
    return this.inTurn(partition.log, async () => {
      const { highWatermark, isLeading } = partition;
      if (!isLeading) {
        throw new MillraceError("NOT_LEADER_OR_FOLLOWER", "the partition's leader changed");
      }
      broker.cuts.beginUpload(partition);
      const context = { ...job, broker, signal, buffers: this.#buffers, layouts: this.layouts };
      await this.#renewals.upload(partition, context, (renewal) =>
        this.#checks.upload(partition, { ...context, renewal }, (it) =>
          uploadPartition(partition, it),
        ),
      );
      return highWatermark;
    });
  }

  async #run({ cutId, generation, isFull, partitions }: Job): Promise<Problems> {
    const { broker } = this.#context;
    const scope = isFull ? "full" : "new";
    const archive = await this.#context.openArchive();
    if ((await archive.generation()) !== generation) {
      const message = `broker ${broker.nodeId} does not see the controller's object store: give all brokers the same remote.storage.url, on shared storage`;
      throw new MillraceError("INVALID_CONFIG", message);
    }
    // A commit that timed out may have happened.
    await readBarrier(broker.controller);
    const problems: (string | null)[] = partitions.map(() => null);
    const led = partitions.flatMap(({ partition, topicId }, index) => {
      const lookup = broker.partitions.find(topicId, partition);
      problems[index] = lookup.ok ? null : `broker ${broker.nodeId} responds with ${lookup.error}`;
      return lookup.ok ? [{ index, ...lookup, target: lookup.partition.log.logEndOffset }] : [];
    });
    await this.#settle(led, cutId === null ? "lastStableOffset" : "highWatermark");
    const outages: ObjectStoreError[] = [];
    const upload = async ({ index, partition, target }: (typeof led)[number]): Promise<void> => {
      try {
        if (outages.length >= OUTAGES_MAX) {
          throw outages[0];
        }
        const highWatermark = await this.uploadInTurn(partition, { archive, generation, scope });
        const damage = this.#faults.damageOf(partition.wholeLog);
        if (damage !== undefined) {
          problems[index] = damage;
        } else if (highWatermark < target) {
          problems[index] = `the records from offset ${highWatermark} on are not replicated yet`;
        } else if (cutId !== null && partition.wholeLog.copy === undefined) {
          // The other holds stay, because their copies can change before the round reads them: it
          // repeats an upload with a problem, and a tier's copy follows a trim at once.
          broker.cuts.get(cutId)?.releasePartition(partition);
        }
      } catch (error) {
        if (isOutage(error)) {
          outages.push(error);
        }
        problems[index] = problemText(error);
      }
    };
    await inParallel(led, upload, PARALLEL_TRANSFERS);
    return problems;
  }

  /**
   * Waits briefly until the records so far are replicated. A backup without a cut also waits for
   * the markers of their transactions, because its restore aborts a transaction without one.
   */
  async #settle(
    led: readonly { partition: Partition; target: number }[],
    bound: "highWatermark" | "lastStableOffset",
  ): Promise<void> {
    const { broker, signal } = this.#context;
    const { clock } = broker.runtime;
    const untilMs = clock.monotonicMs() + SETTLE_MS;
    while (
      led.some(({ partition, target }) => partition[bound] < target) &&
      clock.monotonicMs() < untilMs
    ) {
      await clock.sleep(SETTLE_POLL_MS, signal);
    }
  }
}
