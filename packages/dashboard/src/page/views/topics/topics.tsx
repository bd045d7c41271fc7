// All topics: which are large, busy, or dead.

import type { ClusterTraffic, TopicTraffic } from "millrace";
import type { JSX } from "preact";
import { useMemo, useState } from "preact/hooks";
import { admin, blockedNodes } from "../../data/cluster.js";
import { isRefusal } from "../../data/errors.js";
import { ago, bytes, count, plural, short } from "../../data/format.js";
import { usePolling } from "../../data/polling.js";
import { go, link, route, setQuery } from "../../data/router.js";
import { topicState } from "../../data/shared.js";
import { clusterWatch } from "../../data/stats.js";
import { typedInteger } from "../../data/typed-number.js";
import { Button, Empty, notify, Pending, State } from "../../ui/bits.js";
import { Dialog, Field, Form } from "../../ui/dialog.js";
import { NameField, NumberField } from "../../ui/fields.js";
import { NameFilter } from "../../ui/navigation.js";
import { Select } from "../../ui/select.js";
import { type Column, type Sort, sorted, Table } from "../../ui/table.js";
import { NameList } from "../name-list.js";
import { SilentNodes } from "../silent-nodes.js";
import { boundOf } from "./record-count.js";
import { useCleanup } from "./topic-cleanup.js";

const columnsAt = (
  nowMs: number,
  nodes: ClusterTraffic["nodes"],
  cleanupOf: (topic: TopicTraffic) => string,
): readonly Column<TopicTraffic>[] => [
  {
    title: "Name",
    class: "name wide",
    sortBy: ({ name }) => name,
    cell: ({ name }) => <a href={link(["topics", name])}>{name}</a>,
  },
  {
    title: "Partitions",
    isNumber: true,
    class: "minor",
    sortBy: ({ partitionCount }) => partitionCount,
    cell: ({ partitionCount }) => count(partitionCount),
  },
  {
    title: "Records",
    isNumber: true,
    sortBy: ({ records }) => records,
    cell: (topic) => `${boundOf(topic, nodes)}${count(topic.records)}`,
  },
  {
    title: "Records/s",
    isNumber: true,
    class: "minor",
    sortBy: ({ recordsPerSecond = 0 }) => recordsPerSecond,
    cell: ({ recordsPerSecond }) =>
      recordsPerSecond === undefined ? "–" : short(recordsPerSecond),
  },
  {
    title: "Size",
    isNumber: true,
    sortBy: ({ sizeBytes }) => sizeBytes,
    cell: ({ sizeBytes }) => bytes(sizeBytes),
  },
  {
    title: "Last write",
    isNumber: true,
    class: "plain",
    sortBy: ({ lastAppendMs }) => lastAppendMs,
    cell: ({ lastAppendMs }) => ago(lastAppendMs, nowMs),
  },
  {
    title: "Cleanup",
    class: "extra",
    cell: cleanupOf,
  },
  {
    title: "State",
    sortBy: topicState,
    cell: (topic) => {
      const state = topicState(topic);
      if (state === "leaderless" && blockedNodes.value.length > 0) {
        return <State tone="plain">unknown</State>;
      }
      return state === "online" ? <State tone="good">ok</State> : <State tone="bad">{state}</State>;
    },
  },
];

const TopicNames = (options: { readonly includeInternal: boolean }): JSX.Element => (
  <NameList
    of="topics"
    load={() => admin.listTopics(options)}
    nameOf={({ name }) => name}
    columns={[
      { title: "Partitions", isNumber: true, cell: ({ partitions }) => count(partitions) },
      { title: "Replicas", isNumber: true, cell: ({ replicationFactor }) => replicationFactor },
    ]}
  />
);

