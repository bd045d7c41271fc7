// The children of one step, by their ids.

import type { JobStatus, JobStep } from "millrace";
import type { JSX } from "preact";
import { admin } from "../data/cluster.js";
import { plural } from "../data/format.js";
import { usePolling } from "../data/polling.js";
import { mapBounded, shownStateOf } from "../data/queues.js";
import { link, useEntryState } from "../data/router.js";
import { Pending } from "../ui/bits.js";
import { Pages } from "../ui/navigation.js";
import { type Column, Table } from "../ui/table.js";
import { PAGE_JOBS } from "./job-pages.js";

interface Child {
  readonly index: number;
  readonly href: string;
  readonly job: JobStatus;
}

const columns: readonly Column<Child>[] = [
  {
    title: "Child",
    class: "name wide",
    cell: ({ href, index }) => <a href={href}>Child {index}</a>,
  },
  { title: "State", cell: ({ job }) => shownStateOf(job) },
  { title: "Attempts", isNumber: true, cell: ({ job }) => job.attempts ?? "–" },
  { title: "Error", class: "job-error", cell: ({ job }) => ("error" in job && job.error) || "" },
];

export function JobChildren(props: {
  readonly name: string;
  readonly of: NonNullable<JobStep["children"]>;
}): JSX.Element {
  const { count, failed, idPrefix, queue: topic } = props.of;
  const [page, setPage] = useEntryState("children", 0);
  const indexes = [...Array(count).keys()].slice(page * PAGE_JOBS, (page + 1) * PAGE_JOBS);
  const read = async (index: number): Promise<Child> => ({
    index,
    href: link(["queues", topic, topic], { id: idPrefix + index }),
    job: await admin.queues.job(topic, { topic, jobId: idPrefix + index }),
  });
  const { data, error } = usePolling(() => mapBounded(indexes, read), 5_000, page);
  return (
    <>
      <h2>Children of {props.name}</h2>
      {failed > 0 && (
        <p>
          <a href={link(["queues", topic], { state: "failed", q: idPrefix })}>
            {plural(failed, "failed job")} in {topic}
          </a>
        </p>
      )}
      {data ? (
        <Table
          class="jobs"
          label="Children"
          columns={columns}
          rows={data}
          keyOf={({ href }) => href}
        />
      ) : (
        <Pending error={error} />
      )}
      <Pages of="children" page={page} hasNext={(page + 1) * PAGE_JOBS < count} onPage={setPage} />
    </>
  );
}
