// A cluster's balance as text: the brokers, the moves, and a line of progress.

import type { BalanceDescription, BrokerLoad, PartitionMove } from "@millrace/client-admin";
import { counted } from "@millrace/runtime";
import type { CommandContext } from "../../context.js";
import { formatBytes, formatCount } from "../../terminal/numbers.js";
import { type Column, renderTable } from "../../terminal/table.js";
import { escapeControls } from "../../terminal/text.js";

const MOVES_SHOWN = 20;

const brokerColumns: readonly Column<BrokerLoad>[] = [
  { title: "Node", value: ({ nodeId }) => String(nodeId), align: "right" },
  { title: "State", value: ({ state }) => escapeControls(state) },
  { title: "Replicas", value: ({ replicas }) => formatCount(replicas), align: "right" },
  { title: "Leaders", value: ({ leaders }) => formatCount(leaders), align: "right" },
  { title: "Size", value: ({ bytes }) => (bytes < 0 ? "-" : formatBytes(bytes)), align: "right" },
  {
    title: "Disk",
    value: ({ diskUsedPercent }) => (diskUsedPercent < 0 ? "-" : `${diskUsedPercent} %`),
    align: "right",
  },
];

const moveColumns: readonly Column<PartitionMove & { readonly state: string }>[] = [
  {
    title: "Partition",
    value: ({ partition, topic }) => escapeControls(`${topic}-${partition}`),
    isFlexible: true,
  },
  { title: "From", value: ({ from }) => from.join() },
  { title: "To", value: ({ to }) => to.join() },
  { title: "Copy", value: ({ bytes }) => formatBytes(bytes), align: "right" },
  { title: "State", value: ({ state }) => escapeControls(state) },
];

export const openMoves = ({ plannedCount, runningCount }: BalanceDescription): number =>
  plannedCount + runningCount;

export function progressLine(balance: BalanceDescription): string {
  const { plannedBytes, plannedCount, running, runningCount, waitReason } = balance;
  const leftBytes = running.reduce(
    (sum, move) => sum + move.bytes - move.copiedBytes,
    plannedBytes,
  );
  const moves =
    openMoves(balance) === 0
      ? "No move is running or planned."
      : `${counted(runningCount, "move")} running, ${formatCount(plannedCount)} planned, ${formatBytes(leftBytes)} to copy.`;
  return waitReason === null
    ? moves
    : `${moves} The balancer waits: ${escapeControls(waitReason)}.`;
}

export function balanceText({ terminal }: CommandContext, balance: BalanceDescription): string {
  const { brokers, mode, pinned, planned, running } = balance;
  const layout = { colors: terminal.colors, width: terminal.columns };
  const moves = [
    ...running.map((move) => ({ ...move, state: `${formatBytes(move.copiedBytes)} copied` })),
    ...planned.map((move) => ({ ...move, state: `planned (${move.reason})` })),
  ].slice(0, MOVES_SHOWN);
  const lines = [renderTable(brokers, brokerColumns, layout), ""];
  if (moves.length > 0) {
    const more = openMoves(balance) - moves.length;
    lines.push(renderTable(moves, moveColumns, layout));
    lines.push(more > 0 ? `... and ${formatCount(more)} more\n` : "");
  }
  for (const { partitions, topic } of pinned) {
    lines.push(`Pinned: ${counted(partitions.length, "partition")} of ${escapeControls(topic)}.`);
  }
  lines.push(progressLine(balance));
  if (mode === "off") {
    lines.push("The balancer is off: `millrace config set balancer.enable=true` turns it on.");
  }
  return lines.join("\n");
}
