// A queue's part in its hold on a log: it stores progress that lets retention go on, and names the job
// that holds the log.

import { jobIdAt, type Offset } from "@millrace/protocol";
import { BatchCursor } from "../../../../partitions/batch-cursor.js";
import { COMMITTED, type Partition } from "../../../../partitions/partition.js";
import { within } from "../../../../util/within.js";
import type { QueueBroker } from "../../services.js";
import { QueueStore } from "../../storage/queue-store.js";
import type { QueueFigures } from "./queue-figures.js";
import { inState, jobOf } from "./queue-jobs.js";

const STORE_TIMEOUT_MS = 2_000;
/** Health waits this long for the id of a job, whose record may be in the object store. */
const READ_TIMEOUT_MS = 200;

export interface QueueShares {
  readonly heldJobs: HeldJobs;
  /** Describes the partitions of a queue that this node coordinates, with their waits. */
  readonly describeQueue: (groupId: string) => Promise<QueueFigures[]>;
}

export class HeldJobs {
  readonly #broker: QueueBroker;
  /** The last id that was asked for in each partition. */
  readonly #ids = new WeakMap<Partition, { offset: Offset; id: Promise<string | null> }>();

  constructor(broker: QueueBroker) {
    this.#broker = broker;
  }

  /** Whether the queue's state in memory is beyond the offset. */
  isPast(partition: Partition, queue: string, offset: Offset): boolean {
    return (this.#broker.queues.find(queue, partition)?.window?.start ?? offset) > offset;
  }

  /**
   * Moves a stored position past deleted jobs in the background, also without a worker. An idle queue
   * does not store either that it has skipped a few removed jobs.
   */
  storeProgress(partition: Partition, queue: string, storedOffset: Offset): void {
    if (this.isPast(partition, queue, storedOffset) || storedOffset < partition.logStartOffset) {
      // The next pass of retention tries again.
      this.#store(partition, queue).catch(() => undefined);
    }
  }

  /** Resolves to null if the job cannot be read soon. */
  idAt(partition: Partition, offset: Offset): Promise<string | null> {
    const known = this.#ids.get(partition);
    const id =
      known?.offset === offset ? known.id : this.#read(partition, offset).catch(() => null);
    this.#ids.set(partition, { offset, id });
    return within(this.#broker.runtime.clock, READ_TIMEOUT_MS, id).catch(() => null);
  }

  async #store(replica: Partition, groupId: string): Promise<void> {
    const { queues, runtime } = this.#broker;
    // Opening a queue would fix its start.
    if ((await new QueueStore(this.#broker, groupId, replica).read()).position === null) {
      return;
    }
    await queues.withHolder(groupId, async (holder) => {
      const { partition, topicId } = replica;
      const queue = await queues.attach(holder, { partition, topicId });
      queue.delivery?.dropDeleted();
      await queue.freeingSpace(() => within(runtime.clock, STORE_TIMEOUT_MS, queue.store()));
    });
  }

  async #read(partition: Partition, offset: Offset): Promise<string | null> {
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
