// The load of each node, and the moves that even it out.

import type {
  BalanceDescription,
  BrokerLoad,
  PartitionMove,
  PlannedMove,
  RunningMove,
} from "millrace";
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { admin } from "../data/cluster.js";
import { bytes, count, plural } from "../data/format.js";
import { usePolling } from "../data/polling.js";
import { link } from "../data/router.js";
import { Button, Missing, State } from "../ui/bits.js";
import { Dialog, Form } from "../ui/dialog.js";
import { type Column, Table } from "../ui/table.js";
import { Command } from "../views/command.js";

const modes = {
  on: "The balancer is on.",
  off: "The balancer is off; the setting balancer.enable turns it on.",
  once: "The balancer works until the requested rebalance is complete.",
};

const tones: Readonly<Record<string, "good" | "plain" | "bad">> = {
  ready: "good",
  settling: "plain",
  dead: "bad",
};

function loadColumns(brokers: readonly BrokerLoad[]): readonly Column<BrokerLoad>[] {
  const share = (title: string, field: "replicas" | "leaders" | "bytes"): Column<BrokerLoad> => {
    const most = Math.max(1, ...brokers.map((broker) => broker[field]));
    const format = field === "bytes" ? bytes : count;
    return {
      title,
      isNumber: true,
      cell: (broker) => (
        <span class="disk">
          {format(broker[field])}
          <meter class="minor" max={most} value={broker[field]} aria-label={title} />
        </span>
      ),
    };
  };
  return [
    {
      title: "Node",
      class: "name wide",
      cell: ({ nodeId }) => <a href={link(["cluster", nodeId])}>Node {nodeId}</a>,
    },
    { title: "State", cell: ({ state }) => <State tone={tones[state] ?? "warn"}>{state}</State> },
    share("Replicas", "replicas"),
    share("Leaders", "leaders"),
    share("Size", "bytes"),
    {
      title: "Disk used",
      isNumber: true,
      class: "minor",
      cell: ({ diskUsedPercent }) => (diskUsedPercent < 0 ? "–" : `${diskUsedPercent} %`),
    },
  ];
}

const nameOf = ({ partition, topic }: PartitionMove): string => `${topic}-${partition}`;

const moveColumns: readonly Column<PartitionMove>[] = [
  {
    title: "Partition",
    class: "name wide",
    cell: (move) => <a href={link(["topics", move.topic, "partitions"])}>{nameOf(move)}</a>,
  },
  { title: "Nodes", cell: ({ from, to }) => `${from.join(", ")} → ${to.join(", ")}` },
  { title: "To copy", isNumber: true, class: "plain", cell: (move) => bytes(move.bytes) },
];

const runningColumns: readonly Column<RunningMove>[] = [
  ...moveColumns,
  {
    title: "Progress",
    cell: (move) => (
      <progress
        max={Math.max(1, move.bytes)}
        value={move.copiedBytes}
        aria-label={`${bytes(move.copiedBytes)} copied`}
      />
    ),
  },
];

const plannedColumns: readonly Column<PlannedMove>[] = [
  ...moveColumns,
  { title: "Reason", cell: ({ reason }) => reason },
];

function Moves<Move extends PartitionMove>(props: {
  readonly title: string;
  readonly columns: readonly Column<Move>[];
  readonly moves: readonly Move[];
  readonly total: number;
}): JSX.Element | null {
  const { columns, moves, title, total } = props;
  return total === 0 ? null : (
    <>
      <div class="head">
        <h2>{title}</h2>
        <span class="facts">
          {moves.length < total ? `the first ${count(moves.length)} of ` : ""}
          {count(total)}
        </span>
      </div>
      <Table label={title} columns={columns} rows={moves} keyOf={nameOf} />
    </>
  );
}

function BalanceSummary({
  plannedCount,
  runningCount,
  waitReason,
}: BalanceDescription): JSX.Element {
  if (runningCount > 0) {
    return <State tone="plain">{plural(runningCount, "move")} running</State>;
  }
  if (plannedCount > 0) {
    return <State tone="warn">{plural(plannedCount, "move")} planned</State>;
  }
  return <State tone={waitReason === null ? "good" : "plain"}>No moves planned</State>;
}

function RebalanceDialog({
  balance,
  onClose,
}: {
  readonly balance: BalanceDescription;
  readonly onClose: () => void;
}): JSX.Element {
  // The dialog keeps its purpose when the mode changes behind it.
  const [cancel] = useState(balance.mode === "once");
  const action = cancel ? "Stop the rebalance" : "Rebalance";
  return (
    <Dialog title={`${action}?`} onClose={onClose}>
      <Form action={action} onSubmit={() => admin.rebalance({ cancel }).then(onClose)}>
        <p>
          {cancel
            ? "Running moves finish, and no further ones start."
            : `The plan has ${plural(balance.plannedCount, "move")} and copies ${bytes(balance.plannedBytes)}. All topics stay available.`}
        </p>
        <Command text={`millrace cluster rebalance${cancel ? " --cancel" : ""}`} />
      </Form>
    </Dialog>
  );
}

export function BalanceView(): JSX.Element {
  const { data, error } = usePolling(() => admin.describeBalance(), 2_000);
  const [isAsking, setAsking] = useState(false);
  if (data === undefined) {
    return <Missing what="the balance" error={error} />;
  }
  const { brokers, mode, pinned, plannedCount, waitReason } = data;
  return (
    <>
      <div class="head">
        <BalanceSummary {...data} />
        <span class="fill facts">{modes[mode]}</span>
        {mode === "once" || plannedCount > 0 ? (
          <Button onClick={() => setAsking(true)}>
            {mode === "once" ? "Stop…" : "Rebalance…"}
          </Button>
        ) : null}
      </div>
      {waitReason === null ? null : <p>Moves wait: {waitReason}</p>}
      <Table
        label="Load"
        columns={loadColumns(brokers)}
        rows={brokers}
        keyOf={({ nodeId }) => String(nodeId)}
      />
      <Moves
        title="Running moves"
        columns={runningColumns}
        moves={data.running}
        total={data.runningCount}
      />
      <Moves
        title="Planned moves"
        columns={plannedColumns}
        moves={data.planned}
        total={plannedCount}
      />
      {pinned.length === 0 ? null : (
        <p class="quiet">
          The balancer leaves what was placed by hand:{" "}
          {pinned
            .map(({ partitions, topic }) => `${plural(partitions.length, "partition")} of ${topic}`)
            .join(", ")}
          .
        </p>
      )}
      {isAsking ? <RebalanceDialog balance={data} onClose={() => setAsking(false)} /> : null}
    </>
  );
}
