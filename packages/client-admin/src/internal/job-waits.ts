// How the command line and the dashboard show jobs that wait at a call of their steps.

import { isSuspended } from "@millrace/protocol";
import type { JobStatus, QueueJob } from "../features/queue-types.js";
import type { QueuePartition } from "../groups/queues.js";

type JobWait = NonNullable<QueueJob["waitingFor"]>[number];

/** The SDK calls a job `retrying` also while it waits for a notification, a time or its children. */
export const shownStateOf = (job: JobStatus): JobStatus["state"] | "suspended" =>
  job.state === "retrying" && isSuspended(job.waitingFor) ? "suspended" : job.state;

/** A job that has ended waits no more, although its steps' last record says so. */
export const shownStepState = <State extends string>(
  state: State,
  job: Pick<JobStatus, "state">,
): State | "abandoned" =>
  ["waiting", "retrying"].includes(state) && ["done", "failed", "removed"].includes(job.state)
    ? "abandoned"
    : state;

const subjects = {
  step: "the next try of",
  sleep: "the end of the sleep",
  waitFor: "the notification",
  children: "the children",
};

export const jobWaitText = ({ kind, name }: JobWait): string =>
  `${subjects[kind]} ${JSON.stringify(name)}`;

/** Returns when the first of the waits ends by itself. Children have no deadline, only looks. */
export function deadlineOf(waits: readonly JobWait[] = []): number | undefined {
  const times = waits.flatMap(({ kind, untilMs }) => (kind === "children" ? [] : (untilMs ?? [])));
  return times.length === 0 ? undefined : Math.min(...times);
}

export interface Delays {
  /** The jobs that the SDK calls `retrying`. */
  readonly retrying: number;
  /** The part of them that is known to be suspended. */
  readonly suspended: number;
  /** The part of them that may be suspended too. */
  readonly unreported: number;
}

export function delaysOf(partitions: readonly QueuePartition[]): Delays {
  const sum = (field: "delayed" | "suspended" | "unreported"): number =>
    partitions.reduce((total, each) => total + (each[field] ?? 0), 0);
  return { retrying: sum("delayed"), suspended: sum("suspended"), unreported: sum("unreported") };
}

export function delayTexts(
  { retrying, suspended, unreported }: Delays,
  countText: (count: number) => string,
): Record<"retrying" | "suspended", string> {
  const [most, least] = [countText(retrying - suspended), countText(suspended)];
  return unreported === 0
    ? { retrying: most, suspended: least }
    : { retrying: `≤${most}`, suspended: suspended === 0 ? "unknown" : `≥${least}` };
}
