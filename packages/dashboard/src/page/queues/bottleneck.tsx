// Says why a queue's jobs are waiting, and lists the keys that are at their limit.

import type { LimitedKey } from "millrace";
import type { JSX } from "preact";
import { admin } from "../data/cluster.js";
import { count, duration, exactDuration, plural } from "../data/format.js";
import { usePolling } from "../data/polling.js";
import type { QueueDetails as Queue } from "../data/queues.js";
import { link } from "../data/router.js";
import { waitText } from "../data/work.js";
import { KeyPreview } from "../records/bytes-preview.js";
import { keyQuery } from "../records/key-link.js";
import { Problem } from "../ui/bits.js";

const SHOWN_KEYS_MAX = 5;
/** Jobs that wait for less are the normal course of a queue. */
const NOTED_WAIT_MS = 5_000;

/** Names the limits that the leaders have said hold jobs back. */
function limitText(queue: Queue, keys: readonly LimitedKey[]): string {
  const { limitPerKey, maxRunning, maxRunningPerKey = 0, rateLimit, running } = queue;
  if (maxRunning !== undefined && running >= maxRunning) {
    return `The queue is at its limit of ${plural(maxRunning, "running job")}.`;
  }
  if (keys.some(({ waiting }) => waiting > 0)) {
    const states = {
      maxRunningPerKey: `at the limit of ${plural(maxRunningPerKey, "running job")} for each key`,
      limitPerKey:
        limitPerKey &&
        `at the limit of ${plural(limitPerKey.max, "job")} in ${exactDuration(limitPerKey.perMs)} for each key`,
      paused: "paused",
    };
    const sentences = Object.entries(states).flatMap(([reason, state]) => {
      const { length } = keys.filter((key) => key.reason === reason);
      return length === 0
        ? []
        : `${length === 1 ? "1 key is" : `${count(length)} keys are`} ${state}.`;
    });
    return sentences.join(" ");
  }
  return rateLimit === null
    ? "Too many jobs are running, held back or waiting for a retry, so no new job starts."
    : `The rate limit allows ${plural(rateLimit.max, "job")} in ${exactDuration(rateLimit.perMs)}.`;
}

export function Bottleneck({
  groupId,
  queue,
}: {
  readonly groupId: string;
  readonly queue: Queue;
}): JSX.Element | null {
  const hasKeyLimit =
    (queue.maxRunningPerKey ?? queue.limitPerKey ?? queue.pausedKeys) !== undefined;
  const { data: keys = [], error } = usePolling(
    () => (hasKeyLimit ? admin.queues.limitedKeys(groupId) : Promise.resolve([])),
    2_000,
    hasKeyLimit,
  );
  const { oldestTimestamp, verdict, waiting } = queue;
  const isOld = oldestTimestamp !== null && Date.now() - oldestTimestamp >= NOTED_WAIT_MS;
  // A leader learns a job's key only when the job's turn comes, so any other waiting job may have one of these.
  const isExact = waiting <= keys.reduce((sum, key) => sum + key.waiting, 0);
  const waitingText = (known: number): string =>
    `${isExact ? count(known) : known === 0 ? "an unknown number" : `≥${count(known)}`} waiting`;
  if (verdict?.reason === "failing" && queue.retrying > queue.suspended) {
    const retrying = link(["queues", groupId], { state: "retrying" });
    return (
      <section class="bottleneck" aria-label="Why jobs are waiting">
        <p>
          <b>No job has succeeded for {duration(verdict.forMs)}.</b> The{" "}
          <a href={retrying}>jobs that wait for a retry</a> show their errors.
        </p>
      </section>
    );
  }
  if (!verdict || (!verdict.level && (waiting === 0 || (!isOld && keys.length === 0)))) {
    return <Problem error={error} />;
  }
  // Busy workers do not hide a key's limit, which more workers would not lift.
  const isLimited =
    verdict.reason === "limited" ||
    (verdict.reason === "awaiting-worker" && keys.some((key) => key.waiting > 0));
  return (
    <section class="bottleneck" aria-label="Why jobs are waiting">
      <p>
        {waiting > 0 && (
          <b>
            {plural(waiting, "job")} {waiting === 1 ? "is" : "are"} waiting.{" "}
          </b>
        )}
        {isLimited ? limitText(queue, keys) : waitText(groupId, verdict)}
      </p>
      <Problem error={error} />
      {keys.length > 0 && (
        <ul aria-label="Keys at their limit">
          {keys.slice(0, SHOWN_KEYS_MAX).map(({ key, running, waiting: heldBack }) => (
            <li key={key.join()}>
              <a
                href={link(["queues", groupId], {
                  state: running > 0 ? "running" : "waiting",
                  ...keyQuery(key),
                })}
              >
                <KeyPreview bytes={key} length={40} />
              </a>
              : {count(running)} running, {waitingText(heldBack)}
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
