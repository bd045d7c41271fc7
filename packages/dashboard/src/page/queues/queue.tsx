// One queue: its jobs by state, and its pause.

import type { QueueSettings } from "millrace";
import { runsOn } from "millrace/internal";
import type { JSX } from "preact";
import { useRef } from "preact/hooks";
import { admin, cluster } from "../data/cluster.js";
import { isGone } from "../data/errors.js";
import { count, exactDuration, plural } from "../data/format.js";
import { usePolling, useSnapshot } from "../data/polling.js";
import {
  delayTexts,
  type QueueFigures,
  readDoneCount,
  readQueue,
  shownStateOf,
} from "../data/queues.js";
import { link, route } from "../data/router.js";
import { attempt, Button, Empty, Pending, Problem, State } from "../ui/bits.js";
import { AttemptsChart } from "./attempts-chart.js";
import { Bottleneck } from "./bottleneck.js";
import { FailedJobs } from "./failed-jobs.js";
import { filterName, filterQuery, JobSearch, jobFilter } from "./job-filter.js";
import { JobList, Unlisted } from "./job-list.js";
import type { Job, JobSource } from "./job-pages.js";
import { delayedJobs, postponedJobs, storedJobs } from "./job-sources.js";
import { ListActions } from "./list-actions.js";
import { PausedKeys } from "./paused-keys.js";
import { Schedules } from "./schedules.js";
import { shownId } from "./shown-id.js";

const tabs = {
  waiting: "Waiting",
  running: "Running",
  retrying: "Retrying",
  suspended: "Suspended",
  delayed: "Delayed",
  failed: "Failed",
  done: "Done",
} as const;
const states = Object.keys(tabs) as (keyof typeof tabs)[];

export const failedCountOf = ({ failed, isFailedUpperBound }: Partial<QueueFigures>): string =>
  failed === undefined ? "–" : `${isFailedUpperBound ? "≤ " : ""}${count(failed)}`;

type Unfinished = Exclude<keyof typeof tabs, "failed" | "done">;

export function jobCountOf(queue: Partial<QueueFigures>, state: Unfinished): string {
  const { [state]: jobs, retrying = 0, suspended = 0, unreported = 0 } = queue;
  if (jobs === undefined) {
    return "unknown";
  }
  return state === "retrying" || state === "suspended"
    ? delayTexts({ retrying, suspended, unreported }, count)[state]
    : `${state === "waiting" && queue.isUpperBound ? "≤ " : ""}${count(jobs)}`;
}

/** Returns the number of jobs in a state, or an upper bound. */
function mostOf(queue: QueueFigures, state: Exclude<keyof typeof tabs, "done">): number {
  const { retrying, suspended, unreported } = queue;
  return (
    { ...queue, retrying: retrying - suspended, suspended: suspended + unreported }[state] ?? 0
  );
}

