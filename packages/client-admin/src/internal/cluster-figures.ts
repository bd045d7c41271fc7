// The headline figures and problems of a cluster, as `millrace top` and the dashboard show them.

import { DEAD_LETTER_MARKS_PREFIX } from "@millrace/protocol";
import type { ClusterProblem } from "../cluster/cluster.js";
import type { GroupStats, TopicStats } from "../cluster/stats.js";
import type { ClusterTraffic } from "../cluster-watch.js";
import { connectedClients } from "./connected-clients.js";

export interface ClusterFigures {
  /** Internal topics and groups are not counted. */
  readonly topicCount: number;
  readonly partitionCount: number;
  readonly groupCount: number;
  /** The connections of one client from one machine count once. */
  readonly clientCount: number;
  readonly storedBytes: number;
  /** The free space of the fullest node; undefined if no node reports it. */
  readonly diskFreeBytes: number | undefined;
}

export interface TrafficProblem extends ClusterProblem {
  /** The topic, if the problem concerns one. */
  readonly topic?: string;
}

const RECENT_POINTS = 10;
const DISK_FREE_SHARE_MIN = 0.05;
const DAMAGED_TOPICS_SHOWN = 5;
const WARNED_PERMILLE = 850;
/** By the series of statistics that measures the resource. */
const shortages = {
  filesPermille:
    "its open files for partitions and connections, and refuses new ones from 100 %: raise its limit of open files, or add brokers",
  memoryPermille:
    "its memory for topics, queues, groups, delayed records and schedules, and refuses new ones from 100 %: give it more memory, or add brokers",
};

/** Returns each group of the users once. Two brokers may list a group while it moves. */
export function userGroups<Group extends Pick<GroupStats, "groupId">>(
  groups: readonly Group[],
): readonly Group[] {
  const own = groups.filter(({ groupId }) => !groupId.startsWith(DEAD_LETTER_MARKS_PREFIX));
  return [...new Map(own.map((group) => [group.groupId, group])).values()];
}

/** Returns "online", "leaderless" if a partition has no leader that responds, or the damage. */
export const topicState = ({ ledCount, partitionCount, state }: TopicStats): string =>
  state === "online" && ledCount < partitionCount ? "leaderless" : state;

export function clusterFigures({ groups, nodes, topics }: ClusterTraffic): ClusterFigures {
  const own = topics.filter(({ isInternal }) => !isInternal);
  const free = nodes
    .map((node) => node?.series["diskFreeBytes"]?.at(-1) ?? -1)
    .filter((bytes) => bytes >= 0);
  return {
    topicCount: own.length,
    partitionCount: own.reduce((sum, { partitionCount }) => sum + partitionCount, 0),
    groupCount: userGroups(groups).length,
    clientCount: connectedClients(nodes).length,
    storedBytes: topics.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0),
    diskFreeBytes: free.length === 0 ? undefined : Math.min(...free),
  };
}

/** Returns the mean of the last ten points of a series, or their maximum for a p99. */
export function recentValue(traffic: ClusterTraffic, name: string): number {
  const values = traffic.series(name).slice(-RECENT_POINTS).filter(Number.isFinite);
  return name.endsWith("P99Us")
    ? Math.max(0, ...values)
    : values.reduce((sum, value) => sum + value, 0) / Math.max(1, values.length);
}

/** Returns the nodes that are silent, or short of disk space, open files or memory. */
export function nodeProblems({ cluster, nodes }: ClusterTraffic): TrafficProblem[] {
  const problems: TrafficProblem[] = [];
  for (const [index, { nodeId, state }] of cluster.brokers.entries()) {
    const node = nodes[index];
    const free = node?.series["diskFreeBytes"]?.at(-1) ?? -1;
    const capacity = node?.series["diskCapacityBytes"]?.at(-1) ?? -1;
    // A fenced node is among the cluster's own problems.
    if (node === undefined && state !== "fenced") {
      problems.push({ severity: "warning", message: `Node ${nodeId} does not respond.` });
    } else if (capacity > 0 && free / capacity < DISK_FREE_SHARE_MIN) {
      problems.push({ severity: "warning", message: `The disk of node ${nodeId} is nearly full.` });
    }
    for (const [series, text] of Object.entries(shortages)) {
      const permille = node?.series[series]?.at(-1) ?? 0;
      if (permille >= WARNED_PERMILLE) {
        const message = `Node ${nodeId} has used ${Math.floor(permille / 10)} % of ${text}.`;
        problems.push({ severity: "warning", message });
      }
    }
  }
  return problems;
}

/** Returns the cluster's errors and warnings, and those that only the statistics reveal. */
export function trafficProblems(traffic: ClusterTraffic): TrafficProblem[] {
  const { cluster, topics } = traffic;
  const problems: TrafficProblem[] = cluster.problems.filter(
    ({ severity }) => severity !== "notice",
  );
  problems.push(...nodeProblems(traffic));
  const damaged = topics.filter(({ state }) => state !== "online");
  for (const { name: topic, state } of damaged.slice(0, DAMAGED_TOPICS_SHOWN)) {
    problems.push({ severity: "error", message: `${topic} has ${state} partitions.`, topic });
  }
  return problems;
}
