// The subjects of the schema registry.

import type { JSX } from "preact";
import { reason } from "../data/cluster.js";
import { count, plural } from "../data/format.js";
import { usePolling } from "../data/polling.js";
import { go, link, route } from "../data/router.js";
import { Empty, Pending, Snippet } from "../ui/bits.js";
import { NameFilter } from "../ui/navigation.js";
import { type Column, Table } from "../ui/table.js";
import { callOptions, registry } from "./registry.js";

/** A cell that loads its own text. The table renders only the rows in sight, which bounds the requests. */
function Detail({ load }: { readonly load: () => Promise<string> }): JSX.Element {
  const { data, error } = usePolling(load, 15_000);
  return error === undefined ? <span>{data}</span> : <em title={reason(error)}>unknown</em>;
}

async function latestOf(subject: string): Promise<string> {
  const { schemaType, version } = await registry().get(subject, "latest", callOptions);
  return `${schemaType}, version ${version}`;
}

const versionCountOf = async (subject: string): Promise<string> =>
  count((await registry().versions(subject, callOptions)).length);

const columns: readonly Column<string>[] = [
  {
    title: "Subject",
    class: "name wide",
    cell: (subject) => <a href={link(["schemas", subject])}>{subject}</a>,
  },
  { title: "Latest", cell: (subject) => <Detail load={() => latestOf(subject)} /> },
  {
    title: "Versions",
    isNumber: true,
    class: "minor",
    cell: (subject) => <Detail load={() => versionCountOf(subject)} />,
  },
  {
    title: "Compatibility",
    cell: (subject) => <Detail load={() => registry().compatibility(subject, callOptions)} />,
  },
];

export function SubjectsView(): JSX.Element {
  const { data, error } = usePolling(() => registry().subjects(callOptions), 5_000);
  const filter = route.value.query.get("q") ?? "";
  const subjects = data?.filter((subject) => subject.toLowerCase().includes(filter.toLowerCase()));
  return (
    <>
      <div class="head">
        <h1>Schemas</h1>
        <NameFilter of="subjects" />
        <span class="fill">{subjects === undefined ? "" : plural(subjects.length, "subject")}</span>
      </div>
      {subjects === undefined ? (
        <Pending error={error} />
      ) : subjects.length > 0 ? (
        <Table
          label="Subjects"
          columns={columns}
          rows={subjects}
          keyOf={(subject) => subject}
          onOpen={(subject) => go(link(["schemas", subject]))}
        />
      ) : filter === "" ? (
        <Empty title="No schemas yet">
          <p>A subject holds the versions of a schema. This command registers one:</p>
          <Snippet label="the command" code="millrace schemas register orders-value order.avsc" />
        </Empty>
      ) : (
        <Empty title="No subject has this in its name" />
      )}
    </>
  );
}
