// The screen of `millrace top`, as lines of text. Readable at 80 columns and 24 rows. Pure.

import type { ClusterTraffic } from "@millrace/client-admin";
import {
  clusterFigures,
  recentValue,
  type ShownProblem,
  summaryOf,
  trafficProblems,
} from "@millrace/client-admin";
import { counted } from "@millrace/runtime";
import { sparkline } from "../../terminal/bar.js";
import { formatBytes } from "../../terminal/numbers.js";
import type { Colors } from "../../terminal/terminal.js";
import { escapeControls, truncate } from "../../terminal/text.js";
import {
  type ListView,
  listNames,
  listOf,
  milliseconds,
  shortCount,
  type TopReading,
} from "./top-lists.js";

const SPARK_WIDTH = 12;
const PROBLEMS_SHOWN = 4;

export interface ScreenView extends ListView {
  readonly columns: number;
  readonly rows: number;
  /** The first row of the list that is shown. */
  readonly offset: number;
  readonly isHeld: boolean;
  /** The user is typing a filter. */
  readonly isTyping: boolean;
  readonly url: string;
  readonly time: string;
  readonly colors: Colors;
}

/** The last points of a series, one character each. */
const spark = (values: readonly number[]): string =>
  sparkline(values.slice(-SPARK_WIDTH).map((value) => (Number.isNaN(value) ? 0 : value))).padStart(
    SPARK_WIDTH,
  );

const last = (traffic: ClusterTraffic, name: string): number => {
  const value = traffic.series(name).at(-1);
  return value === undefined || Number.isNaN(value) ? 0 : value;
};

export function screenOf(traffic: TopReading, view: ScreenView): readonly string[] {
  const { colors, columns, rows } = view;
  const list = listOf(traffic, view);
  const fixed = list.widths.reduce((sum, width) => sum + width, 0);
  const first = Math.max(10, columns - fixed);
  const line = (cells: readonly string[]): string =>
    cells
      .map((cell, index) =>
        index === 0
          ? truncate(cell, first - 1).padEnd(first)
          : truncate(cell, (list.widths[index] ?? 8) - 1).padStart(list.widths[index] ?? 8),
      )
      .join("");
  const head = [...headOf(traffic, view), ...problemLines(traffic, view), "", tabsOf(view)];
  const room = Math.max(1, rows - head.length - 2);
  const shown = list.rows.slice(view.offset, view.offset + room);
  const left = list.rows.length - view.offset - shown.length;
  const foot =
    left > 0 ? `${counted(left, "more row")}   ${keys}` : view.isHeld ? `held   ${keys}` : keys;
  return [
    ...head.map((text) => text),
    colors.bold(line(list.titles)),
    ...shown.map(line),
    ...Array.from({ length: room - shown.length }, () => ""),
    colors.dim(truncate(foot, columns)),
  ];
}

const keys = "q quit   arrows scroll   tab next list   s sort   / filter   space hold";

const workProblems = ({ work }: TopReading): ShownProblem[] =>
  summaryOf(work.problems, work.groups).filter(({ severity }) => severity !== "notice");

/** Returns one line for each of the first problems, the cluster's before those of the work. */
function problemLines(traffic: TopReading, { colors, columns }: ScreenView): string[] {
  const lines = [
    ...trafficProblems(traffic).map(({ message }) => ({ message, paint: colors.red })),
    ...workProblems(traffic).map(({ message }) => ({ message, paint: colors.yellow })),
  ];
  return lines
    .slice(0, PROBLEMS_SHOWN)
    .map(({ message, paint }) =>
      paint(truncate(escapeControls(message).replaceAll("\n", " "), columns)),
    );
}

function headOf(traffic: TopReading, { colors, columns, time, url }: ScreenView): string[] {
  const { nodes } = traffic;
  const { clientCount, diskFreeBytes, groupCount, partitionCount, topicCount } =
    clusterFigures(traffic);
  const ofCluster = trafficProblems(traffic).length;
  const problemCount = ofCluster + workProblems(traffic).length;
  const paint = ofCluster > 0 ? colors.red : colors.yellow;
  const health =
    problemCount === 0 ? colors.green("healthy") : paint(counted(problemCount, "problem"));
  const title = `millrace top   ${url}   ${counted(nodes.length, "node")}`;
  return [
    `${colors.bold(truncate(title, columns - 9)).padEnd(0)}${time.padStart(Math.max(9, columns - Math.min(title.length, columns - 9)))}`,
    `${health}   ${counted(topicCount, "topic")}   ${counted(partitionCount, "partition")}   ${counted(clientCount, "client")}   ${counted(groupCount, "group")}`,
    `cpu ${Math.round(last(traffic, "cpuPermille") / 10)}%   mem ${formatBytes(last(traffic, "residentBytes"))}   loop p99 ${milliseconds(recentValue(traffic, "loopDelayP99Us"))}   disk ${diskFreeBytes === undefined ? "-" : `${formatBytes(diskFreeBytes)} free`}`,
    `in  ${shortCount(recentValue(traffic, "appendedRecords")).padStart(7)} rec/s ${formatBytes(recentValue(traffic, "appendedBytes")).padStart(9)}/s ${spark(traffic.series("appendedBytes"))}   produce p50 ${milliseconds(recentValue(traffic, "produceP50Us"))} p99 ${milliseconds(recentValue(traffic, "produceP99Us"))}`,
    `out ${" ".repeat(14)}${formatBytes(recentValue(traffic, "fetchedBytes")).padStart(9)}/s ${spark(traffic.series("fetchedBytes"))}   sync    p50 ${milliseconds(recentValue(traffic, "syncP50Us"))} p99 ${milliseconds(recentValue(traffic, "syncP99Us"))}`,
  ];
}

function tabsOf({ colors, filter, isTyping, name }: ScreenView): string {
  const tabs = listNames.map((each) => (each === name ? colors.bold(each.toUpperCase()) : each));
  const search = isTyping || filter !== "" ? `   / ${filter}${isTyping ? "_" : ""}` : "";
  return `${tabs.join("   ")}${search}`;
}
