// After a log has lost its end, a queue's position may count offsets as done that new jobs will take.
// A queue corrects that by leader epochs when it opens. Mirrors and restored topics have other epochs,
// so a new leader also opens such a queue if it has no worker, before they copy its position.

import { isMillraceError, type LeaderEpoch } from "@millrace/protocol";
import { inParallel } from "../../../../partitions/in-parallel.js";
import type { Partition } from "../../../../partitions/partition.js";
import type { QueueBroker } from "../../services.js";
import { allQueues, type QueuesOfTopic } from "../../settings/queues-of-topic.js";
import { loadWindow } from "../../storage/queue-progress.js";
import { knownEnd, positionEpochOf, QueueStore } from "../../storage/queue-store.js";

interface Check {
  readonly leaderEpoch: LeaderEpoch;
  /** The queues whose check must be tried again. */
  readonly left: readonly string[];
}

/**
 * Returns a periodic task, which checks each led partition once in a leader epoch. It works in the
 * background, so that a broker's stop does not wait for a coordinator.
 */
export function lostEndCheck(broker: QueueBroker): () => void {
  const checks = new WeakMap<Partition, Check>();
  const isDue = (partition: Partition): boolean => {
    const { leaderEpoch = 0, left } = checks.get(partition) ?? {};
    return partition.isLeading && (partition.leaderEpoch > leaderEpoch || Boolean(left?.length));
  };
  const check = async (partition: Partition, queuesOf: QueuesOfTopic): Promise<void> => {
    const { leaderEpoch, topic } = partition;
    const last = checks.get(partition);
    const left: string[] = [];
    for (const groupId of last?.leaderEpoch === leaderEpoch ? last.left : queuesOf(topic)) {
      await fitToLog(broker, groupId, partition).catch((error: unknown) => {
        // The queue's workers get any lasting error when they open it.
        if (isMillraceError(error) && error.retriable) {
          left.push(groupId);
        }
      });
    }
    checks.set(partition, { leaderEpoch, left });
  };
  let pass: Promise<void> | undefined;
  return () => {
    const due = pass === undefined ? [...broker.partitions].filter(isDue) : [];
    if (due.length > 0) {
      const queuesOf = allQueues(broker.controller.image);
      pass = inParallel(due, (it) => check(it, queuesOf)).finally(() => {
        pass = undefined;
      });
    }
  };
}

async function fitToLog(broker: QueueBroker, groupId: string, partition: Partition): Promise<void> {
  const { queues, runtime } = broker;
  if (!partition.isLeading || queues.find(groupId, partition)?.window !== undefined) {
    return;
  }
  const store = new QueueStore(broker, groupId, partition);
  const stored = await store.read({ withPages: true });
  // A position without an epoch was reset or copied, and may be ahead of the log on purpose.
  if (stored.position === null || positionEpochOf(stored) < 0) {
    return;
  }
  const endOffset = knownEnd(partition, stored);
  if ((await loadWindow(stored.position, runtime.clock)).reaches(endOffset)) {
    await queues.withHolder(groupId, async (holder) => {
      const queue = await queues.attach(holder, partition);
      await queue.store();
    });
  }
}
