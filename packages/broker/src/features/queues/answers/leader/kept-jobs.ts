// Tells retention where the unfinished jobs of queues with `keepUnfinished` begin (ADR 64).
//
// Invariants:
//   1. Only a partition's leader deletes such a log by age. Followers and mirrors adopt its start.
//   2. The leader goes by the queue's stored position, because a failover can take back a later one.
//   3. A leader that cannot learn the position deletes nothing by age.

import { isHidden, mirroredTopics } from "@millrace/controller";
import type { Offset } from "@millrace/protocol";
import { jobIdAt } from "@millrace/protocol";
import { deletionTime } from "@millrace/runtime";
import type { KeptJob, KeptJobs } from "../../../../extensions.js";
import { BatchCursor } from "../../../../partitions/batch-cursor.js";
import { COMMITTED, type Partition } from "../../../../partitions/partition.js";
import { within } from "../../../../util/within.js";
import type { QueuePartition } from "../../delivery/queue-partition.js";
import type { QueueBroker } from "../../services.js";
import { keepingQueues, type QueuesOfTopic } from "../../settings/queues-of-topic.js";
import { knownEnd, QueueStore } from "../../storage/queue-store.js";
import { unlessMissingGroup } from "../../storage/refusals.js";
import { inState, jobOf } from "./queue-jobs.js";

/** The retention of all other logs waits this long for a coordinator. */
const COORDINATOR_TIMEOUT_MS = 2_000;
/** Health waits this long for the id of a job, whose record may be in the object store. */
const READ_TIMEOUT_MS = 200;

/** A partition's oldest unfinished job at the last pass of retention. */
interface Hold extends KeptJob {
  storeBytes: number;
  jobId?: Promise<string | null>;
}

export class KeptQueueJobs implements KeptJobs {
  readonly #broker: QueueBroker;
  readonly #holds = new WeakMap<Partition, Hold>();
  readonly close: () => void;
  #queuesOf: QueuesOfTopic | undefined;

  constructor(broker: QueueBroker) {
    this.#broker = broker;
    this.close = broker.controller.subscribe(() => {
      this.#queuesOf = undefined;
    });
  }

