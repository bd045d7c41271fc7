// A node's statistics: current and past traffic, clients, groups and topics.

import type { NodeId, ResponseOf } from "@millrace/protocol";
import { type AdminContext, type CallOptions, call } from "../calls/call.js";

type StatsResponse = ResponseOf<"describeStats">;

/** Selects the statistics to request from a node. */
export interface NodeStatsOptions extends CallOptions {
  /** Which node answers for itself. Default: any. */
  readonly nodeId?: NodeId | undefined;
  /** The newest points of each series, at most this many. Default: none. */
  readonly points?: number | undefined;
  /** Between two points: 1 (the last 5 minutes are kept), 10 (an hour) or 60 (a day). Default 1. */
  readonly intervalSeconds?: 1 | 10 | 60 | undefined;
  /** Lists that are wanted besides; the others are empty. */
  readonly include?: readonly ("clients" | "groups" | "topics")[] | undefined;
}

/** A client that is connected to the node. */
export type ClientStats = StatsResponse["clients"][number];
/** A group that the node coordinates. */
export type GroupStats = StatsResponse["groups"][number];
/**
 * A node's statistics of a topic: sums over the partitions that it leads, and counts since its
 * start.
 */
export type TopicStats = StatsResponse["topics"][number];

/** One node's statistics, by its own clock. */
export interface NodeStats extends Omit<StatsResponse, "series"> {
  /**
   * By name, oldest point first; -1: the node did not run then. `appendedRecords`, `appendedBytes`,
   * `fetchedBytes`, `requests` and `errors` are per second, names that end in `Us` are
   * microseconds, in `Permille` thousandths, in `Bytes` levels.
   */
  readonly series: Readonly<Record<string, readonly number[]>>;
}

export function describeStats(
  context: AdminContext,
  options: NodeStatsOptions,
): Promise<NodeStats> {
  const { include = [], intervalSeconds = 1, nodeId, points = 0 } = options;
  const request = {
    points,
    intervalSeconds,
    clients: include.includes("clients"),
    groups: include.includes("groups"),
    topics: include.includes("topics"),
  };
  const target = nodeId === undefined ? "any" : { nodeId };
  return call(context, options, async (attempt) => {
    const { body } = await context.client.request(target, "describeStats", request, attempt);
    const series = Object.fromEntries(body.series.map(({ name, values }) => [name, values]));
    return { ...body, series };
  });
}
