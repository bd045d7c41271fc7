// One page of jobs, with the buttons to the pages beside it.

import type { QueueJob } from "millrace";
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { plural } from "../data/format.js";
import { usePolling } from "../data/polling.js";
import { useEntryState } from "../data/router.js";
import { Pending } from "../ui/bits.js";
import { Pages } from "../ui/navigation.js";
import { Table } from "../ui/table.js";
import { DelayedButtons, type DelayedChange, DelayedDialog } from "./delayed-actions.js";
import { JobButtons, RemoveDialog } from "./job-actions.js";
import { columnsOf, linkToJob } from "./job-columns.js";
import { filterName, jobFilter } from "./job-filter.js";
import {
  isFiltering,
  type Job,
  type JobSource,
  type Matches,
  PAGE_JOBS,
  readMatches,
} from "./job-pages.js";
import { shownId } from "./shown-id.js";

export interface JobListProps<J> {
  /** The jobs in the plural, such as "waiting jobs". */
  readonly label: string;
  /** The queue whose job pages the rows link to. */
  readonly groupId?: string;
  readonly source: JobSource<J>;
}

/** Each search begins at its first page. */
export const JobList = <J extends Job>(props: JobListProps<J>): JSX.Element => (
  <JobPages key={`${props.label} ${filterName()}`} {...props} />
);

const UNSURE_SHOWN = 10;

export const Unsure = ({ jobs }: { readonly jobs: readonly Job[] }): JSX.Element | null =>
  jobs.length === 0 ? null : (
    <p class="job-text" role="status">
      {plural(jobs.length, "job")} could not be read whole, and may match too:{" "}
      {jobs
        .slice(0, UNSURE_SHOWN)
        .map(({ jobId }) => shownId(jobId))
        .join(", ")}
      {jobs.length > UNSURE_SHOWN ? ", …" : "."}
    </p>
  );

function JobPages<J extends Job>({ groupId, label, source }: JobListProps<J>): JSX.Element {
  const filter = jobFilter();
  // The last job of each page before this one.
  const [ends, setEnds] = useEntryState<readonly J[]>(`${label} ${filterName()}`, []);
  const [change, setChange] = useState<DelayedChange>();
  const [removed, setRemoved] = useState<QueueJob>();
  const [partial, setPartial] = useState<{ readonly page: number; readonly found: Matches<J> }>();
  const onProgress = (found: Matches<J>): void => setPartial({ page: ends.length, found });
  // One job more than a page shows that another page follows.
  const search = { ...filter, after: ends.at(-1), most: PAGE_JOBS + 1, onProgress };
  const { data, error } = usePolling(
    (signal) => readMatches(source, { ...search, signal }),
    isFiltering(filter) ? 15_000 : 2_000,
    ends.length,
  );
  // The partial result stays until the whole one replaces it, so that the table keeps its focus.
  const progress = !error && partial?.page === ends.length ? partial.found : undefined;
  const found = data ?? progress;
  const jobs = found?.jobs.slice(0, PAGE_JOBS) ?? [];
  const actionsOf = (job: Job): JSX.Element | false =>
    job.state === "delayed" ? (
      <DelayedButtons record={job} look="link" onChoose={setChange} />
    ) : (
      groupId !== undefined && (
        <JobButtons groupId={groupId} job={job} look="link" onRemove={setRemoved} />
      )
    );
  return (
    <>
      {found === undefined && <Pending error={error} />}
      {!data && progress && <p role="status">Searched {plural(progress.searched, "job")}…</p>}
      {jobs.length > 0 && (
        <Table
          class="jobs"
          label={label}
          columns={columnsOf(jobs, groupId, actionsOf)}
          rows={jobs}
          keyOf={linkToJob}
        />
      )}
      {data?.jobs.length === 0 && (
        <p class="quiet">
          No {ends.length > 0 && "further "}
          {label}
          {isFiltering(filter) && " match"}.
        </p>
      )}
      <Unsure jobs={data?.unsure ?? []} />
      <Pages
        of={label}
        page={ends.length}
        hasNext={(data?.jobs.length ?? 0) > PAGE_JOBS}
        onPage={(page) => setEnds([...ends, ...jobs.slice(-1)].slice(0, page))}
      />
      {change && <DelayedDialog {...change} onClose={() => setChange(undefined)} />}
      {removed && groupId !== undefined && (
        <RemoveDialog groupId={groupId} job={removed} onClose={() => setRemoved(undefined)} />
      )}
    </>
  );
}

export const Unlisted = ({
  count = 0,
}: {
  readonly count: number | undefined;
}): JSX.Element | null =>
  count === 0 ? null : (
    <p role="status">
      An open transaction hides {plural(count, "delayed record")}. The lists lack them until it
      ends.
    </p>
  );
