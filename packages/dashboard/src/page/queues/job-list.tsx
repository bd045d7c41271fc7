// One page of jobs, with the buttons to the pages beside it.

import type { QueueJob } from "millrace";
import type { JSX } from "preact";
import { useEffect, useState } from "preact/hooks";
import { count, plural } from "../data/format.js";
import { usePolling } from "../data/polling.js";
import { route, setQuery } from "../data/router.js";
import { Button, Pending, Problem } from "../ui/bits.js";
import { Table } from "../ui/table.js";
import { DelayedButtons, type DelayedChange, DelayedDialog } from "./delayed-actions.js";
import { JobButtons, RemoveDialog } from "./job-actions.js";
import { columnsOf, identityOf } from "./job-columns.js";
import {
  hasText,
  isPartial,
  type Job,
  type JobPage,
  type JobSource,
  LISTED_BYTES,
  PAGE_JOBS,
  readPage,
  SEARCHED_JOBS_MAX,
} from "./job-pages.js";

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
        placeholder="Id, key, error or value"
        defaultValue={searchText()}
      />
      <Button type="submit">Search</Button>
    </form>
  );
}

export interface JobListProps<J> {
  /** The jobs in the plural, such as "waiting jobs". */
  readonly label: string;
  /** The queue whose job pages the rows link to. */
  readonly groupId?: string;
  readonly source: JobSource<J>;
  readonly includes?: ((job: J) => boolean) | undefined;
  /** The page is read again when this value changes. */
  readonly revision?: unknown;
}

/** Each search begins at its first page. */
export const JobList = <J extends Job>(props: JobListProps<J>): JSX.Element => (
  <Pages key={`${props.label} ${searchText()}`} {...props} />
);

/** `partial` counts the jobs that may match in a part that the search has not seen. */
async function searchPage<J extends Job>(
  { includes, source }: Pick<JobListProps<J>, "includes" | "source">,
  after: J | undefined,
  text: string,
): Promise<JobPage<J> & { readonly partial: number }> {
  let partial = 0;
  const page = await readPage(source, after, (job) => {
    const isIncluded = includes?.(job) !== false;
    const isMatch = isIncluded && hasText(job, text);
    partial += Number(isIncluded && !isMatch && isPartial(job));
    return isMatch;
  });
  return { ...page, partial };
}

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
  const [removed, setRemoved] = useState<QueueJob>();
  // A search reads many jobs, so it does not repeat by itself.
  const { data, error, reload } = usePolling(
    () => searchPage({ source, includes }, starts.at(-1), text),
    text === "" ? 2_000 : 0,
    starts,
  );
  useEffect(() => (revision === undefined ? undefined : reload()), [revision]);
  if (data === undefined) {
    return <Pending error={error} />;
  }
  const { jobs, next, partial } = data;
  const closeDialog = (): void => {
    setChange(undefined);
    setRemoved(undefined);
    reload();
  };
  const actionsOf = (job: Job): JSX.Element | undefined => {
    if (job.state === "delayed") {
      return <DelayedButtons record={job} look="link" onChoose={setChange} />;
    }
    return "letter" in job || groupId === undefined ? undefined : (
      <JobButtons groupId={groupId} job={job} look="link" onRemove={setRemoved} onChange={reload} />
    );
  };
  return (
    <>
      <Problem error={error} />
      {jobs[0] === undefined ? (
        <p class="quiet">
          No {label}
          {text === "" ? "" : " match"}
          {(partial > 0 || next !== undefined) && " in what was searched"}.
        </p>
      ) : (
        <Table
          class="jobs"
          label={label}
          columns={columnsOf(jobs, groupId, actionsOf)}
          rows={jobs}
          keyOf={(job) => identityOf(job).href}
        />
      )}
      {partial > 0 && (
        <p role="status">
          {plural(partial, "longer job")} may match: the search has read only the first{" "}
          {LISTED_BYTES} bytes of each key and value.
        </p>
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
      {removed && groupId !== undefined && (
        <RemoveDialog groupId={groupId} job={removed} onClose={closeDialog} />
      )}
    </>
  );
}
