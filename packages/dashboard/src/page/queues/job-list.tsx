// One page of jobs, with the buttons to the pages beside it.

import type { JSX } from "preact";
import { useEffect, useState } from "preact/hooks";
import { count, duration, fullTime } from "../data/format.js";
import { usePolling } from "../data/polling.js";
import { link, route, setQuery } from "../data/router.js";
import { BytesPreview } from "../records/bytes-preview.js";
import { Button, Pending, Problem } from "../ui/bits.js";
import { type Column, Table } from "../ui/table.js";
import { DelayedButtons, type DelayedChange, DelayedDialog } from "./delayed-actions.js";
import {
  hasText,
  type Job,
  type JobSource,
  PAGE_JOBS,
  readPage,
  SEARCHED_JOBS_MAX,
} from "./job-pages.js";
import { shownId } from "./shown-id.js";

export const searchText = (): string => route.value.query.get("q") ?? "";

export function JobSearch(): JSX.Element {
  const submit = (event: SubmitEvent & { readonly currentTarget: HTMLFormElement }): void => {
    event.preventDefault();
    setQuery({ q: event.currentTarget.querySelector("input")?.value.trim() });
  };
  return (
    <form class="job-search" onSubmit={submit}>
      <input
        id="search"
        type="search"
        aria-label="Search jobs"
        placeholder="Id, key, or the start of a value"
        defaultValue={searchText()}
      />
      <Button type="submit">Search</Button>
    </form>
  );
}

function identityOf(job: Job, groupId = ""): { name: string; topic: string; href: string } {
  if (job.state === "delayed") {
    const { deliverAt, id, recordId, topic } = job;
    const query = recordId === undefined ? { delayed: id, due: deliverAt } : { id: recordId };
    return { name: recordId ?? id, topic, href: link(["queues", groupId, topic], query) };
  }
  const { offset, partition, topic } =
    job.state === "dead" ? (job.letter.origin ?? job.letter.record) : job;
  return {
    name: job.recordId ?? `${partition}:${offset}`,
    topic,
    href: link(["queues", groupId, topic, partition, offset]),
  };
}

function timeOf(job: Job): [title: string, atMs: number] {
  if (job.state === "dead") {
    return ["Failed", job.letter.failedAtMs];
  }
  if (job.state === "delayed") {
    return ["Due", job.deliverAt];
  }
  return job.retryAt === undefined ? ["Sent", job.timestamp] : ["Due", job.retryAt];
}

export function When({ atMs }: { readonly atMs: number }): JSX.Element {
  const span = duration(Math.abs(atMs - Date.now()));
  return <time title={fullTime(atMs)}>{atMs > Date.now() ? `in ${span}` : `${span} ago`}</time>;
}

function columnsOf(
  first: Job,
  groupId: string | undefined,
  onChoose: (change: DelayedChange) => void,
): Column<Job>[] {
  const isDelayed = first.state === "delayed";
  return [
    {
      title: "Job",
      class: "name",
      cell: (job) => {
        const { href, name } = identityOf(job, groupId);
        return groupId === undefined ? shownId(name) : <a href={href}>{shownId(name)}</a>;
      },
    },
    { title: "Topic", class: "minor", cell: (job) => identityOf(job).topic },
    { title: timeOf(first)[0], cell: (job) => <When atMs={timeOf(job)[1]} /> },
    {
      title: "Key",
      class: "data minor",
      cell: ({ key }) => <BytesPreview bytes={key} length={40} absent="none" />,
    },
    {
      title: first.state === "dead" ? "Cause" : "Value",
      class: "data wide",
      cell: (job) =>
        job.state === "dead" ? (
          job.letter.cause
        ) : (
          <BytesPreview bytes={job.value} absent="tombstone" />
        ),
    },
    {
      title: isDelayed ? "Actions" : "Attempts",
      isNumber: !isDelayed,
      cell: (job) => {
        if (job.state === "delayed") {
          return <DelayedButtons record={job} look="link" onChoose={onChoose} />;
        }
        return (job.state === "dead" ? job.letter : job).attempts ?? "–";
      },
    },
  ];
}

export interface JobListProps<J> {
  /** The jobs in the plural, such as "waiting jobs". */
  readonly label: string;
  /** The queue whose job pages the rows link to. */
  readonly groupId?: string;
  readonly source: JobSource<J>;
  readonly includes?: (job: J) => boolean;
  /** The page is read again when this value changes. */
  readonly revision?: unknown;
}

/** Each search begins at its first page. */
export const JobList = <J extends Job>(props: JobListProps<J>): JSX.Element => (
  <Pages key={`${props.label} ${searchText()}`} {...props} />
);

function Pages<J extends Job>({
  groupId,
  includes,
  label,
  revision,
  source,
}: JobListProps<J>): JSX.Element {
  const text = searchText();
  const [starts, setStarts] = useState<readonly (J | undefined)[]>([]);
  const [change, setChange] = useState<DelayedChange>();
  const matches = (job: J): boolean => includes?.(job) !== false && hasText(job, text);
  // A search reads many jobs, so it does not repeat by itself.
  const { data, error, reload } = usePolling(
    () => readPage(source, starts.at(-1), matches),
    text === "" ? 2_000 : 0,
    starts,
  );
  useEffect(() => (revision === undefined ? undefined : reload()), [revision]);
  if (data === undefined) {
    return <Pending error={error} />;
  }
  const { jobs, next } = data;
  const closeDialog = (): void => {
    setChange(undefined);
    reload();
  };
  return (
    <>
      <Problem error={error} />
      {jobs[0] === undefined ? (
        <p class="quiet">
          No {label}
          {text === "" ? "" : " match"}.
        </p>
      ) : (
        <Table
          class="jobs"
          label={label}
          columns={columnsOf(jobs[0], groupId, setChange)}
          rows={jobs}
          keyOf={(job) => identityOf(job).href}
        />
      )}
      {(starts.length > 0 || next !== undefined) && (
        <nav class="actions" aria-label="Pages">
          <Button disabled={starts.length === 0} onClick={() => setStarts(starts.slice(0, -1))}>
            Previous
          </Button>
          <Button disabled={next === undefined} onClick={() => setStarts([...starts, next])}>
            Next
          </Button>
          <span class="quiet">
            Page {starts.length + 1}
            {next !== undefined &&
              jobs.length < PAGE_JOBS &&
              ` has searched ${count(SEARCHED_JOBS_MAX)}; the next page goes on.`}
          </span>
        </nav>
      )}
      {change && <DelayedDialog {...change} onClose={closeDialog} />}
    </>
  );
}
