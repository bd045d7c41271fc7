// One queue: its jobs by state, and its pause.

import type { QueueJob, QueueSettings } from "millrace";
import type { JSX } from "preact";
import { useRef, useState } from "preact/hooks";
import { admin, reason } from "../data/cluster.js";
import { count, duration, plural } from "../data/format.js";
import { type Polled, usePolling } from "../data/polling.js";
import {
  type FailedCounts,
  type QueueFigures,
  readDoneCount,
  readFailedCounts,
  readQueue,
} from "../data/queues.js";
import { link, route } from "../data/router.js";
import { Button, notify, Pending, Problem, State } from "../ui/bits.js";
import { LetterActions } from "../views/dead-letters/letter-actions.js";
import { AttemptsChart } from "./attempts-chart.js";
import { Bottleneck } from "./bottleneck.js";
import { JobList, JobSearch, searchText } from "./job-list.js";
import { type DelayedJob, hasText, type JobSource } from "./job-pages.js";
import { delayedJobs, failedJobOf, failedJobs, storedJobs } from "./job-sources.js";
import { ListActions } from "./list-actions.js";
import { shownId } from "./shown-id.js";

const tabs = {
  waiting: "Waiting",
  running: "Running",
  retrying: "Retrying",
  delayed: "Delayed",
  failed: "Failed",
  done: "Done",
} as const;
const states = Object.keys(tabs) as (keyof typeof tabs)[];

export function failedCountOf(groupId: string, failed: FailedCounts | undefined): string {
  return failed === undefined
    ? "–"
    : `${count(failed.byGroup.get(groupId) ?? 0)}${failed.isComplete ? "" : "+"}`;
}

export const jobCountOf = (
  queue: Partial<QueueFigures>,
  state: Exclude<keyof typeof tabs, "failed" | "done">,
): string => `${state === "waiting" && queue.isUpperBound ? "≤ " : ""}${count(queue[state] ?? 0)}`;

export function QueueView({ groupId }: { readonly groupId: string }): JSX.Element {
  const { data: queue, error, reload } = usePolling(() => readQueue(groupId), 2_000);
  const failed = usePolling(readFailedCounts, 10_000);
  const done = usePolling(
    async () => queue && (await readDoneCount(groupId, queue.topics)),
    5_000,
    queue?.topics.join(),
  );
  const [revision, setRevision] = useState<number>();
  const firstTab = useRef<keyof typeof tabs>(undefined);
  if (queue === undefined) {
    return <Pending error={error} />;
  }
  // The view stays on its first tab while the counts change.
  firstTab.current ??= states.find((each) =>
    each === "failed" ? failed.data?.byGroup.has(groupId) : each !== "done" && queue[each] > 0,
  );
  const linked = route.value.query.get("state");
  const state = states.find((each) => each === linked) ?? firstTab.current ?? "waiting";
  const { topics } = queue;
  const ended = { failed: failedCountOf(groupId, failed.data), done: done.data ?? "–" };
  const refresh = (): void => {
    reload();
    setRevision(Date.now());
  };
  const listOf = <J extends QueueJob | DelayedJob>(
    listed: Exclude<typeof state, "failed" | "done">,
    source: JobSource<J>,
    includes: (job: J) => boolean = () => true,
  ): JSX.Element => {
    const list = { groupId, source, includes };
    return (
      <>
        <ListActions
          {...list}
          key={listed}
          state={listed}
          text={searchText()}
          total={queue[listed]}
          onDone={refresh}
        />
        <JobList {...list} label={`${listed} jobs`} revision={revision} />
      </>
    );
  };
  return (
    <>
      <Head groupId={groupId} queue={queue} onChange={reload} />
      <Problem error={error} />
      <Bottleneck groupId={groupId} queue={queue} />
      <AttemptsChart activity={queue.activity} />
      <nav class="tabs job-states" aria-label="States">
        {states.map((each) => (
          <a
            key={each}
            href={link(["queues", groupId], { state: each, q: searchText() })}
            aria-current={each === state ? "page" : undefined}
          >
            {tabs[each]}{" "}
            <b>{each === "failed" || each === "done" ? ended[each] : jobCountOf(queue, each)}</b>
          </a>
        ))}
      </nav>
      <JobSearch />
      {searchText() !== "" &&
        topics.map((topic) => <JobWithId key={topic} groupId={groupId} topic={topic} />)}
      {state === "failed" && <FailedJobs groupId={groupId} failed={failed} />}
      {state === "delayed" &&
        listOf(state, delayedJobs(topics.length === 1 ? topics[0] : undefined), ({ topic }) =>
          topics.includes(topic),
        )}
      {state === "done" &&
        topics.map((topic) => (
          <JobList
            key={topic}
            label={topics.length === 1 ? "done jobs" : `done jobs of ${topic}`}
            groupId={groupId}
            source={storedJobs(groupId, state, topic)}
          />
        ))}
      {state !== "failed" &&
        state !== "done" &&
        state !== "delayed" &&
        listOf(state, storedJobs(groupId, state))}
    </>
  );
}

function Head(props: {
  readonly groupId: string;
  readonly queue: QueueFigures & { readonly workers: number };
  readonly onChange: () => void;
}): JSX.Element {
  const { groupId, onChange } = props;
  const { maxRunning, maxRunningPerKey, paused, prioritized, rateLimit, topics, workers } =
    props.queue;
  const { limitPerKey, lockMs, pausedKeys } = props.queue;
  const facts: Record<Exclude<keyof QueueSettings, "paused">, unknown> = {
    prioritized: prioritized && "by priority",
    keepUnfinished:
      props.queue.keepUnfinished === false
        ? "unfinished jobs expire"
        : props.queue.keepUnfinished && "keeps unfinished jobs",
    rateLimit:
      rateLimit && `at most ${plural(rateLimit.max, "job")} in ${duration(rateLimit.perMs)}`,
    maxRunning: maxRunning && `at most ${count(maxRunning)} running`,
    maxRunningPerKey: maxRunningPerKey && `at most ${count(maxRunningPerKey)} running per key`,
    limitPerKey:
      limitPerKey &&
      `at most ${plural(limitPerKey.max, "job")} per key in ${duration(limitPerKey.perMs)}`,
    pausedKeys: pausedKeys && plural(pausedKeys.length, "paused key"),
    lockMs: lockMs && `locks of ${duration(lockMs)}`,
  };
  const action = paused ? "resume" : "pause";
  const toggle = (): void => {
    admin.queues[action](groupId).then(onChange, (error: unknown) =>
      notify(`Could not ${action} ${groupId}: ${reason(error)}`),
    );
  };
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
  const recordId = searchText();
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
        The job {shownId(recordId)} of {topic}: {data.state}
      </a>
    </p>
  );
}

function FailedJobs({
  failed,
  groupId,
}: {
  readonly failed: Polled<FailedCounts>;
  readonly groupId: string;
}): JSX.Element {
  const { data, error, reload } = failed;
  if (data === undefined) {
    return <Pending error={error} />;
  }
  return (
    <>
      {!data.isComplete && (
        <Problem error="Some dead-letter topics are too long or unreadable for this list. The view Dead letters has them." />
      )}
      {data.topics.map((letters) => {
        const own = letters.open.filter(
          (letter) => letter.group === groupId && hasText(failedJobOf(letter), searchText()),
        );
        return own[0] && <LetterActions key={own[0].record.topic} chosen={own} onDone={reload} />;
      })}
      <JobList
        label="failed jobs"
        groupId={groupId}
        source={failedJobs(groupId, data.topics)}
        revision={data}
      />
    </>
  );
}
