// Decides some unique jobs of a queue, and stores those whose ids are free (ADR 59). The turns of one
// queue follow each other, so no unique job is stored between a search and the write that relies on it.
//
// Invariants:
//   1. A job is a duplicate only of one that was durable and unfinished during its request.
//   2. The delay log is asked before the topic, because a job moves in that direction.
//   3. A write takes effect before the next turn's search, or never. The leader's epoch ensures that
//      in the topic, and a fencing token in the delay log.

import { delayedIdOf, MillraceError, type RequestOf, type ResponseOf } from "@millrace/protocol";
import { assertInvariant } from "@millrace/runtime";
import { Sender } from "../../../../partitions/appending/sender.js";
import type { Partition } from "../../../../partitions/partition.js";
import { InternalProducer } from "../../../../partitions/producers/internal-producer.js";
import { NODE_PRINCIPAL } from "../../../../security/access.js";
import {
  deliveredAt,
  enclose,
  type SchedulingBroker,
  type SentJob,
} from "../../../scheduling/shared.js";
import type { QueueReader } from "../../answers/job/queue-reader.js";
import { askNode, delayLogTopic } from "../../answers/peers/peer-requests.js";
import type { QueueBroker } from "../../services.js";
import type { Holder } from "./holder.js";
import { batchesOf, type JobBatch } from "./job-batches.js";
import { findQueuedHolders } from "./queued-holders.js";

export type UniqueBroker = QueueBroker & SchedulingBroker;

export interface Failure {
  readonly error: unknown;
  /** The job may have been stored. */
  readonly isInDoubt: boolean;
}

export type UniqueOutcome = Holder | Failure;

type DelayedJob = NonNullable<ResponseOf<"findDelayedJobs">["holders"][number]>;

/** The permission to store jobs in one partition of the delay log. */
interface Permit {
  readonly leaderId: number;
  readonly request: RequestOf<"storeDelayedJobs">;
}

const delayedHolder = (partition: number, job: DelayedJob): Holder => ({
  token: job.token,
  checksum: job.checksum,
  offset: -1,
  timestamp: job.deliverAt,
  scheduledId: delayedIdOf({ ...job, partition }),
});

const refused = (error: unknown): Failure => ({ error, isInDoubt: false });

export class UniqueTurn {
  readonly #broker: UniqueBroker;
  readonly #reader: QueueReader;
  readonly #partition: Partition;
  readonly #queueEpoch: number;
  readonly #permits = new Map<number, Permit>();
  readonly #outcomes = new Map<SentJob, UniqueOutcome>();
  readonly #delayPartitionOf = (recordId: string): number =>
    this.#broker.schedulers.partitionOf(recordId);

  constructor(broker: UniqueBroker, reader: QueueReader, partition: Partition) {
    this.#broker = broker;
    this.#reader = reader;
    this.#partition = partition;
    this.#queueEpoch = partition.leaderEpoch;
  }

  /** Resolves to an outcome for each job. It never rejects. */
  async run(jobs: readonly SentJob[]): Promise<ReadonlyMap<SentJob, UniqueOutcome>> {
    await this.#search(jobs).catch((error: unknown) => this.#settle(jobs, refused(error)));
    const free = jobs.filter((job) => !this.#outcomes.has(job));
    const rivals = [...Map.groupBy(free, ({ recordId }) => recordId).values()];
    const winners = rivals.map(([first]) => first as SentJob);
    await this.#store(winners);
    for (const [index, winner] of winners.entries()) {
      this.#settle(rivals[index] ?? [], this.#outcomes.get(winner) as UniqueOutcome);
    }
    return this.#outcomes;
  }

  async #search(jobs: readonly SentJob[]): Promise<void> {
    const { controller, freshMetadata } = this.#broker;
    const partition = this.#partition;
    // A deposed leader, here or in the delay log, would report jobs that have ended since.
    if (controller.image.brokers.size > 1 && !(await freshMetadata.confirm())) {
      const message = "the controller has not confirmed this queue's leader; try again";
      throw new MillraceError("LEADER_NOT_AVAILABLE", message);
    }
    this.#demandLeadership();
    await this.#inSchedule(jobs, (number, some) =>
      this.#findDelayed(number, some).catch((error: unknown) => this.#settle(some, refused(error))),
    );
    // A job of a failed turn, or of an earlier leader, may still be on its way to the replicas.
    if (partition.highWatermark < partition.log.logEndOffset) {
      await this.#whenReplicated(partition.log.logEndOffset - 1);
    }
    const queued = await findQueuedHolders(this.#reader, partition, jobs, this.#delayPartitionOf);
    for (const [job, holder] of queued) {
      if (holder.token === job.token || !this.#outcomes.has(job)) {
        this.#outcomes.set(job, holder);
      }
    }
    this.#demandLeadership();
  }

