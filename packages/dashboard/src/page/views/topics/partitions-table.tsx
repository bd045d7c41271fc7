// The table of a topic's partitions.

import type { PartitionDescription, TopicDescription } from "millrace";
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { admin, cluster } from "../../data/cluster.js";
import { bytes, count, plural } from "../../data/format.js";
import { usePolling } from "../../data/polling.js";
import { partitionWarning } from "../../data/removal.js";
import { link } from "../../data/router.js";
import { typedInteger } from "../../data/typed-number.js";
import { Button, notify, State } from "../../ui/bits.js";
import { Dialog, Form } from "../../ui/dialog.js";
import { NumberField } from "../../ui/fields.js";
import { type Column, Table } from "../../ui/table.js";

/** The leader alone knows these. */
const known = (value: number): string => (value < 0 ? "–" : count(value));

const stateOf = (partition: PartitionDescription): JSX.Element => {
  const { highWatermark, isr, leaderId, replicas, state } = partition;
  if (leaderId < 0) {
    return <State tone="bad">no leader</State>;
  }
  if (state !== "online") {
    return <State tone="bad">{state === "quarantined" ? "damaged" : state}</State>;
  }
  if (highWatermark < 0) {
    return <State tone="bad">node {leaderId} does not answer</State>;
  }
  const missing = replicas.filter((nodeId) => !isr.includes(nodeId));
  return missing.length > 0 ? (
    <State tone="warn">without node {missing.join(", ")}</State>
  ) : (
    <State tone="good">ok</State>
  );
};

const columnsOf = (topic: string): readonly Column<PartitionDescription>[] => [
  {
    title: "Partition",
    isNumber: true,
    cell: ({ partition }) => <a href={link(["topics", topic], { p: partition })}>{partition}</a>,
  },
  {
    title: "Leader",
    isNumber: true,
    cell: ({ leaderId }) =>
      leaderId < 0 ? "none" : <a href={link(["cluster", leaderId])}>{leaderId}</a>,
  },
  {
    title: "Replicas",
    cell: ({ isr, replicas }) => (
      <span title={`Nodes ${replicas.join(", ")}; in sync: ${isr.join(", ")}`}>
        {isr.length} of {replicas.length} in sync
      </span>
    ),
  },
  { title: "Start", isNumber: true, cell: ({ logStartOffset }) => known(logStartOffset) },
  { title: "End", isNumber: true, cell: ({ highWatermark }) => known(highWatermark) },
  { title: "Size", isNumber: true, cell: ({ sizeBytes }) => bytes(sizeBytes) },
  {
    title: "Segments",
    isNumber: true,
    class: "extra",
    cell: ({ segmentCount }) => known(segmentCount),
  },
  { title: "State", cell: stateOf },
];

async function readKeyIndex(topic: string): Promise<boolean | undefined> {
  const { metadata } = cluster();
  await metadata.refresh([topic]);
  return (await metadata.topic(topic)).hasKeyIndex;
}

export function PartitionsTable({ topic }: { readonly topic: TopicDescription }): JSX.Element {
  const [isAdding, setAdding] = useState(false);
  const { name } = topic;
  const hasKeyIndex = usePolling(() => readKeyIndex(name), 10_000, name).data === true;
  return (
    <>
      <Table
        label={`Partitions of ${topic.name}`}
        columns={columnsOf(topic.name)}
        rows={topic.partitions}
        keyOf={({ partition }) => String(partition)}
      />
      {hasKeyIndex && (
        <p class="below quiet">
          A topic with key.index keeps its partitions, so that no key moves.
        </p>
      )}
      {topic.isInternal || hasKeyIndex ? null : (
        <p class="below">
          <Button icon="plus" onClick={() => setAdding(true)}>
            Add partitions…
          </Button>
        </p>
      )}
      {isAdding ? <AddPartitions topic={topic} onClose={() => setAdding(false)} /> : null}
    </>
  );
}

function AddPartitions({
  topic,
  onClose,
}: {
  readonly topic: TopicDescription;
  readonly onClose: () => void;
}): JSX.Element {
  const now = topic.partitions.length;
  const [total, setTotal] = useState(String(now * 2));
  const totalCount = typedInteger(total) ?? 0;
  const [allowReordering, setAllowed] = useState(false);
  const readWarning = (): Promise<string | undefined> =>
    partitionWarning(cluster(), { name: topic.name, totalCount: now + 1 });
  const warning = usePolling(readWarning, 0, topic.name).data;
  const add = async (): Promise<void> => {
    await admin.createPartitions(topic.name, totalCount, { allowReordering });
    onClose();
    notify(`${topic.name} has ${plural(totalCount, "partition")}.`);
  };
  return (
    <Dialog title={`Add partitions to ${topic.name}`} onClose={onClose}>
      <Form action="Add" disabled={!(totalCount > now)} onSubmit={add}>
        <p>
          It has {now}. New records of a key may go to another partition from then on. Partitions
          cannot be taken away again.
        </p>
        {warning !== undefined && (
          <p role="alert">
            <strong>{warning}</strong>
          </p>
        )}
        <NumberField
          rule={{ least: now + 1 }}
          label="Partitions in all"
          class="short"
          value={total}
          onChange={setTotal}
        />
        <label class="check">
          <input
            type="checkbox"
            checked={allowReordering}
            onChange={(event) => setAllowed(event.currentTarget.checked)}
          />
          Allow reordering: a group may get a key's new records before its older ones, and in a
          compacted topic a deleted key may return
        </label>
      </Form>
    </Dialog>
  );
}
