// The columns of a list of jobs. They depend on the jobs' state, which all jobs of a list share.

import type { QueueJob } from "millrace";
import type { ComponentChildren } from "preact";
import { deadlineOf, jobWaitText, shownStateOf } from "../data/queues.js";
import { link } from "../data/router.js";
import { BytesPreview, KeyPreview } from "../records/bytes-preview.js";
import type { Column } from "../ui/table.js";
import { shownCause } from "../views/dead-letters/shown-cause.js";
import type { Job } from "./job-pages.js";
import { progressText, When } from "./job-texts.js";
import { shownId } from "./shown-id.js";

export function linkToJob(job: Job, groupId = ""): string {
  return job.state === "delayed"
    ? link(["queues", groupId, job.topic], { id: job.jobId, delayed: job.id })
    : link(["queues", groupId, job.topic, job.partition, job.offset]);
}

type ShownState = ReturnType<typeof shownStateOf>;

const timeTitles: Partial<Record<ShownState, string>> = {
  suspended: "Deadline",
  failed: "Failed",
  delayed: "Due",
  retrying: "Due",
  running: "Started",
};

/** Undefined for a job that started under another leader. */
function timeOf(job: Job): number | undefined {
  if (job.state === "failed") {
    return job.failedAt ?? job.timestamp;
  }
  if (job.state === "delayed") {
    return job.deliverAt;
  }
  return job.state === "running" ? job.startedAt : (job.finishedAt ?? job.retryAt ?? job.timestamp);
}

/** A column that only jobs in their topic have. */
const stored = (
  title: string,
  look: string,
  cell: (job: QueueJob) => ComponentChildren,
): Column<Job> => ({
  title,
  class: look,
  cell: (job) => ("offset" in job ? cell(job) : undefined),
});

const stateColumns: Partial<Record<ShownState, readonly Column<Job>[]>> = {
  suspended: [
    stored("Waits for", "labelled job-waits", ({ topic, waitingFor = [] }) =>
      waitingFor.map((wait, index) => [
        index > 0 && ", ",
        <a key={wait.name} href={link(["queues", topic], { state: "suspended", wait: wait.name })}>
          {jobWaitText(wait)}
        </a>,
      ]),
    ),
  ],
  waiting: [
    stored("Waits for", "labelled", (job) =>
      job.isHeldBack ? "its key's limit or turn" : "its turn",
    ),
  ],
  running: [
    stored("Progress", "labelled short-text", ({ progress }) =>
      progress === undefined ? "–" : progressText(progress),
    ),
    stored("Worker", "labelled short-text", (job) => shownId(job.worker ?? job.memberId ?? "–")),
  ],
  retrying: [
    stored("Last error", "job-error", ({ error }) =>
      error === undefined ? (
        <span class="quiet">No error is known.</span>
      ) : (
        <span title={error}>{error}</span>
      ),
    ),
  ],
  failed: [
    stored("Cause", "job-error", ({ error = "" }) => (
      <span title={error}>{shownCause(error)}</span>
    )),
  ],
};

export function columnsOf(
  jobs: readonly Job[],
  groupId: string | undefined,
  actionsOf: (job: Job) => ComponentChildren,
): Column<Job>[] {
  const first = jobs[0] as Job;
  const state = first.state === "delayed" ? first.state : shownStateOf(first);
  const hasHeldBack = jobs.some((job) => "offset" in job && job.isHeldBack);
  const columns: (Column<Job> | false)[] = [
    {
      title: "Job",
      class: "name",
      cell: (job) =>
        groupId === undefined ? (
          shownId(job.jobId)
        ) : (
          <a href={linkToJob(job, groupId)}>{shownId(job.jobId)}</a>
        ),
    },
    jobs.some((job) => job.topic !== groupId) && {
      title: "Topic",
      class: "minor",
      cell: (job) => job.topic,
    },
    {
      title: timeTitles[state] ?? (jobs.some((job) => "finishedAt" in job) ? "Finished" : "Added"),
      class: "labelled",
      cell: (job) => {
        const isSuspended = state === "suspended" && job.state !== "delayed";
        const atMs = isSuspended ? deadlineOf(job.waitingFor) : timeOf(job);
        return atMs === undefined ? (
          isSuspended ? (
            "none"
          ) : (
            "before a failover"
          )
        ) : (
          <When atMs={atMs} />
        );
      },
    },
    jobs.some(({ key }) => key !== null) && {
      title: "Key",
      class: "data labelled short-text",
      cell: ({ key }) => <KeyPreview bytes={key} length={40} />,
    },
    ...(state === "waiting" && !hasHeldBack ? [] : (stateColumns[state] ?? [])),
    {
      title: "Value",
      class: "data wide",
      cell: ({ value }) => <BytesPreview bytes={value} absent="tombstone" />,
    },
    jobs.some((job) => job.priority !== undefined) && {
      title: "Priority",
      isNumber: true,
      cell: (job) => job.priority ?? 0,
    },
    jobs.some((job) => "failedTries" in job) && {
      ...stored("Failed tries", "", (job) => job.failedTries ?? 0),
      isNumber: true,
    },
    state !== "delayed" &&
      state !== "suspended" && {
        title: "Attempts",
        isNumber: true,
        cell: (job) => job.state !== "delayed" && (job.attempts ?? "–"),
      },
    state !== "done" &&
      state !== "failed" && { title: "Actions", class: "job-buttons", cell: actionsOf },
  ];
  return columns.filter((column) => column !== false);
}