  async #findDelayed(partition: number, jobs: readonly SentJob[]): Promise<void> {
    const { leader: leaderId = -1, leaderEpoch: scheduleEpoch = 0 } =
      delayLogTopic(this.#broker)?.partitions[partition] ?? {};
    if (leaderId < 0) {
      const message = `partition ${partition} of the delay log has no leader`;
      throw new MillraceError("LEADER_NOT_AVAILABLE", message);
    }
    const target = { partition, scheduleEpoch, topicId: this.#partition.topicId };
    const { fence, holders } = await askNode(this.#broker, leaderId, "findDelayedJobs", {
      ...target,
      queueEpoch: this.#queueEpoch,
      jobs: jobs.map(({ recordId, token }) => ({ recordId, token })),
    });
    this.#permits.set(partition, { leaderId, request: { ...target, fence } });
    for (const [index, job] of jobs.entries()) {
      const holder = holders[index];
      if (holder) {
        this.#outcomes.set(job, delayedHolder(partition, holder));
      }
    }
  }

  async #store(jobs: readonly SentJob[]): Promise<void> {
    const { clock, compute } = this.#broker.runtime;
    const timestamp = Math.floor(clock.nowMs());
    const isDue = ({ delayMs, entry }: SentJob): boolean =>
      delayMs === undefined ? entry.dueAtMs <= timestamp : delayMs === 0;
    const writeAll = async (
      batches: readonly JobBatch[],
      write: (batch: JobBatch) => Promise<void>,
    ): Promise<void> => {
      const attempt = (batch: JobBatch): Promise<void> =>
        write(batch).catch((error: unknown) =>
          this.#settle(batch.jobs, { error, isInDoubt: true }),
        );
      await Promise.all(batches.map(attempt));
    };
    const records = batchesOf(jobs.filter(isDue), {
      compute,
      maxBytes: this.#broker.partitions.maxBatchBytes(this.#partition.topic),
      recordOf: ({ entry }) => deliveredAt(entry, timestamp),
    });
    const envelopesOf = (some: readonly SentJob[]): JobBatch[] =>
      batchesOf(some, {
        compute,
        recordOf: ({ delayMs, entry }) => ({
          ...enclose(entry, entry.envelopeKey, delayMs),
          timestamp,
        }),
      });
    const sender = new Sender();
    await Promise.all([
      writeAll(records, (batch) => this.#append(batch, sender, timestamp)),
      this.#inSchedule(
        jobs.filter((job) => !isDue(job)),
        (number, some) => writeAll(envelopesOf(some), (batch) => this.#schedule(number, batch)),
      ),
    ]);
  }

  async #append({ bytes, jobs }: JobBatch, sender: Sender, nowMs: number): Promise<void> {
    const appending = this.#partition.appender.append({
      batch: bytes,
      isBorrowed: false,
      acks: -1,
      nowMs,
      sender,
      writer: NODE_PRINCIPAL,
      idSender: "broker",
      precondition: () => this.#partition.leaderEpoch === this.#queueEpoch,
    });
    // The wait for the replicas begins with the append, because a rollback frees the offsets.
    const outcome = appending instanceof Promise ? await appending : appending;
    if (!outcome.ok) {
      this.#demandLeadership();
      // As in `produce`, the client must look for the replica that takes over.
      const code = this.#partition.leader?.handsOver() ? "KAFKA_STORAGE_ERROR" : outcome.error;
      this.#settle(jobs, refused(new MillraceError(code, outcome.message)));
      return;
    }
    await this.#whenReplicated(outcome.lastOffset);
    const timestamp = outcome.logAppendTime < 0 ? nowMs : outcome.logAppendTime;
    for (const [index, job] of jobs.entries()) {
      const offset = outcome.baseOffset + index;
      const checksum = job.entry.checksum ?? null;
      this.#outcomes.set(job, { token: job.token, checksum, offset, timestamp, scheduledId: null });
    }
  }

  async #schedule(partition: number, { bytes, jobs }: JobBatch): Promise<void> {
    const permit = this.#permits.get(partition);
    assertInvariant(permit !== undefined, "a write to the delay log follows its search", partition);
    const { leaderId, request } = permit;
    const { stored } = await askNode(this.#broker, leaderId, "storeDelayedJobs", request, bytes);
    for (const [index, job] of jobs.entries()) {
      const own = stored[index];
      this.#outcomes.set(
        job,
        own
          ? delayedHolder(partition, { ...own, checksum: job.entry.checksum ?? null })
          : refused(new MillraceError("RECORD_ID_PENDING", "the id has just got a job; try again")),
      );
    }
  }

  async #inSchedule(
    jobs: readonly SentJob[],
    work: (partition: number, jobs: readonly SentJob[]) => Promise<void>,
  ): Promise<void> {
    const byPartition = Map.groupBy(jobs, ({ recordId }) => this.#delayPartitionOf(recordId));
    await Promise.all(Array.from(byPartition, ([partition, some]) => work(partition, some)));
  }

  #whenReplicated(lastOffset: number): Promise<void> {
    return InternalProducer.whenReplicated(this.#partition, lastOffset).catch((error: Error) => {
      throw this.#partition.durabilityError(error);
    });
  }

  #demandLeadership(): void {
    const { isLeading, isRemoved, leaderEpoch } = this.#partition;
    if (!isLeading || isRemoved || leaderEpoch !== this.#queueEpoch) {
      throw new MillraceError("NOT_LEADER_OR_FOLLOWER");
    }
  }

  #settle(jobs: readonly SentJob[], outcome: UniqueOutcome): void {
    for (const job of jobs) {
      this.#outcomes.set(job, outcome);
    }
  }
}
