// The nodes, how busy they are, and who is connected to them.

import type { BrokerDescription, ClusterProblem, ClusterTraffic, NodeStats } from "millrace";
import type { JSX } from "preact";
import { NodeSafety } from "../cluster/node-safety.js";
import { blockedNodes, brokerUrl } from "../data/cluster.js";
import { bytes, count, duration, micros, time } from "../data/format.js";
import { usePolling } from "../data/polling.js";
import { link } from "../data/router.js";
import { type ConnectedClient, connectedClients } from "../data/shared.js";
import { clusterWatch } from "../data/stats.js";
import { Missing, State } from "../ui/bits.js";
import { type Column, Table } from "../ui/table.js";
import { ConfigTable } from "./config-table.js";

interface NodeRow extends BrokerDescription {
  readonly isController: boolean;
  readonly stats: NodeStats | undefined;
}

const last = (stats: NodeStats | undefined, name: string): number =>
  stats?.series[name]?.at(-1) ?? -1;

function Disk({ stats }: { readonly stats: NodeStats | undefined }): JSX.Element {
  const [free, capacity] = [last(stats, "diskFreeBytes"), last(stats, "diskCapacityBytes")];
  return capacity <= 0 ? (
    <>–</>
  ) : (
    <span class="disk">
      <meter
        min={0}
        max={capacity}
        high={capacity * 0.9}
        value={capacity - free}
        aria-label="Disk used"
      />
      {bytes(free)} free
    </span>
  );
}

function NodeState({
  fault,
  isController,
  isDraining,
  nodeId,
  state,
  stats,
}: NodeRow): JSX.Element {
  if (fault === undefined && state === "running" && blockedNodes.value.includes(nodeId)) {
    return <State tone="plain">running, out of this page's reach</State>;
  }
  if (fault !== undefined) {
    return <State tone={fault === "recovering" ? "warn" : "bad"}>{fault}</State>;
  }
  if (state !== "running" || stats === undefined) {
    return <State tone="bad">{stats === undefined ? "not responding" : state}</State>;
  }
  return isDraining ? (
    <State tone="warn">draining</State>
  ) : (
    <State tone="good">{isController ? "controller" : "ok"}</State>
  );
}

const columns: readonly Column<NodeRow>[] = [
  {
    title: "Node",
    isNumber: true,
    cell: ({ nodeId }) => <a href={link(["cluster", nodeId])}>{nodeId}</a>,
  },
  { title: "Address", class: "data wide", cell: ({ url }) => url },
  {
    title: "State",
    cell: (row) => <NodeState {...row} />,
  },
  {
    title: "Leads",
    isNumber: true,
    class: "minor",
    cell: ({ leaderCount, replicaCount }) =>
      leaderCount < 0 ? "–" : `${count(leaderCount)} of ${count(replicaCount)}`,
  },
  { title: "Version", class: "minor", cell: ({ stats }) => stats?.softwareVersion ?? "–" },
  {
    title: "Up",
    isNumber: true,
    class: "minor",
    cell: ({ stats }) => (stats === undefined ? "–" : duration(stats.nowMs - stats.startedAtMs)),
  },
  {
    title: "CPU",
    isNumber: true,
    class: "minor",
    cell: ({ stats }) =>
      stats === undefined ? "–" : `${Math.round(Math.max(0, last(stats, "cpuPermille")) / 10)} %`,
  },
  {
    title: "Memory",
    isNumber: true,
    class: "minor",
    cell: ({ stats }) => bytes(last(stats, "residentBytes")),
  },
  {
    title: "Loop p99",
    isNumber: true,
    class: "extra",
    cell: ({ stats }) =>
      stats === undefined ? "–" : micros(Math.max(0, last(stats, "loopDelayP99Us"))),
  },
  { title: "Disk", cell: ({ stats }) => <Disk stats={stats} /> },
];

const clientColumns: readonly Column<ConnectedClient>[] = [
  { title: "Client", class: "data wide", cell: ({ clientId }) => clientId ?? <em>unnamed</em> },
  { title: "Software", class: "data minor", cell: ({ software }) => software },
  { title: "Address", class: "data", cell: ({ host }) => host },
  {
    title: "Connections",
    isNumber: true,
    class: "minor",
    cell: ({ connections }) => count(connections),
  },
  { title: "Since", class: "minor", cell: ({ connectedAtMs }) => time(connectedAtMs).slice(0, -4) },
  { title: "Sent", isNumber: true, cell: ({ receivedBytes }) => bytes(receivedBytes) },
  { title: "Received", isNumber: true, cell: ({ sentBytes }) => bytes(sentBytes) },
];

const rowsOf = ({ cluster, nodes }: ClusterTraffic): readonly NodeRow[] =>
  cluster.brokers.map((broker, index) => ({
    ...broker,
    isController: broker.nodeId === cluster.controllerId,
    stats: nodes[index],
  }));

/** The cluster's problems and their remedies, as the cluster reports them. */
function Problems({
  problems,
}: {
  readonly problems: readonly ClusterProblem[];
}): JSX.Element | null {
  return problems.length === 0 ? null : (
    <ul class="problems">
      {problems.map(({ message, severity }) => (
        <li key={message}>
          <State tone={severity === "error" ? "bad" : severity === "warning" ? "warn" : "plain"}>
            {severity}
          </State>
          <span>{message}</span>
        </li>
      ))}
    </ul>
  );
}

export function NodesView(): JSX.Element {
  const { data, error } = usePolling(
    () => clusterWatch.read({ points: 1, include: ["clients"] }),
    2_000,
  );
  if (data === undefined) {
    return <Missing what="the nodes" error={error} />;
  }
  const clients = connectedClients(data.nodes);
  return (
    <>
      <Problems problems={data.cluster.problems} />
      <Table
        label="Nodes"
        columns={columns}
        rows={rowsOf(data)}
        keyOf={({ nodeId }) => String(nodeId)}
      />
      <div class="head">
        <h2>Clients</h2>
        <span class="facts">{count(clients.length)} connected</span>
      </div>
      <Table label="Clients" columns={clientColumns} rows={clients} keyOf={({ key }) => key} />
      <p class="quiet">
        The cluster's id is <code>{data.cluster.clusterId}</code>. This page talks to {brokerUrl} as
        the client “dashboard”. Its figures are also at <a href="./metrics">/metrics</a> for
        Prometheus.
      </p>
    </>
  );
}

export function NodeView({ nodeId }: { readonly nodeId: number }): JSX.Element {
  return (
    <>
      <div class="head">
        <h1>
          <a href={link(["cluster"])}>Cluster</a> <span>/</span> Node {nodeId}
        </h1>
        <span class="fill facts">Configuration</span>
      </div>
      <NodeSafety nodeId={nodeId} />
      <ConfigTable resource={{ broker: nodeId }} />
    </>
  );
}
