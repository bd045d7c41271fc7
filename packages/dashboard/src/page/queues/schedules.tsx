// The recurring schedules, of all topics or of one.

import type { ScheduleListing } from "millrace";
import type { JSX } from "preact";
import { admin } from "../data/cluster.js";
import { exactDuration, fullTime } from "../data/format.js";
import { usePolling } from "../data/polling.js";
import { link, useEntryState } from "../data/router.js";
import { Problem } from "../ui/bits.js";
import { Pages } from "../ui/navigation.js";
import { type Column, Table } from "../ui/table.js";
import { When } from "./job-texts.js";

function nextTimeOf({ nextAt, timeZone }: ScheduleListing): string {
  try {
    // Swedish dates have the page's form.
    return timeZone
      ? `${new Date(nextAt).toLocaleString("sv", { timeZone })} ${timeZone}`
      : fullTime(nextAt).replace(/\.\d+/, "");
  } catch {
    // This browser does not know the zone.
    return fullTime(nextAt);
  }
}

const columns: readonly Column<ScheduleListing>[] = [
  { title: "Id", class: "wide", cell: ({ id }) => id },
  {
    title: "Topic",
    class: "name minor",
    cell: ({ topic }) => <a href={link(["topics", topic])}>{topic}</a>,
  },
  {
    title: "Runs",
    cell: ({ cron, everyMs }) => (everyMs === undefined ? cron : `every ${exactDuration(everyMs)}`),
  },
  { title: "Next run", cell: nextTimeOf },
  { title: "Due", class: "minor", cell: ({ nextAt }) => <When atMs={nextAt} /> },
];

export function Schedules({ topic }: { readonly topic?: string }): JSX.Element {
  // The last id of each page before this one.
  const [ends, setEnds] = useEntryState<readonly string[]>("schedules", []);
  const after = ends.at(-1);
  const { data, error } = usePolling(() => admin.schedules.page({ topic, after }), 5_000, after);
  const { next, schedules = [] } = data ?? {};
  return (
    <>
      {(schedules.length > 0 || after !== undefined) && (
        <>
          <h2>Schedules</h2>
          <Table label="Schedules" columns={columns} rows={schedules} keyOf={({ id }) => id} />
        </>
      )}
      {data === undefined && <Problem error={error} />}
      <Pages
        of="schedules"
        page={ends.length}
        hasNext={next !== undefined}
        onPage={(page) => setEnds([...ends, next ?? ""].slice(0, page))}
      />
    </>
  );
}
