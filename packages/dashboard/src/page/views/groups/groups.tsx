// All consumer groups: who is behind.

import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { admin } from "../../data/cluster.js";
import { isRefusal } from "../../data/errors.js";
import { count, duration, plural } from "../../data/format.js";
import { go, link, route } from "../../data/router.js";
import { DEAD_LETTER_MARKS_PREFIX, type GroupHealth, lagText } from "../../data/shared.js";
import { useWork } from "../../data/use-work.js";
import { Empty, Pending, Snippet } from "../../ui/bits.js";
import { NameFilter } from "../../ui/navigation.js";
import { type Column, type Sort, sorted, Table } from "../../ui/table.js";
import { NameList } from "../name-list.js";
import { isWhole, SilentNodes } from "../silent-nodes.js";
import { consumerCode } from "../snippets.js";
import { GroupState } from "./group-state.js";
import { LagChart } from "./lag-chart.js";

const columns: readonly Column<GroupHealth>[] = [
  {
    title: "Name",
    class: "name wide",
    sortBy: ({ groupId }) => groupId,
    cell: ({ groupId }) => <a href={link(["groups", groupId])}>{groupId}</a>,
  },
  {
    title: "State",
    sortBy: ({ stall, state }) => stall ?? state,
    cell: (group) => <GroupState {...group} />,
  },
  {
    title: "Members",
    isNumber: true,
    sortBy: ({ memberCount }) => memberCount,
    cell: ({ memberCount }) => count(memberCount),
  },
  {
    title: "Topics",
    class: "wide minor",
    cell: ({ topics }) =>
      topics.length > 3 ? plural(topics.length, "topic") : topics.join(", ") || "–",
  },
  {
    title: "Lag",
    isNumber: true,
    sortBy: ({ lag }) => lag ?? -1,
    cell: (group) =>
      group.lag === null ? <em title={group.failure ?? ""}>unknown</em> : lagText(group, count),
  },
  {
    title: "Behind",
    isNumber: true,
    class: "minor",
    sortBy: ({ lagMs }) => lagMs ?? -1,
    cell: ({ lagMs }) => (lagMs === null ? "–" : duration(lagMs)),
  },
];

export function GroupsTable({ groups }: { readonly groups: readonly GroupHealth[] }): JSX.Element {
  const [sort, setSort] = useState<Sort>({ column: "Lag", isDescending: true });
  return (
    <Table
      label="Consumer groups"
      columns={columns}
      rows={sorted(groups, columns, sort)}
      keyOf={({ groupId }) => groupId}
      sort={sort}
      onSort={setSort}
      onOpen={({ groupId }) => go(link(["groups", groupId]))}
    />
  );
}

/** Leaves out the groups that mark dead letters, as the list with figures does. */
const listOwnGroups = async (): ReturnType<typeof admin.listGroups> =>
  (await admin.listGroups()).filter(({ groupId }) => !groupId.startsWith(DEAD_LETTER_MARKS_PREFIX));

const GroupNames = (): JSX.Element => (
  <NameList
    of="groups"
    load={listOwnGroups}
    nameOf={({ groupId }) => groupId}
    columns={[
      { title: "State", cell: ({ state }) => <GroupState state={state} stall={null} /> },
      { title: "Members", isNumber: true, cell: ({ memberCount }) => count(memberCount) },
    ]}
  />
);

export function GroupsView(): JSX.Element {
  const { data, error } = useWork();
  const filter = route.value.query.get("q") ?? "";
  const groups = data?.groups.filter((group) =>
    group.groupId.toLowerCase().includes(filter.toLowerCase()),
  );
  return (
    <>
      <div class="head">
        <h1>Groups</h1>
        <NameFilter of="groups" />
        <span class="fill">{groups === undefined ? "" : plural(groups.length, "group")}</span>
      </div>
      <SilentNodes traffic={data?.traffic} effect="groups that it coordinates are not listed" />
      {data === undefined || groups === undefined ? (
        isRefusal(error) ? (
          <GroupNames />
        ) : (
          <Pending error={error} />
        )
      ) : groups.length > 0 ? (
        <>
          <LagChart groups={groups} />
          <GroupsTable groups={groups} />
        </>
      ) : !isWhole(data.traffic) ? null : (
        <Empty title={filter === "" ? "No groups yet" : "No group has this in its name"}>
          {filter === "" ? (
            <>
              <p>
                A group remembers how far it is in a topic, and shares the partitions among its
                members. This makes one:
              </p>
              <Snippet label="the code" code={consumerCode("orders")} />
            </>
          ) : null}
        </Empty>
      )}
    </>
  );
}
