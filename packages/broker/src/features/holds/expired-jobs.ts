// Finds a queue's first unfinished job that can still run. The expired ones before it hold the log only
// as a group's unread records do.

import { queueObjects } from "@millrace/controller";
import type { Offset } from "@millrace/protocol";
import { Budget, deletionTime, timeSlices } from "@millrace/runtime";
import { BatchCursor } from "../../partitions/batch-cursor.js";
import { COMMITTED, type Partition } from "../../partitions/partition.js";
import { ClusterRequests } from "../cluster-requests.js";
import { hasExpired, unfinishedRanges } from "../queues/shared.js";
import type { HoldsBroker } from "./services.js";

const READ_BYTES = 256 * 1024;
/** One pass reads this much of a partition's expired jobs. The next one goes on there. */
const PASS_BYTES = new Budget("holds.expired.bytes", 256 * 2 ** 20);
const SLICE_MS = 10;

/** From `from` to `to`, each job is finished or has expired. */
interface Passed {
  readonly leaderEpoch: number;
  readonly from: Offset;
  to: Offset;
}

export class ExpiredJobs {
  readonly #broker: HoldsBroker;
  /** By queue. */
  readonly #passed = new WeakMap<Partition, Map<string, Passed>>();

  constructor(broker: HoldsBroker) {
    this.#broker = broker;
  }

  /**
   * If a read fails, it resolves to the offset that it has reached.
   * @param first the queue's first unfinished job
   */
  async firstAlive(partition: Partition, queue: string, first: Offset): Promise<Offset> {
    const { controller, runtime } = this.#broker;
    if (queueObjects.get(controller.image, queue)?.keepsExpired === true) {
      return first;
    }
    const { lastStableOffset: end, leaderEpoch, topicId } = partition;
    const byQueue = this.#passed.get(partition) ?? new Map<string, Passed>();
    const known = byQueue.get(queue);
    // A reset of the queue's offsets makes finished jobs run again.
    const isKnown = known?.leaderEpoch === leaderEpoch && known.from <= first;
    const passed = { leaderEpoch, from: first, to: Math.max(first, isKnown ? known.to : 0) };
    this.#passed.set(partition, byQueue.set(queue, passed));
    const cursor = new BatchCursor(partition, runtime.compute, READ_BYTES);
    const nowMs = deletionTime(runtime.clock);
    const nextSlice = timeSlices(runtime.clock, SLICE_MS);
    let bytes = 0;
    const passExpired = async (to: Offset): Promise<boolean> => {
      while (passed.to < to && bytes < PASS_BYTES.limit) {
        const batch = await cursor.get(passed.to, COMMITTED);
        const alive = batch.offsets.find((offset) => {
          const record = offset >= passed.to && offset < to ? batch.record(offset) : undefined;
          return record !== undefined && !hasExpired(record, nowMs);
        });
        passed.to = alive ?? Math.min(to, Math.max(passed.to, batch.header.lastOffset) + 1);
        if (alive !== undefined) {
          return false;
        }
        bytes += batch.bytes.length;
        await nextSlice();
      }
      return passed.to >= to;
    };
    try {
      // Nearly always the first job has no expiry, which spares the question for the others.
      if (passed.to > first || (first < end && (await passExpired(first + 1)))) {
        const position = (await new ClusterRequests(this.#broker).offsets(queue)).find(
          (it) => it.topicId === topicId && it.partition === partition.partition,
        );
        for (const { from, to } of unfinishedRanges(position, end)) {
          passed.to = Math.max(passed.to, from);
          if (!(await passExpired(to))) {
            return passed.to;
          }
        }
        passed.to = end;
      }
    } catch {
      // The next pass reads again. The log's own checks report a damaged one.
    }
    return passed.to;
  }
}