export function TopicsView(): JSX.Element {
  const [size, setSize] = useState(0);
  const { data, error } = usePolling(
    async () => {
      const stats = await clusterWatch.read({ include: ["topics"] });
      setSize(stats.topics.length);
      return stats;
    },
    size > 1_000 ? 5_000 : 2_000,
  );
  const [isCreating, setCreating] = useState(false);
  const { query } = route.value;
  const filter = query.get("q") ?? "";
  const withInternal = query.get("internal") === "yes";
  const sort: Sort = {
    column: query.get("sort")?.replace(/^-/, "") ?? "Name",
    isDescending: query.get("sort")?.startsWith("-") ?? false,
  };
  const nodes = data?.nodes ?? [];
  const nowMs = nodes.find((node) => node !== undefined)?.nowMs ?? Date.now();
  const columns = columnsAt(nowMs, nodes, (topic): string => cleanupOf(topic));
  const topics = data?.topics ?? [];
  const rows = useMemo(() => {
    const text = filter.toLowerCase();
    const shown = topics.filter(
      ({ isInternal, name }) => (withInternal || !isInternal) && name.toLowerCase().includes(text),
    );
    return sorted(shown, columns, sort);
  }, [data, filter, withInternal, sort.column, sort.isDescending]);
  const cleanupOf = useCleanup(rows);
  return (
    <>
      <div class="head">
        <h1>Topics</h1>
        <NameFilter of="topics" />
        <label class="check">
          <input
            type="checkbox"
            checked={withInternal}
            onChange={(event) => setQuery({ internal: event.currentTarget.checked ? "yes" : "" })}
          />
          internal
        </label>
        <span class="fill">{data === undefined ? "" : plural(rows.length, "topic")}</span>
        <Button icon="plus" look="main" onClick={() => setCreating(true)}>
          Create…
        </Button>
      </div>
      <SilentNodes traffic={data} effect="records in partitions that it leads are not counted" />
      {data === undefined ? (
        isRefusal(error) ? (
          <TopicNames key={withInternal} includeInternal={withInternal} />
        ) : (
          <Pending error={error} />
        )
      ) : rows.length === 0 ? (
        <Empty title={filter === "" ? "No topics yet" : "No topic has this in its name"}>
          {filter === "" ? (
            <p>A topic is a named log. Programs send records to it, and read them in order.</p>
          ) : null}
        </Empty>
      ) : (
        <Table
          class="tall"
          label="Topics"
          columns={columns}
          rows={rows}
          keyOf={({ name }) => name}
          sort={sort}
          onSort={({ column, isDescending }) =>
            setQuery({ sort: `${isDescending ? "-" : ""}${column}` })
          }
          onOpen={({ name }) => go(link(["topics", name]))}
        />
      )}
      {isCreating ? <CreateTopic onClose={() => setCreating(false)} /> : null}
    </>
  );
}

const keeps = [
  ["as the cluster does by default", {}],
  ["7 days", { "retention.ms": 604_800_000 }],
  ["1 day", { "retention.ms": 86_400_000 }],
  ["for ever", { "retention.ms": -1 }],
  ["the last of each key", { "cleanup.policy": "compact" }],
] as const;

function CreateTopic({ onClose }: { readonly onClose: () => void }): JSX.Element {
  const [name, setName] = useState("");
  const [partitions, setPartitions] = useState("3");
  const [keep, setKeep] = useState(0);
  const create = async (): Promise<void> => {
    await admin.createTopic(name, {
      partitions: typedInteger(partitions),
      config: keeps[keep]?.[1] ?? {},
    });
    onClose();
    notify(`${name} is there.`);
    go(link(["topics", name]));
  };
  return (
    <Dialog title="Create a topic" onClose={onClose}>
      <Form action="Create" disabled={name === ""} onSubmit={create}>
        <NameField label="Name" value={name} onChange={setName} />
        <NumberField
          rule={{ least: 1 }}
          label="Partitions"
          hint="How many consumers of one group can share the work. More can be added later."
          class="short"
          required
          value={partitions}
          onChange={setPartitions}
        />
        <Field label="Keep records">
          <Select
            options={keeps.map(([label], index) => [index, label])}
            value={keep}
            onChange={setKeep}
          />
        </Field>
      </Form>
    </Dialog>
  );
}
