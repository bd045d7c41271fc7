// A list without figures, for a user who may not read the cluster's statistics.

import type { JSX } from "preact";
import { usePolling } from "../data/polling.js";
import { link, route } from "../data/router.js";
import { Empty, Pending } from "../ui/bits.js";
import { type Column, Table } from "../ui/table.js";

export function NameList<Row>(props: {
  /** The view that each name links to. */
  readonly of: "topics" | "groups";
  readonly load: () => Promise<readonly Row[]>;
  readonly nameOf: (row: Row) => string;
  readonly columns: readonly Column<Row>[];
}): JSX.Element {
  const { nameOf, of } = props;
  const { data, error } = usePolling(props.load, 3_000);
  if (data === undefined) {
    return <Pending error={error} />;
  }
  const filter = (route.value.query.get("q") ?? "").toLowerCase();
  const rows = data.filter((row) => nameOf(row).toLowerCase().includes(filter));
  const name: Column<Row> = {
    title: "Name",
    class: "name wide",
    cell: (row) => <a href={link([of, nameOf(row)])}>{nameOf(row)}</a>,
  };
  return (
    <>
      <p class="quiet">
        These are the {of} that you may see. Further figures take the right{" "}
        <code>describe cluster</code>.
      </p>
      {rows.length === 0 ? (
        <Empty title={`No ${of} found`} />
      ) : (
        <Table
          class="tall"
          label={`Your ${of}`}
          columns={[name, ...props.columns]}
          rows={rows}
          keyOf={nameOf}
        />
      )}
    </>
  );
}
