// The three lists of `millrace top`: what their columns show, how they are sorted and filtered.

import type { ClusterTraffic, TopicTraffic } from "@millrace/client-admin";
import {
  type ConnectedClient,
  connectedClients,
  type GroupHealth,
  lagText,
  topicState,
  type WorkReading,
} from "@millrace/client-admin";
import { formatBytes, formatCount, formatMs } from "../../terminal/numbers.js";
import { escapeControls } from "../../terminal/text.js";

/** The traffic of a cluster with the latest check of its groups and dead letters. */
export interface TopReading extends ClusterTraffic {
  readonly work: WorkReading;
}

/** One column of a list: the first is as wide as there is room. */
interface Column<Row> {
  readonly title: string;
  readonly width: number;
  readonly text: (row: Row) => string;
  /** The key that sorts by it, largest first. */
  readonly sort?: (row: Row) => number;
}

/** A list, ready to be drawn. */
export interface DrawnList {
  readonly titles: readonly string[];
  readonly rows: readonly (readonly string[])[];
  readonly widths: readonly number[];
}

const compact = new Intl.NumberFormat("en-US", { notation: "compact", maximumFractionDigits: 1 });
export const shortCount = (value: number): string => compact.format(value).toLowerCase();
const perSecond = (value: number | undefined): string =>
  value === undefined ? "-" : shortCount(value);
const bytesPerSecond = (value: number | undefined): string =>
  value === undefined ? "-" : formatBytes(value);

const topicColumns = (nowMs: number): readonly Column<TopicTraffic>[] => [
  { title: "TOPIC", width: 0, text: ({ name }) => name },
  {
    title: "PARTS",
    width: 6,
    text: (row) => formatCount(row.partitionCount),
    sort: (row) => row.partitionCount,
  },
  {
    title: "REC/S",
    width: 7,
    text: (row) => perSecond(row.recordsPerSecond),
    sort: (row) => row.recordsPerSecond ?? 0,
  },
  {
    title: "IN/S",
    width: 9,
    text: (row) => bytesPerSecond(row.bytesPerSecond),
    sort: (row) => row.bytesPerSecond ?? 0,
  },
  {
    title: "OUT/S",
    width: 9,
    text: (row) => bytesPerSecond(row.fetchedBytesPerSecond),
    sort: (row) => row.fetchedBytesPerSecond ?? 0,
  },
  {
    title: "SIZE",
    width: 9,
    text: (row) => formatBytes(row.sizeBytes),
    sort: (row) => row.sizeBytes,
  },
  {
    title: "LAST",
    width: 8,
    text: ({ lastAppendMs }) => (lastAppendMs < 0 ? "-" : age(nowMs - lastAppendMs)),
    sort: (row) => row.lastAppendMs,
  },
  { title: "STATE", width: 12, text: (row) => topicState(row).replace(/^online$/, "ok") },
];

const groupColumns: readonly Column<GroupHealth>[] = [
  { title: "GROUP", width: 0, text: ({ groupId }) => groupId },
  {
    title: "MEMBERS",
    width: 8,
    text: (row) => formatCount(row.memberCount),
    sort: (row) => row.memberCount,
  },
  {
    title: "LAG",
    width: 12,
    text: (group) => (group.lag === null ? "?" : lagText(group, formatCount)),
    sort: ({ lag }) => lag ?? -1,
  },
  {
    title: "BEHIND",
    width: 8,
    text: ({ lagMs }) => (lagMs === null ? "-" : age(lagMs)),
    sort: ({ lagMs }) => lagMs ?? -1,
  },
  { title: "STATE", width: 12, text: ({ stall, state }) => (stall === null ? state : "stalled") },
];

const clientColumns = (nowMs: number): readonly Column<ConnectedClient>[] => [
  { title: "CLIENT", width: 0, text: ({ clientId }) => clientId ?? "-" },
  { title: "ADDRESS", width: 22, text: ({ host }) => host },
  {
    title: "SENT",
    width: 10,
    text: (row) => formatBytes(row.receivedBytes),
    sort: (row) => row.receivedBytes,
  },
  {
    title: "RECEIVED",
    width: 10,
    text: (row) => formatBytes(row.sentBytes),
    sort: (row) => row.sentBytes,
  },
  {
    title: "SINCE",
    width: 8,
    text: (row) => age(nowMs - row.connectedAtMs),
    sort: (row) => row.connectedAtMs,
  },
];

/** One unit: 3s, 5m, 2h, 9d. */
function age(ms: number): string {
  const seconds = Math.max(0, Math.floor(ms / 1000));
  const [size, unit] =
    seconds < 60
      ? [1, "s"]
      : seconds < 3600
        ? [60, "m"]
        : seconds < 86_400
          ? [3600, "h"]
          : [86_400, "d"];
  return `${Math.floor(seconds / Number(size))}${unit}`;
}

export const listNames = ["topics", "groups", "clients"] as const;
export type ListName = (typeof listNames)[number];

export interface ListView {
  readonly name: ListName;
  /** Which of the sortable columns, from 0 on; the count of columns is never exceeded. */
  readonly sortIndex: number;
  readonly filter: string;
}

export function listOf(traffic: TopReading, view: ListView): DrawnList {
  const nowMs = Math.max(0, ...traffic.nodes.map((node) => node?.nowMs ?? 0));
  switch (view.name) {
    case "topics":
      return drawn(
        traffic.topics.filter((topic) => !topic.isInternal),
        topicColumns(nowMs),
        view,
      );
    case "groups":
      return drawn(traffic.work.groups, groupColumns, view);
    case "clients":
      return drawn(connectedClients(traffic.nodes), clientColumns(nowMs), view);
  }
}

function drawn<Row>(
  all: readonly Row[],
  columns: readonly Column<Row>[],
  { filter, sortIndex }: ListView,
): DrawnList {
  const sortable = columns.filter(({ sort }) => sort !== undefined);
  const sorting = sortable[sortIndex % sortable.length];
  const name = columns[0]?.text ?? String;
  const rows = all
    .filter((row) => name(row).toLowerCase().includes(filter.toLowerCase()))
    .sort((one, other) => {
      const by = (sorting?.sort?.(other) ?? 0) - (sorting?.sort?.(one) ?? 0);
      return by !== 0 ? by : name(one) < name(other) ? -1 : 1;
    });
  return {
    titles: columns.map((column) => (column === sorting ? `${column.title}▾` : column.title)),
    rows: rows.map((row) => columns.map(({ text }) => escapeControls(text(row)))),
    widths: columns.map(({ width }) => width),
  };
}

export const milliseconds = (us: number): string => formatMs(us / 1000);
