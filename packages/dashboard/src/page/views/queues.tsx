// Queues with their waiting, running, delayed and dead records, and the delayed records that are
// next.

import type { ScheduledRecord } from "millrace";
import type { JSX } from "preact";
import { admin, reason } from "../data/cluster.js";
import { count, duration, fullTime, plural } from "../data/format.js";
import { usePolling } from "../data/polling.js";
import { type DeadCounts, type QueueRow, readDeadCounts, readQueues } from "../data/queues.js";
import { link } from "../data/router.js";
import { BytesPreview } from "../records/bytes-preview.js";
import { Button, Empty, notify, Problem, Snippet, Waiting } from "../ui/bits.js";
import { type Column, Table } from "../ui/table.js";

const code = `await client
  .consumer({ group: "mailers", topics: "emails", mode: "queue" })
  .run(send, { concurrency: 20, retry: { attempts: 8 }, deadLetter: "emails-dead" });`;

const figure = (title: string, state: "waiting" | "running" | "delayed"): Column<QueueRow> => ({
  title,
  isNumber: true,
  cell: (row) => (row.failure === null ? count(row[state]) : <em title={row.failure}>unknown</em>),
});

function deadCell(groupId: string, dead: DeadCounts | undefined): JSX.Element | string {
  const found = dead?.byGroup.get(groupId);
  const text = `${count(found?.open ?? 0)}${dead?.isComplete === false ? "+" : ""}`;
  if (found !== undefined) {
    return <a href={link(["dead-letters", found.topic])}>{text}</a>;
  }
  return dead === undefined ? "–" : text;
}

const queueColumns = (dead: DeadCounts | undefined): readonly Column<QueueRow>[] => [
  {
    title: "Name",
    class: "name wide",
    cell: ({ groupId }) => <a href={link(["groups", groupId])}>{groupId}</a>,
  },
  { title: "Topics", class: "minor", cell: ({ topics }) => topics.join(", ") || "–" },
  { title: "Workers", isNumber: true, class: "minor", cell: ({ workers }) => count(workers) },
  figure("Waiting", "waiting"),
  figure("Running", "running"),
  figure("Delayed", "delayed"),
  { title: "Dead", isNumber: true, cell: ({ groupId }) => deadCell(groupId, dead) },
  {
    title: "Oldest",
    isNumber: true,
    cell: ({ oldestTimestamp }) =>
      oldestTimestamp === null ? "–" : duration(Math.max(0, Date.now() - oldestTimestamp)),
  },
];

const scheduledColumns = (cancel: (id: string) => void): readonly Column<ScheduledRecord>[] => [
  { title: "Due", cell: ({ deliverAt }) => fullTime(deliverAt) },
  {
    title: "Topic",
    class: "name",
    cell: ({ topic }) => <a href={link(["topics", topic])}>{topic}</a>,
  },
  {
    title: "Key",
    class: "data minor",
    cell: ({ key }) => <BytesPreview bytes={key} absent="none" />,
  },
  {
    title: "Value",
    class: "data wide",
    cell: ({ value }) => <BytesPreview bytes={value} absent="tombstone" />,
  },
  {
    title: "Action",
    cell: ({ id }) => (
      <Button aria-label={`Cancel ${id}`} onClick={() => cancel(id)}>
        Cancel
      </Button>
    ),
  },
];

export function QueuesView(): JSX.Element {
  const { data, error, reload } = usePolling(readQueues, 2_000);
  const dead = usePolling(readDeadCounts, 10_000);
  if (data === undefined) {
    return error === undefined ? <Waiting /> : <Problem error={error} />;
  }
  const { queues, scheduled } = data;
  const total = [...scheduled.counts.values()].reduce((sum, each) => sum + each, 0);
  const full = queues.filter(({ isFull }) => isFull).map(({ groupId }) => groupId);
  const cancel = (id: string): void => {
    admin.scheduled
      .cancel(id)
      .then(
        (isCancelled) =>
          notify(isCancelled ? `${id} is cancelled.` : `${id} is delivered already.`),
        (problem: unknown) => notify(`Could not cancel ${id}: ${reason(problem)}`),
      )
      .finally(reload);
  };
  return (
    <>
      <div class="head">
        <h1>Queues</h1>
        <span class="fill">{plural(queues.length, "queue")}</span>
      </div>
      <Problem error={error ?? dead.error} />
      {full.length === 0 ? null : (
        <Problem
          error={`${full.join(", ")}: no new records are handed out, because too many are running or wait for a retry.`}
        />
      )}
      {queues.length === 0 ? (
        <Empty title="No queues yet">
          <p>Any number of workers share a queue, and each record is a job. This starts one:</p>
          <Snippet label="the code" code={code} />
        </Empty>
      ) : (
        <Table
          label="Queues"
          columns={queueColumns(dead.data)}
          rows={queues}
          keyOf={({ groupId }) => groupId}
        />
      )}
      <h2>Delayed records</h2>
      <p class="quiet">
        {total > scheduled.records.length
          ? `The next ${count(scheduled.records.length)} of ${count(total)}.`
          : `${plural(total, "record")} waiting.`}
      </p>
      {total === 0 ? null : (
        <Table
          label="Delayed records"
          columns={scheduledColumns(cancel)}
          rows={scheduled.records}
          keyOf={({ id }) => id}
        />
      )}
    </>
  );
}
