// All queues with their jobs by state, the schedules, and the delayed records.

import type { JSX } from "preact";
import { count, duration, plural } from "../data/format.js";
import { usePolling } from "../data/polling.js";
import { PAGE_QUEUES, type QueueRow, readQueues } from "../data/queues.js";
import { link, useEntryState } from "../data/router.js";
import { Empty, Pending, Problem, Snippet, State } from "../ui/bits.js";
import { Pages } from "../ui/navigation.js";
import { type Column, Table } from "../ui/table.js";
import { JobView } from "./job.js";
import { JobSearch } from "./job-filter.js";
import { JobList, Unlisted } from "./job-list.js";
import { delayedJobs } from "./job-sources.js";
import { failedCountOf, jobCountOf, QueueView } from "./queue.js";
import { Schedules } from "./schedules.js";
import "./jobs.css";

const code = `const queue = client.queue(defineQueue("emails"));
await queue.add({ to: "ada@example.com" });
await queue.work(send, { concurrency: 20 });`;

const figure = (
  title: string,
  state: "waiting" | "running" | "retrying" | "suspended" | "delayed",
): Column<QueueRow> => ({
  title,
  isNumber: true,
  class: state === "delayed" || state === "suspended" ? "minor" : "",
  cell: (row) =>
    row[state] === undefined ? <em title={row.failure}>unknown</em> : jobCountOf(row, state),
});

const queueColumns: readonly Column<QueueRow>[] = [
  {
    title: "Name",
    class: "name wide",
    cell: ({ groupId, paused, pausedKeys, suspended, unreported }) => (
      <>
        <a href={link(["queues", groupId])}>{groupId}</a>{" "}
        {paused && <State tone="warn">paused</State>}
        {!paused && pausedKeys && (
          <State tone="warn">{plural(pausedKeys.length, "paused key")}</State>
        )}
        {suspended ? (
          <span class="suspended-count">{`${unreported ? "≥" : ""}${count(suspended)} suspended`}</span>
        ) : null}
      </>
    ),
  },
  { title: "Topics", class: "minor", cell: ({ topics }) => topics?.join(", ") || "–" },
  { title: "Workers", isNumber: true, class: "minor", cell: ({ workers }) => count(workers) },
  figure("Waiting", "waiting"),
  figure("Running", "running"),
  figure("Retrying", "retrying"),
  figure("Suspended", "suspended"),
  figure("Delayed", "delayed"),
  { title: "Failed", isNumber: true, cell: failedCountOf },
  {
    title: "Oldest",
    isNumber: true,
    class: "minor",
    cell: ({ oldestTimestamp = null }) =>
      oldestTimestamp === null ? "–" : duration(Math.max(0, Date.now() - oldestTimestamp)),
  },
];

export function QueuesView({
  groupId,
  rest,
}: {
  readonly groupId: string | undefined;
  readonly rest: readonly string[];
}): JSX.Element {
  if (groupId === undefined) {
    return <AllQueues />;
  }
  return rest.length === 0 ? (
    <QueueView key={groupId} groupId={groupId} />
  ) : (
    <JobView groupId={groupId} rest={rest} />
  );
}

function AllQueues(): JSX.Element {
  const [page, setPage] = useEntryState("queues", 0);
  const { data, error } = usePolling(() => readQueues(page), 2_000, page);
  if (data === undefined) {
    return <Pending error={error} />;
  }
  const { queueCount, queues, scheduled } = data;
  const hasNext = (page + 1) * PAGE_QUEUES < queueCount;
  const total = [...scheduled.counts.values()].reduce((sum, each) => sum + each, 0);
  const full = queues.filter(({ isFull }) => isFull).map(({ groupId }) => groupId);
  return (
    <>
      <div class="head">
        <h1>Queues</h1>
        <span class="fill">{plural(queueCount, "queue")}</span>
      </div>
      {full.length === 0 ? null : (
        <Problem
          error={`${full.join(", ")}: no new records are handed out, because too many are running or wait for a retry.`}
        />
      )}
      {queueCount === 0 ? (
        <Empty title="No queues yet">
          <p>Any number of workers share a queue, and each record is a job. This starts one:</p>
          <Snippet label="the code" code={code} />
        </Empty>
      ) : (
        <Table
          label="Queues"
          columns={queueColumns.filter(
            ({ title }) =>
              title !== "Suspended" || queues.some((it) => it.suspended || it.unreported),
          )}
          rows={queues}
          keyOf={({ groupId }) => groupId}
        />
      )}
      <Pages of="queues" page={page} hasNext={hasNext} onPage={setPage} />
      <Schedules />
      <h2>Delayed records</h2>
      <p class="quiet">{plural(total, "record")} waiting, for the topics that you may read.</p>
      {total > 0 && (
        <>
          <JobSearch />
          <Unlisted count={scheduled.unlisted} />
          <JobList label="delayed records" source={delayedJobs()} />
        </>
      )}
    </>
  );
}
