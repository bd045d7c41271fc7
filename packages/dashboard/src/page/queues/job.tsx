// One job: its state, its record, its failure, and what can be done with it.

import type { JobPosition, JobStatus, QueueJob, ScheduledRecord } from "millrace";
import type { ComponentChildren, JSX } from "preact";
import { useState } from "preact/hooks";
import { admin } from "../data/cluster.js";
import { count, fullTime } from "../data/format.js";
import { usePolling } from "../data/polling.js";
import { readFailedCounts } from "../data/queues.js";
import { link, route } from "../data/router.js";
import { BytesPreview } from "../records/bytes-preview.js";
import { findRecord } from "../records/find-record.js";
import { RecordPanel } from "../records/record-panel.js";
import { ValueView } from "../records/value-view.js";
import { Empty, Pending, Problem, Snippet, State } from "../ui/bits.js";
import { LetterActions } from "../views/dead-letters/letter-actions.js";
import { DelayedButtons, type DelayedChange, DelayedDialog } from "./delayed-actions.js";
import type { DelayedJob } from "./job-pages.js";
import { JobReport } from "./job-report.js";
import { readEnd } from "./job-sources.js";
import { progressText, When } from "./job-texts.js";
import { shownId } from "./shown-id.js";

const tones = {
  waiting: "plain",
  delayed: "plain",
  unknown: "plain",
  removed: "plain",
  running: "good",
  done: "good",
  retrying: "warn",
  failed: "bad",
} as const;

type Found = Exclude<JobStatus, { readonly state: "delayed" }> | DelayedJob | null;

/** The brokers look up only record ids, so a record without one is sought among those of its time. */
async function findDelayed(
  topic: string,
  id: string,
  dueMs: number,
): Promise<ScheduledRecord | undefined> {
  let after: Pick<ScheduledRecord, "deliverAt" | "id"> | undefined = { id, deliverAt: dueMs - 1 };
  while (after !== undefined && after.deliverAt <= dueMs) {
    const records: readonly ScheduledRecord[] = (
      await admin.scheduled.list({ topic, after, limit: 500 })
    ).records;
    const found = records.find((record) => record.id === id);
    if (found !== undefined) {
      return found;
    }
    after = records.at(-1);
  }
  return undefined;
}

async function findJob(
  groupId: string,
  [topic = "", partition, offset]: readonly string[],
  query: URLSearchParams,
): Promise<Found> {
  const [recordId, delayedId] = [query.get("id"), query.get("delayed")];
  const asJob = (record?: ScheduledRecord): Found =>
    record ? { ...record, state: "delayed" } : null;
  if (delayedId !== null) {
    return asJob(await findDelayed(topic, delayedId, Number(query.get("due"))));
  }
  // An older job of the id may wait in the topic, and the brokers would describe that one.
  const successor =
    recordId !== null && query.get("state") === "delayed"
      ? await admin.scheduled.get({ topic, recordId })
      : undefined;
  if (successor !== undefined) {
    return asJob(successor);
  }
  const name =
    recordId === null
      ? { topic, partition: Number(partition), offset: Number(offset) }
      : { topic, jobId: recordId };
  const job = await admin.queues.job(groupId, name);
  if (job.state === "delayed") {
    const { deliverAt, recordId: ownId, scheduledId } = job;
    return asJob(
      await (ownId === ""
        ? findDelayed(topic, scheduledId, deliverAt)
        : admin.scheduled.get({ topic, recordId: ownId })),
    );
  }
  return job.offset === null ? null : job;
}

export function JobView({
  groupId,
  rest,
}: {
  readonly groupId: string;
  readonly rest: readonly string[];
}): JSX.Element {
  const { query } = route.value;
  const {
    data: job,
    error,
    reload,
  } = usePolling(() => findJob(groupId, rest, query), 2_000, location.hash);
  if (job === undefined) {
    return <Pending error={error} />;
  }
  const jobId = job !== null && "jobId" in job ? job.jobId : query.get("id");
  return (
    <>
      <div class="head job-head">
        <h1>
          <a href={link(["queues", groupId])}>{groupId}</a> <span>/</span>{" "}
          {shownId(jobId ?? query.get("delayed") ?? rest.slice(1).join(":"))}
        </h1>
        {job && <State tone={tones[job.state]}>{job.state}</State>}
      </div>
      <Problem error={error} />
      {job === null ? (
        <Empty title="The job was not found">
          <p>
            {query.has("delayed")
              ? "The record was delivered, cancelled or rescheduled."
              : "The job was cancelled, or is older than its topic's deduplication window."}
          </p>
        </Empty>
      ) : (
        <Details groupId={groupId} job={job} onChange={reload} />
      )}
    </>
  );
}

