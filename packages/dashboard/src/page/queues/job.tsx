// One job: its state, its record, its failure, and what can be done with it.

import type { FailedRecord, JobPosition, JobStatus, QueueJob } from "millrace";
import { runsOn } from "millrace/internal";
import type { ComponentChildren, JSX } from "preact";
import { useState } from "preact/hooks";
import { admin, cluster } from "../data/cluster.js";
import { isGone } from "../data/errors.js";
import { fullTime } from "../data/format.js";
import { type Polled, usePolling } from "../data/polling.js";
import { deadlineOf, shownStateOf } from "../data/queues.js";
import { jobIdOfLetter } from "../data/records.js";
import { link, route } from "../data/router.js";
import { deadLetterTopicOf } from "../data/shared.js";
import { findRecord } from "../records/find-record.js";
import { RecordPanel } from "../records/record-panel.js";
import { ValueView } from "../records/value-view.js";
import { loadSchemas } from "../schemas/decoded-records.js";
import { Empty, Pending, Problem, Snippet, State } from "../ui/bits.js";
import { type Choice, LetterActions } from "../views/dead-letters/letter-actions.js";
import { DelayedButtons, type DelayedChange, DelayedDialog } from "./delayed-actions.js";
import { lettersOfJobs } from "./failed-jobs.js";
import type { DelayedJob } from "./job-pages.js";
import { JobReport } from "./job-report.js";
import { findDelayed, readEnd } from "./job-sources.js";
import { JobSteps } from "./job-steps.js";
import { progressText, When } from "./job-texts.js";
import { shownId } from "./shown-id.js";

const tones = {
  waiting: "plain",
  delayed: "plain",
  unknown: "plain",
  removed: "plain",
  suspended: "plain",
  "failed, closed": "plain",
  running: "good",
  done: "good",
  retrying: "warn",
  failed: "bad",
} as const;

type Found = Exclude<JobStatus, { readonly state: "delayed" }> | DelayedJob | null;

async function findJob(
  groupId: string,
  [topic = "", partition, offset]: readonly string[],
  query: URLSearchParams,
): Promise<Found> {
  // An older job of the id may wait in the topic, and the brokers would describe that one.
  const delayed = await findDelayed(topic, query.get("delayed") ?? "");
  if (delayed !== undefined) {
    return delayed;
  }
  const jobId = query.get("id");
  const name =
    jobId === null
      ? { topic, partition: Number(partition), offset: Number(offset) }
      : { topic, jobId };
  const job = await admin.queues.job(groupId, name);
  if (job.state === "delayed") {
    return (await findDelayed(topic, job.scheduledId)) ?? null;
  }
  if (job.state === "retrying") {
    return (await (await runsOn(cluster(), groupId))?.withWaits(job)) ?? job;
  }
  return job.offset === null ? null : job;
}

/** Resolves to the open letter of a job that may have failed. It outlasts the job's record. */
async function findLetter(
  groupId: string,
  job: Found | undefined,
  signal: AbortSignal,
): Promise<Choice | null> {
  if (
    (job?.state !== "failed" && job?.state !== "unknown") ||
    job.partition === null ||
    job.offset === null
  ) {
    return null;
  }
  const { offset, partition, topic } = job;
  const found = await lettersOfJobs(groupId, {
    topic,
    jobs: [{ ...job, partition, offset }],
    signal,
  }).catch((error: unknown) => (isGone(error) ? null : Promise.reject(error)));
  await loadSchemas(found?.letters?.map(({ record }) => record) ?? []);
  return found?.letters?.length ? found : null;
}

const placeOf = (job: NonNullable<Found>): JobPosition | undefined =>
  job.state !== "delayed" && job.partition !== null && job.offset !== null && job.offset >= 0
    ? { topic: job.topic, partition: job.partition, offset: job.offset }
    : undefined;

function stateOf(job: NonNullable<Found>, letter: Choice | null | undefined): keyof typeof tones {
  if (letter || job.state === "failed") {
    return letter === null ? "failed, closed" : "failed";
  }
  return job.state === "delayed" ? job.state : shownStateOf(job);
}

