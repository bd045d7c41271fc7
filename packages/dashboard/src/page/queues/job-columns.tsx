// The columns of a list of jobs. They depend on the jobs' state, which all jobs of a list share.

import type { QueueJob } from "millrace";
import type { ComponentChildren } from "preact";
import { link } from "../data/router.js";
import { BytesPreview } from "../records/bytes-preview.js";
import type { Column } from "../ui/table.js";
import { shownCause } from "../views/dead-letters/shown-cause.js";
import type { Job } from "./job-pages.js";
import { progressText, When } from "./job-texts.js";
import { shownId } from "./shown-id.js";

export function identityOf(job: Job, groupId = ""): { name: string; topic: string; href: string } {
  if (job.state === "delayed") {
    const { deliverAt, id, recordId, topic } = job;
    const query =
      recordId === undefined ? { delayed: id, due: deliverAt } : { id: recordId, state: "delayed" };
    return { name: recordId ?? id, topic, href: link(["queues", groupId, topic], query) };
  }
  const { offset, partition, topic } =
    "letter" in job ? (job.letter.origin ?? job.letter.record) : job;
  return {
    name: "letter" in job ? (job.jobId ?? `${partition}:${offset}`) : job.jobId,
    topic,
    href: link(["queues", groupId, topic, partition, offset]),
  };
}

const timeTitles: Partial<Record<Job["state"], string>> = {
  failed: "Failed",
  delayed: "Due",
  retrying: "Due",
  running: "Started",
};

/** Undefined for a job that started under another leader. */
function timeOf(job: Job): number | undefined {
  if ("letter" in job) {
    return job.letter.failedAtMs;
  }
  if (job.state === "delayed") {
    return job.deliverAt;
  }
  return job.state === "running" ? job.startedAt : (job.finishedAt ?? job.retryAt ?? job.timestamp);
}

const priorityOf = (job: Job): number | undefined => ("letter" in job ? undefined : job.priority);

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

const stateColumns: Partial<Record<Job["state"], readonly Column<Job>[]>> = {
  waiting: [
    stored("Waits for", "labelled", (job) => (job.isHeldBack ? "its key's limit" : "its turn")),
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
    {
      title: "Cause",
      class: "job-error",
      cell: (job) =>
        "letter" in job && <span title={job.letter.cause}>{shownCause(job.letter.cause)}</span>,
    },
  ],
};

export function columnsOf(
  jobs: readonly Job[],
  groupId: string | undefined,
  actionsOf: (job: Job) => ComponentChildren,
): Column<Job>[] {
  const { state } = jobs[0] as Job;
  const hasHeldBack = jobs.some((job) => "offset" in job && job.isHeldBack);
  const columns: (Column<Job> | false)[] = [
    {
      title: "Job",
      class: "name",
      cell: (job) => {
        const { href, name } = identityOf(job, groupId);
        return groupId === undefined ? shownId(name) : <a href={href}>{shownId(name)}</a>;
      },
    },
    jobs.some((job) => identityOf(job).topic !== groupId) && {
      title: "Topic",
      class: "minor",
      cell: (job) => identityOf(job).topic,
    },
    {
      title: timeTitles[state] ?? (jobs.some((job) => "finishedAt" in job) ? "Finished" : "Added"),
      class: "labelled",
      cell: (job) => {
        const atMs = timeOf(job);
        return atMs === undefined ? "before a failover" : <When atMs={atMs} />;
      },
    },
    jobs.some(({ key }) => key !== null) && {
      title: "Key",
      class: "data labelled short-text",
      cell: ({ key }) => <BytesPreview bytes={key} length={40} absent="none" />,
    },
    ...(state === "waiting" && !hasHeldBack ? [] : (stateColumns[state] ?? [])),
    {
      title: "Value",
      class: "data wide",
      cell: ({ value }) => <BytesPreview bytes={value} absent="tombstone" />,
    },
    jobs.some((job) => priorityOf(job) !== undefined) && {
      title: "Priority",
      isNumber: true,
      cell: (job) => priorityOf(job) ?? 0,
    },
    state !== "delayed" && {
      title: "Attempts",
      isNumber: true,
      cell: (job) =>
        job.state !== "delayed" && (("letter" in job ? job.letter : job).attempts ?? "–"),
    },
    state !== "done" &&
      state !== "failed" && { title: "Actions", class: "job-buttons", cell: actionsOf },
  ];
  return columns.filter((column) => column !== false);
}