function Details(props: {
  readonly groupId: string;
  readonly job: NonNullable<Found>;
  readonly onChange: () => void;
}): JSX.Element {
  const { groupId, job, onChange } = props;
  if (job.state === "delayed") {
    return <Delayed record={job} onChange={onChange} />;
  }
  if (job.offset === -1) {
    return <p>The job was removed while it was delayed.</p>;
  }
  const position = { topic: job.topic, partition: job.partition ?? 0, offset: job.offset ?? 0 };
  if (job.state === "done") {
    return <Done groupId={groupId} job={job} />;
  }
  return (
    <>
      <Facts facts={job.state === "unknown" ? [["Topic", job.topic]] : factsOf(job)} />
      {job.state !== "unknown" && <JobReport groupId={groupId} job={job} onChange={onChange} />}
      {job.state === "failed" && <LatestRun groupId={groupId} job={job} />}
      {(job.state === "failed" || job.state === "unknown") && (
        <Failure key={job.offset} groupId={groupId} job={job} {...position} />
      )}
      <StoredRecord {...position} />
    </>
  );
}

function Done({ groupId, job }: { readonly groupId: string; readonly job: QueueJob }): JSX.Element {
  const { offset, partition, topic } = job;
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
      <StoredRecord topic={topic} partition={partition} offset={offset} />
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
    ["Waits for", job.isHeldBack && "its key's limit"],
    timeFact("Added", job.timestamp),
    timeFact("Started", job.startedAt),
    timeFact("Finished", job.finishedAt),
    ["Worker", worker && shownId(worker)],
    ["Progress", progress === undefined ? undefined : progressText(progress)],
    timeFact("Next attempt", job.retryAt),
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

function Delayed({
  onChange,
  record,
}: {
  readonly onChange: () => void;
  readonly record: ScheduledRecord;
}): JSX.Element {
  const [change, setChange] = useState<DelayedChange>();
  const { deliverAt, key, topic, value, valueBytes } = record;
  const close = (): void => {
    setChange(undefined);
    onChange();
  };
  return (
    <>
      <Facts
        facts={[
          ["Topic", topic],
          ["Due", fullTime(deliverAt)],
        ]}
      />
      <DelayedButtons record={record} onChoose={setChange} />
      <h2>
        Value
        {value !== null &&
          value.length < valueBytes &&
          `: the first ${value.length} of ${count(valueBytes)} bytes`}
      </h2>
      <p class="data job-text">
        <BytesPreview bytes={value} length={1_000} absent="tombstone" />
      </p>
      <h2>Key</h2>
      <p class="data job-text">
        <BytesPreview bytes={key} length={1_000} absent="none" />
      </p>
      {change && <DelayedDialog {...change} onClose={close} />}
    </>
  );
}

function Failure({
  groupId,
  job,
  offset,
  partition,
  topic,
}: JobPosition & { readonly groupId: string; readonly job: JobStatus }): JSX.Element {
  const { data, error, reload } = usePolling(readFailedCounts, 10_000);
  if (data === undefined) {
    return <Problem error={error} />;
  }
  for (const letters of data.topics) {
    const letter = letters.open.find(
      ({ group, origin }) =>
        group === groupId &&
        origin?.topic === topic &&
        origin.partition === partition &&
        origin.offset === offset,
    );
    if (letter !== undefined) {
      return (
        <>
          <h2>Failed at {fullTime(letter.failedAtMs)}</h2>
          <Snippet label="the error" code={letter.stack ?? letter.cause} />
          <LetterActions chosen={[letter]} onDone={reload} />
        </>
      );
    }
  }
  return (
    <>
      {"error" in job && job.error !== undefined && <Snippet label="the error" code={job.error} />}
      <p class="quiet">
        {data.isComplete
          ? "No open dead letter of this job was found."
          : "Some dead-letter topics are too long or unreadable for this page. Retry the job with millrace queues retry."}
      </p>
    </>
  );
}

function StoredRecord({ offset, partition, topic }: JobPosition): JSX.Element {
  const { data, error } = usePolling(
    () => findRecord(topic, partition, offset),
    0,
    `${topic} ${partition} ${offset}`,
  );
  if (data === undefined) {
    return <Problem error={error} />;
  }
  return "record" in data ? (
    <RecordPanel record={data.record} onSendAgain={undefined} />
  ) : (
    <p class="quiet">The topic does not have this record.</p>
  );
}