export function JobView({
  groupId,
  rest,
}: {
  readonly groupId: string;
  readonly rest: readonly string[];
}): JSX.Element {
  const { query } = route.value;
  const { data: job, error } = usePolling(
    () => findJob(groupId, rest, query),
    2_000,
    location.hash,
  );
  const place = job && "offset" in job && [job.state, job.topic, job.partition, job.offset];
  const failure = usePolling((signal) => findLetter(groupId, job, signal), 5_000, place);
  if (job === undefined || (job?.state === "unknown" && failure.data === undefined)) {
    return <Pending error={error ?? failure.error} />;
  }
  const letter = failure.data?.letters?.[0];
  const jobId =
    job !== null && "jobId" in job
      ? job.jobId
      : ((letter && jobIdOfLetter(letter)) ?? query.get("id"));
  const state = job && stateOf(job, failure.data);
  const stored = job && placeOf(job);
  return (
    <>
      <div class="head job-head">
        <h1>
          <a href={link(["queues", groupId])}>{groupId}</a> <span>/</span>{" "}
          {shownId(jobId ?? rest.slice(1).join(":"))}
        </h1>
        {state && <State tone={tones[state]}>{state}</State>}
        {job?.state === "failed" && <LatestRun groupId={groupId} job={job} />}
      </div>
      {job === null ? (
        <Empty title="The job was not found">
          <p>
            {query.has("delayed")
              ? "The record was delivered, cancelled or rescheduled."
              : "The job was cancelled, or is older than its topic's deduplication window."}
          </p>
        </Empty>
      ) : (
        <>
          <Details groupId={groupId} job={job} failure={failure} />
          {jobId && (
            <JobSteps
              groupId={groupId}
              isDelayed={job.state === "delayed"}
              name={stored ?? { topic: job.topic, jobId }}
            />
          )}
          {stored && (
            <StoredRecord {...stored} letter={letter} hasFailed={job.state === "failed"} />
          )}
        </>
      )}
    </>
  );
}

function Details(props: {
  readonly groupId: string;
  readonly job: NonNullable<Found>;
  readonly failure: Polled<Choice | null>;
}): JSX.Element {
  const { failure, groupId, job } = props;
  const letter = failure.data?.letters?.[0];
  if (job.state === "delayed") {
    return <Delayed record={job} />;
  }
  if (job.offset === -1) {
    return <p>The job was removed while it was delayed.</p>;
  }

  if (job.state === "done") {
    return <Done groupId={groupId} job={job} />;
  }
  return (
    <>
      <Facts
        facts={
          job.state === "unknown"
            ? [
                ["Topic", job.topic],
                ["Attempts", letter?.attempts],
              ]
            : factsOf(job)
        }
      />
      {job.state !== "unknown" && <JobReport groupId={groupId} job={job} />}
      {(job.state === "failed" || job.state === "unknown") && <Failure job={job} {...failure} />}
    </>
  );
}

function Done({ groupId, job }: { readonly groupId: string; readonly job: QueueJob }): JSX.Element {
  const { offset, partition } = job;
  const { data, error } = usePolling(() => readEnd(groupId, job), 0, `${partition} ${offset}`);
  return (
    <>
      <Facts facts={factsOf(data?.status?.state === "done" ? data.status : job)} />
      <Problem error={error} />
      {data?.result && (
        <div class="job-result">
          <ValueView bytes={data.result.value} label="Result" />
        </div>
      )}
    </>
  );
}

/** A page that names a record stays on it, so it links to a retry of its job. */
function LatestRun({
  groupId,
  job,
}: {
  readonly groupId: string;
  readonly job: QueueJob;
}): JSX.Element {
  const { jobId, offset, partition, topic } = job;
  const { data, error } = usePolling(
    () => admin.queues.job(groupId, { topic, jobId }),
    2_000,
    `${partition} ${offset}`,
  );
  const isSame = data?.partition === partition && data.offset === offset;
  return data === undefined || data.state === "unknown" || isSame ? (
    <Problem error={error} />
  ) : (
    <p>
      <a href={link(["queues", groupId, topic], { id: jobId })}>
        The latest run of this job: {data.state}
      </a>
    </p>
  );
}

