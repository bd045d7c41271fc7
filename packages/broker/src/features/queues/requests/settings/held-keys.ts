// Names the keys whose jobs a queue holds back: in a list, and in the node's health. Those jobs fill the
// queue's pages, and full pages stall every key.

import { JOB_PREVIEW_BYTES, pasteable, type ResponseOf } from "@millrace/protocol";
import { Budget, createTextDecoder } from "@millrace/runtime";
import type { NativeOperation } from "../../../../handlers/base/handler.js";
import { BatchCursor } from "../../../../partitions/batch-cursor.js";
import { UNCOMMITTED } from "../../../../partitions/partition.js";
import type { QueuePartition } from "../../delivery/queue-partition.js";
import type { QueueBroker } from "../../services.js";
import { readerRights } from "../rights.js";

type HeldKey = ResponseOf<"listLimitedKeys">["keys"][number];

const READ_BYTES = new Budget("queue.limits.read.bytes", 32 * 1024);
/** A queue's pages hold 32 MiB, with 8 bytes for a job and 300 for a page. These take half of that together. */
const WARNED_JOBS = 1_000_000;
const WARNED_PAGES = 28_000;
const LISTED_KEYS_MAX = 100;

/** Lists the keys that are paused or at a limit, the one with the most waiting jobs first. */
async function heldKeys(
  { compute }: QueueBroker["runtime"],
  queue: QueuePartition,
  most: number,
): Promise<HeldKey[]> {
  const { partition } = queue;
  const cursor = new BatchCursor(partition, compute, READ_BYTES.limit);
  const keys: HeldKey[] = [];
  for (const { offset, ...counts } of await queue.keysAtLimit(most)) {
    const batch =
      offset < partition.logStartOffset ? undefined : await cursor.get(offset, UNCOMMITTED);
    const key = batch?.record(offset)?.key;
    if (key) {
      // A copy frees the batch.
      keys.push({ key: new Uint8Array(key.subarray(0, JOB_PREVIEW_BYTES)), ...counts });
    }
  }
  return keys;
}

export const listLimitedKeys: NativeOperation<"listLimitedKeys", QueueBroker> = {
  authorize: readerRights,
  audit: "none",
  quota: "time",
  async handle({ partitions, queues, runtime }, request) {
    const queue = queues.find(request.groupId, partitions.led(request.topicId, request.partition));
    const keys = queue?.window === undefined ? [] : await heldKeys(runtime, queue, LISTED_KEYS_MAX);
    return { body: { keys } };
  },
};

const workOf = (groupId: string): { operation: string; subject: string } => ({
  operation: "holding back the jobs of a queue's key",
  subject: groupId,
});

function warningOf(groupId: string, { key, reason, waiting }: HeldKey): string {
  const text = createTextDecoder().decode(key);
  const remedy =
    reason === "paused"
      ? `Resume it (${pasteable`millrace queues resume ${groupId} --key ${text}`})`
      : "Raise its limit";
  return `queue ${groupId} holds back ${waiting} jobs of the ${reason === "paused" ? "paused" : "limited"} key ${JSON.stringify(text)}, and all its keys wait once it has no room for more. ${remedy}, or remove its jobs (${pasteable`millrace queues clear ${groupId} --key ${text}`})`;
}

/** Returns a check that names the key with the largest backlog, while a queue's pages are filling up. */
export function backlogCheck({
  queues,
  runtime,
}: Pick<QueueBroker, "queues" | "runtime">): () => Promise<void> {
  let reported = new Set<string>();
  return async () => {
    const filling = new Set<string>();
    for (const [groupId, queue] of queues.byGroup()) {
      const { count = 0, pages = [] } = queue.window?.parked ?? {};
      const isFilling = count >= WARNED_JOBS || pages.length >= WARNED_PAGES;
      // A queue that has just closed leaves the check to its successor.
      const [largest] = isFilling ? await heldKeys(runtime, queue, 1).catch(() => []) : [];
      if (largest !== undefined && largest.waiting > 0) {
        filling.add(groupId);
        runtime.stalls?.retrying(workOf(groupId), warningOf(groupId, largest));
      }
    }
    for (const groupId of [...reported].filter((id) => !filling.has(id))) {
      runtime.stalls?.resolved(workOf(groupId));
    }
    reported = filling;
  };
}