export function QueueView({ groupId }: { readonly groupId: string }): JSX.Element {
  const { data: queue, error } = usePolling(() => readQueue(groupId), 2_000);
  const done = usePolling(
    async () => queue && (await readDoneCount(groupId, queue.topics)),
    5_000,
    queue?.topics.join(),
  );
  const isSplit = queue !== undefined && queue.suspended + queue.unreported > 0;
  const steps = useSnapshot(async () => ({ runs: await runsOn(cluster(), groupId) }), isSplit);
  const firstTab = useRef<keyof typeof tabs>(undefined);
  if (queue === undefined) {
    return isGone(error) ? (
      <Empty title={`There is no queue ${groupId}`}>
        <a href={link(["queues"])}>All queues</a>
      </Empty>
    ) : (
      <Pending error={error} />
    );
  }
  // The view stays on its first tab while the counts change.
  firstTab.current ??= states.find((each) => each !== "done" && mostOf(queue, each) > 0);
  const linked = route.value.query.get("state");
  const state = states.find((each) => each === linked) ?? firstTab.current ?? "waiting";
  const { topics } = queue;
  const hasSteps = isSplit || steps.data?.runs !== undefined;
  const ended = { failed: failedCountOf(queue), done: done.data ?? "–" };
  const listOf = <J extends Job>(listed: Unfinished, source: JobSource<J>): JSX.Element => (
    <>
      <ListActions
        key={`${listed} ${filterName()}`}
        groupId={groupId}
        source={source}
        state={listed}
        filter={jobFilter()}
        total={mostOf(queue, listed)}
        isTotalExact={/^\d/.test(jobCountOf(queue, listed))}
        hasSteps={hasSteps}
      />
      <JobList groupId={groupId} source={source} label={`${listed} jobs`} />
    </>
  );
  return (
    <>
      <Head groupId={groupId} queue={queue} />
      <Bottleneck groupId={groupId} queue={queue} />
      <PausedKeys groupId={groupId} keys={queue.pausedKeys} />
      <AttemptsChart activity={queue.activity} />
      <nav class="tabs job-states" aria-label="States">
        {states
          .filter((each) => each !== "suspended" || hasSteps || each === state)
          .map((each) => (
            <a
              key={each}
              href={link(["queues", groupId], { state: each, ...filterQuery() })}
              aria-current={each === state ? "page" : undefined}
            >
              {tabs[each]}{" "}
              <b>{each === "failed" || each === "done" ? ended[each] : jobCountOf(queue, each)}</b>
            </a>
          ))}
      </nav>
      <JobSearch />
      {jobFilter().text !== "" &&
        topics.map((topic) => <JobWithId key={topic} groupId={groupId} topic={topic} />)}
      {state === "failed" && <FailedJobs groupId={groupId} queue={queue} />}
      {state === "delayed" && <Unlisted count={queue.unlisted} />}
      {state === "delayed" && listOf(state, delayedJobs(topics))}
      {state === "done" &&
        topics.map((topic) => (
          <JobList
            key={topic}
            label={topics.length === 1 ? "done jobs" : `done jobs of ${topic}`}
            groupId={groupId}
            source={storedJobs(groupId, state, topic)}
          />
        ))}
      {(state === "waiting" || state === "running") && listOf(state, storedJobs(groupId, state))}
      {(state === "retrying" || state === "suspended") &&
        (steps.data ? (
          listOf(state, postponedJobs(groupId, state, steps.data.runs))
        ) : (
          <Pending error={steps.error} />
        ))}
      {topics.map((topic) => (
        <Schedules key={topic} topic={topic} />
      ))}
    </>
  );
}

function Head(props: {
  readonly groupId: string;
  readonly queue: QueueFigures & { readonly workers: number };
}): JSX.Element {
  const { groupId } = props;
  const { maxRunning, maxRunningPerKey, paused, prioritized, rateLimit, topics, workers } =
    props.queue;
  const { limitPerKey, lockMs } = props.queue;
  const facts: Record<Exclude<keyof QueueSettings, "paused" | "pausedKeys">, unknown> = {
    prioritized: prioritized && "by priority",
    keepUnfinished:
      props.queue.keepUnfinished === false
        ? "unfinished jobs expire"
        : props.queue.keepUnfinished && "keeps unfinished jobs",
    rateLimit:
      rateLimit && `at most ${plural(rateLimit.max, "job")} in ${exactDuration(rateLimit.perMs)}`,
    maxRunning: maxRunning && `at most ${count(maxRunning)} running`,
    maxRunningPerKey: maxRunningPerKey && `at most ${count(maxRunningPerKey)} running per key`,
    limitPerKey:
      limitPerKey &&
      `at most ${plural(limitPerKey.max, "job")} per key in ${exactDuration(limitPerKey.perMs)}`,
    lockMs: lockMs && `locks of ${exactDuration(lockMs)}`,
  };
  const action = paused ? "resume" : "pause";
  const toggle = (): Promise<void> =>
    attempt(`${action} ${groupId}`, async () => {
      // The broker takes settings for a queue that is still to come, which a deleted one must not get.
      await admin.describeGroup(groupId);
      await admin.queues[action](groupId);
    });
  return (
    <div class="head">
      <h1>
        <a href={link(["queues"])}>Queues</a> <span>/</span> {groupId}
      </h1>
      {paused && <State tone="warn">paused</State>}
      <span class="fill facts">
        <a href={link(["groups", groupId])}>{plural(workers, "worker")}</a> on{" "}
        {topics.join(", ") || "no topic"}
        {Object.values(facts).map((fact) => (fact ? `, ${fact}` : ""))}
      </span>

      <Button onClick={toggle}>{paused ? "Resume" : "Pause"}</Button>
    </div>
  );
}

/** Links to the job whose id is the search's text, whatever its state. */
function JobWithId({
  groupId,
  topic,
}: {
  readonly groupId: string;
  readonly topic: string;
}): JSX.Element {
  const recordId = jobFilter().text;
  const { data, error } = usePolling(
    () => admin.queues.job(groupId, { topic, jobId: recordId }),
    2_000,
    recordId,
  );
  return data === undefined || data.partition === null ? (
    <Problem error={error} />
  ) : (
    <p>
      <a href={link(["queues", groupId, topic], { id: recordId })}>
        The job {shownId(recordId)} of {topic}: {shownStateOf(data)}
      </a>
    </p>
  );
}