type Fact = readonly [name: string, value: ComponentChildren];

const timeFact = (name: string, atMs: number | undefined): Fact => [
  name,
  atMs && (
    <>
      <When atMs={atMs} /> <small class="quiet">{fullTime(atMs)}</small>
    </>
  ),
];

function factsOf(job: QueueJob): Fact[] {
  const { memberId, progress, worker = memberId } = job;
  return [
    ["Topic", job.topic],
    ["Priority", job.priority?.toString()],
    ["Attempts", job.attempts],
    ["Failed tries of steps", job.failedTries],
    ["Waits for", job.isHeldBack && "its key's limit or turn"],
    timeFact("Added", job.timestamp),
    timeFact("Started", job.startedAt),
    timeFact("Finished", job.finishedAt),
    ["Worker", worker && shownId(worker)],
    ["Progress", progress === undefined ? undefined : progressText(progress)],
    shownStateOf(job) === "suspended"
      ? timeFact("Deadline", deadlineOf(job.waitingFor))
      : timeFact("Next attempt", job.retryAt),
  ];
}

function Facts({ facts }: { readonly facts: readonly Fact[] }): JSX.Element {
  return (
    <dl class="numbers job-facts">
      {facts
        .filter(([, value]) => value !== null && value !== undefined)
        .map(([name, value]) => (
          <div key={name}>
            <dt>{name}</dt>
            <dd>{value}</dd>
          </div>
        ))}
    </dl>
  );
}

function Delayed({ record }: { readonly record: DelayedJob }): JSX.Element {
  const [change, setChange] = useState<DelayedChange>();
  const { key, value } = record;
  return (
    <>
      <Facts facts={[["Topic", record.topic], timeFact("Due", record.deliverAt)]} />
      <DelayedButtons record={record} onChoose={setChange} />
      <div class="job-result">
        <ValueView bytes={value} label="Value" />
      </div>
      <div class="job-result">
        <ValueView bytes={key} label="Key" />
      </div>
      {change && <DelayedDialog {...change} onClose={() => setChange(undefined)} />}
    </>
  );
}

function Failure({
  data,
  error,
  job,
}: Polled<Choice | null> & { readonly job: JobStatus }): JSX.Element {
  const letter = data?.letters?.[0];
  return data && letter ? (
    <>
      <h2>Failed at {fullTime(letter.failedAtMs)}</h2>
      <Snippet label="the error" code={letter.stack ?? letter.cause} />
      <LetterActions subject="1" choose={() => data} />
    </>
  ) : (
    <>
      {"error" in job && job.error !== undefined && <Snippet label="the error" code={job.error} />}
      {data === null ? (
        <p class="quiet">
          No open dead letter of this job is in {deadLetterTopicOf(job.topic)}, so it is not among
          the failed jobs. It was removed or retried, or its queue keeps no failed jobs.
        </p>
      ) : (
        <Problem error={error} />
      )}
    </>
  );
}

function StoredRecord(
  props: JobPosition & { readonly letter?: FailedRecord | undefined; readonly hasFailed?: boolean },
): JSX.Element {
  const { hasFailed, letter, offset, partition, topic } = props;
  const { data, error } = usePolling(() => findRecord(topic, partition, offset), 0, [
    topic,
    partition,
    offset,
  ]);
  if (data === undefined) {
    return <Problem error={error} />;
  }
  const own = "record" in data ? data.record : undefined;
  const record = own ?? letter?.record;
  const { expiresAt = Number.POSITIVE_INFINITY } = own ?? {};
  return (
    <>
      {hasFailed && !letter && expiresAt < Date.now() && (
        <p>
          The job's time to live ended at {fullTime(expiresAt)}. A job fails without running after
          that.
        </p>
      )}
      {!own && (
        <p class="quiet">
          The topic does not have this record{letter && " any more, so this is its dead letter"}.
        </p>
      )}
      {record && <RecordPanel record={record} onSendAgain={undefined} />}
    </>
  );
}
