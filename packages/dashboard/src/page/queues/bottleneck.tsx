// Says why a queue's jobs are waiting, and lists the keys that are at their limit.

import type { LimitedKey } from "millrace";
import type { JSX } from "preact";
import { admin } from "../data/cluster.js";
import { count, duration, plural } from "../data/format.js";
import { usePolling } from "../data/polling.js";
import type { QueueDetails as Queue } from "../data/queues.js";
import { link } from "../data/router.js";
import { standstillOf } from "../data/work.js";
import { BytesPreview } from "../records/bytes-preview.js";
import { Problem } from "../ui/bits.js";

const SHOWN_KEYS_MAX = 5;
/** Jobs that wait for less are the normal course of a queue. */
const NOTED_WAIT_MS = 5_000;

const decoder = new TextDecoder();

/** Returns the first reason that applies, in the order in which the brokers check them. */
function reasonOf(queue: Queue, keys: readonly LimitedKey[]): string {
  const { isFull, maxRunning, maxRunningPerKey = 0, paused, rateLimit, running, workers } = queue;
  if (paused) {
    return "The queue is paused.";
  }
  if (workers === 0) {
    return "The queue has no worker.";
  }
  const { longestRunMs } = standstillOf(queue.activity);
  if (longestRunMs !== undefined) {
    return `No job has succeeded for a minute or more, and one has been running for ${duration(longestRunMs)}. If the jobs are shorter, their handlers hang.`;
  }
  if (maxRunning !== undefined && running >= maxRunning) {
    return `The queue is at its limit of ${plural(maxRunning, "running job")}.`;
  }
  if (isFull) {
    return "Too many jobs are running, held back or waiting for a retry, so no new job starts.";
  }
  if (keys.some(({ waiting }) => waiting > 0)) {
    const subject = keys.length === 1 ? "1 key is" : `${count(keys.length)} keys are`;
    return `${subject} at the limit of ${plural(maxRunningPerKey, "running job")} for each key.`;
  }
  const busy = `${plural(workers, "worker")} with ${plural(running, "running job")}`;
  return rateLimit === null
    ? `No limit holds them back. The queue has ${busy}: more workers or a higher concurrency would take more.`
    : `The rate limit allows ${plural(rateLimit.max, "job")} in ${duration(rateLimit.perMs)}, and the queue has ${busy}.`;
}

export function Bottleneck({
  groupId,
  queue,
}: {
  readonly groupId: string;
  readonly queue: Queue;
}): JSX.Element | null {
  const hasKeyLimit = queue.maxRunningPerKey !== undefined;
  const { data: keys = [], error } = usePolling(
    () => (hasKeyLimit ? admin.queues.limitedKeys(groupId) : Promise.resolve([])),
    2_000,
    hasKeyLimit,
  );
  const { oldestTimestamp, waiting } = queue;
  const isOld = oldestTimestamp !== null && Date.now() - oldestTimestamp >= NOTED_WAIT_MS;
  const { failingMs } = standstillOf(queue.activity);
  if (failingMs !== undefined && !queue.paused) {
    const retrying = link(["queues", groupId], { state: "retrying" });
    return (
      <section class="bottleneck" aria-label="Why jobs are waiting">
        <p>
          <b>No job has succeeded for {duration(failingMs)}.</b> The{" "}
          <a href={retrying}>jobs that wait for a retry</a> show their errors.
        </p>
      </section>
    );
  }
  if (waiting === 0 || (!isOld && keys.length === 0)) {
    return <Problem error={error} />;
  }
  return (
    <section class="bottleneck" aria-label="Why jobs are waiting">
      <p>
        <b>
          {plural(waiting, "job")} {waiting === 1 ? "is" : "are"} waiting.
        </b>{" "}
        {reasonOf(queue, keys)}
      </p>
      <Problem error={error} />
      {keys.length > 0 && (
        <ul aria-label="Keys at their limit">
          {keys.slice(0, SHOWN_KEYS_MAX).map(({ key, running, waiting: heldBack }) => (
            <li key={key.join()}>
              <a href={link(["queues", groupId], { state: "running", q: decoder.decode(key) })}>
                <BytesPreview bytes={key} length={40} absent="none" />
              </a>
              : {count(running)} running, {count(heldBack)} waiting
            </li>
          ))}
          {keys.length > SHOWN_KEYS_MAX && (
            <li>and {plural(keys.length - SHOWN_KEYS_MAX, "more key")}</li>
          )}
        </ul>
      )}
    </section>
  );
}