  /** Returns the group ids of the queues that keep their unfinished jobs in the topic. */
  #keepersOf(topic: string): string[] {
    this.#queuesOf ??= keepingQueues(this.#broker.controller.image);
    return this.#queuesOf(topic);
  }

  async keptOffset(partition: Partition): Promise<Offset | undefined> {
    const isKept = this.#keepersOf(partition.topic).length > 0;
    if (!isKept || !this.#decides(partition) || !this.#mayHaveExpired(partition)) {
      this.#holds.delete(partition);
      return isKept ? 0 : undefined;
    }
    const job = await this.#ask(partition).catch(() => null);
    const before = this.#holds.get(partition);
    if (!job) {
      this.#holds.delete(partition);
    } else if (job.offset !== before?.offset || job.queue !== before.queue) {
      this.#holds.set(partition, { ...job, storeBytes: 0 });
    }
    if (job && (this.#queuePast(job, partition) || job.offset < partition.logStartOffset)) {
      this.#storeProgress(job.queue, partition).catch(() => undefined);
    }
    return job === null ? 0 : job?.offset;
  }

  /**
   * Moves the stored position past deleted jobs, also without a worker. An idle queue does not
   * store either that it has skipped a few removed jobs or transaction markers.
   */
  async #storeProgress(groupId: string, replica: Partition): Promise<void> {
    const { queues, runtime } = this.#broker;
    // Opening a queue would fix its start.
    if ((await new QueueStore(this.#broker, groupId, replica).read()).position === null) {
      return;
    }
    await queues.withHolder(groupId, async (holder) => {
      const { partition, topicId } = replica;
      const queue = await queues.attach(holder, { partition, topicId });
      queue.delivery?.dropDeleted();
      await queue.freeingSpace(() => within(runtime.clock, COORDINATOR_TIMEOUT_MS, queue.store()));
    });
  }

  oldest(partition: Partition): Promise<KeptJob | undefined> {
    return this.#ask(partition).catch(() => undefined);
  }

  noteHeldInStore(partition: Partition, bytes: number): void {
    const hold = this.#holds.get(partition);
    if (hold !== undefined) {
      hold.storeBytes = bytes;
    }
  }

  async holder(partition: Partition): ReturnType<KeptJobs["holder"]> {
    const { runtime } = this.#broker;
    const hold = this.#holds.get(partition);
    if (hold === undefined) {
      return undefined;
    }
    const { queue } = hold;
    const offset = Math.max(hold.offset, partition.logStartOffset);
    const heldBytes = Math.max(hold.storeBytes, this.#heldOnDisk(partition, offset));
    const hasEnded = this.#queuePast({ queue, offset }, partition) !== undefined;
    const isKept = this.#keepersOf(partition.topic).includes(queue);
    if (heldBytes === 0 || hasEnded || !isKept) {
      return undefined;
    }
    hold.jobId ??= this.#idAt(partition, offset).catch(() => null);
    const jobId = await within(runtime.clock, READ_TIMEOUT_MS, hold.jobId).catch(() => null);
    return { queue, offset, jobId, heldBytes };
  }

  /** Returns the open queue if its state in memory is beyond the job. */
  #queuePast({ offset, queue }: KeptJob, partition: Partition): QueuePartition | undefined {
    const open = this.#broker.queues.find(queue, partition);
    return (open?.window?.start ?? offset) > offset ? open : undefined;
  }

  /** A mirror's copy and a topic that is being restored may not have their positions yet. */
  #decides({ isLeading, topicId }: Partition): boolean {
    const { image } = this.#broker.controller;
    const phase = mirroredTopics(image).get(topicId)?.phase ?? "writable";
    return isLeading && (phase === "writable" || phase === "blocked") && !isHidden(image, topicId);
  }

  /** Spares the coordinator a question whose answer would change nothing. */
  #mayHaveExpired({ log, wholeLog }: Partition): boolean {
    const { retentionMs } = log.config;
    const inStoreMs = wholeLog.copy?.tier.oldest?.newestMs ?? Number.POSITIVE_INFINITY;
    const oldestMs = Math.min(inStoreMs, log.oldestSegmentTimestamp);
    return retentionMs >= 0 && deletionTime(this.#broker.runtime.clock) - oldestMs > retentionMs;
  }

  async #ask(partition: Partition): Promise<KeptJob | undefined> {
    const { runtime } = this.#broker;
    const asked = this.#keepersOf(partition.topic).map(async (queue) => {
      const read = new QueueStore(this.#broker, queue, partition).read().catch(unlessMissingGroup);
      const stored = await within(runtime.clock, COORDINATOR_TIMEOUT_MS, read);
      // All jobs wait in a partition in which the queue has not started.
      const isCovered = queue === partition.topic || stored?.readsTopic === true;
      if (stored?.position) {
        return { queue, offset: Math.min(stored.position.offset, knownEnd(partition, stored)) };
      }
      return isCovered ? { queue, offset: 0 } : [];
    });
    return (await Promise.all(asked)).flat().sort((one, other) => one.offset - other.offset)[0];
  }

  #heldOnDisk({ lastStableOffset: highWatermark, log }: Partition, keptOffset: Offset): number {
    const { cleanupPolicy, retentionBytes, retentionMs } = log.config;
    const { logStartOffset } = log;
    const nowMs = deletionTime(this.#broker.runtime.clock);
    const rules = { retentionBytes, retentionMs, highWatermark, logStartOffset, nowMs };
    const freed = (limit?: Offset): number =>
      log.forecastRetention({ ...rules, keptOffset: limit }).freedBytes;
    return cleanupPolicy === "compact" ? 0 : freed() - freed(keptOffset);
  }

  async #idAt(partition: Partition, offset: Offset): Promise<string | null> {
    const cursor = new BatchCursor(partition, this.#broker.runtime.compute, "one batch");
    const record = (await cursor.getIfStored(offset, COMMITTED))?.record(offset);
    if (record === undefined) {
      return null;
    }
    const { recordId, timestamp, token } = jobOf(record, inState("waiting", null));
    const { partition: number, topic } = partition;
    return recordId ?? token ?? jobIdAt({ topic, partition: number, offset, timestamp });
  }
}
