// The newest events of the audit log.

import type { AuditEvent, ConsumerRecord } from "millrace";
import type { JSX } from "preact";
import { admin } from "../data/cluster.js";
import { isGone } from "../data/errors.js";
import { fullTime, time } from "../data/format.js";
import { usePolling } from "../data/polling.js";
import { link, route, setQuery } from "../data/router.js";
import { failureTexts, isComplete } from "../records/coverage.js";
import { LateInput } from "../records/toolbar.js";
import { useRecords } from "../records/use-records.js";
import { Button, Empty, Missing, Problem, State } from "../ui/bits.js";
import { type Column, Table } from "../ui/table.js";

const TOPIC = "__audit";
const newest = { from: "", to: "", partition: "", key: "", search: "" };

interface Row extends AuditEvent {
  readonly record: ConsumerRecord;
}

const columns: readonly Column<Row>[] = [
  {
    title: "Time",
    cell: ({ record: { timestamp } }) => (
      <time title={fullTime(timestamp)}>{time(timestamp).slice(0, -4)}</time>
    ),
  },
  { title: "User", cell: ({ principal }) => principal },
  {
    title: "Outcome",
    cell: ({ error }) => (
      <State tone={error === "NONE" ? "good" : "bad"}>
        {error === "NONE" ? "accepted" : error}
      </State>
    ),
  },
  { title: "From", class: "minor", cell: ({ address }) => address.replace(/:\d+$/, "") },
  {
    title: "What",
    class: "wide",
    cell: ({ changes, record, request }) => (
      <a title={changes.join("\n")} href={link(["topics", TOPIC, record.partition, record.offset])}>
        {request} {changes.join("; ")}
      </a>
    ),
  },
];

/** To those who may not see the topic it looks as if there were none. */
async function maySeeAudit(): Promise<boolean> {
  const checks = await Promise.all([
    admin.acls.check({
      principal: null,
      operation: "describe",
      resourceType: "cluster",
      name: "",
    }),
    admin.acls.check({ principal: null, operation: "read", resourceType: "topic", name: TOPIC }),
  ]);
  return checks.every(({ isAllowed }) => isAllowed);
}

export function AuditTable(): JSX.Element {
  const { data, error } = usePolling(maySeeAudit, 5_000);
  if (data === undefined) {
    return <Missing what="the audit" error={error} />;
  }
  const filter = route.value.query.get("q") ?? "";
  return data ? (
    <>
      <div class="head">
        <LateInput
          id="search"
          label="Filter the audit"
          placeholder="Words, or principal=ada"
          value={filter}
          onChange={(q) => setQuery({ q })}
        />
        <span class="fill">
          Changes and logins, also refused ones. Reads and sends are not recorded.
        </span>
      </div>
      <Events filter={filter} />
    </>
  ) : (
    <Empty title="You may not see the audit">
      <p>
        It takes the rights <code>describe cluster</code> and <code>read topic:{TOPIC}</code>.
      </p>
    </Empty>
  );
}

function Events({ filter }: { readonly filter: string }): JSX.Element {
  const { error, more, search } = useRecords(
    TOPIC,
    1,
    { ...newest, search: filter },
    { follows: true },
  );
  const rows = (search?.found ?? []).map((record) => ({
    ...(record.json() as AuditEvent),
    record,
  }));
  if (isGone(error) || (rows.length === 0 && search && isComplete(search))) {
    return filter !== "" ? (
      <Empty title="No event matches" />
    ) : (
      <Empty title="Nothing is written down yet">
        <p>
          The audit says who changed what, and who logged in. It begins when clients have to log in,
          or access rules are enforced.
        </p>
      </Empty>
    );
  }
  const failure = error ?? failureTexts(search?.failures ?? [])[0];
  return rows.length === 0 ? (
    <Missing what="the audit" error={failure} />
  ) : (
    <>
      <Problem error={failure} />
      <Table
        class="tall"
        label="Audit"
        columns={columns}
        rows={rows}
        keyOf={({ record }) => `${record.partition}:${record.offset}`}
      />
      {search?.status === "waiting" ? (
        <div class="below">
          <Button onClick={more}>Older ones</Button>
        </div>
      ) : null}
    </>
  );
}
