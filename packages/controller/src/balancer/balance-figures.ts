// The figures that describe a cluster's balance: each broker's load, and the running moves. Pure.

import type { ResponseOf } from "@millrace/protocol";
import type { MetadataImage, PartitionImage } from "../image/metadata-image.js";
import {
  type DiskReports,
  partitionBytes,
  replicaBytes,
  usedPercent,
} from "../partitions/disk-reports.js";
import { goalOf, isMoving } from "../partitions/partition-state.js";
import { pinnedPartitions } from "../partitions/pins.js";
import { without } from "../partitions/replica-sets.js";
import type { LayoutInput, Steps } from "./layout.js";
import type { PlannedMove } from "./planner.js";

export type BalanceDescription = ResponseOf<"describeBalance">;
type RunningMove = BalanceDescription["running"][number];

/** The length of each list of moves in a response. */
const LISTED_MAX = 1000;

export function* balanceFigures(
  { image, reports, states }: LayoutInput,
  plan: readonly PlannedMove[],
  isShown: (topic: string) => boolean,
): Steps<Omit<BalanceDescription, "mode" | "waitReason">> {
  const brokers = Array.from(states, ([nodeId, state]) => {
    const report = reports.get(nodeId);
    const diskUsedPercent = report === undefined ? -1 : Math.round(usedPercent(report));
    return { nodeId, state, replicas: 0, leaders: 0, bytes: report ? 0 : -1, diskUsedPercent };
  }).sort((one, other) => one.nodeId - other.nodeId);
  const byId = new Map(brokers.map((broker) => [broker.nodeId, broker]));
  const running: RunningMove[] = [];
  for (const { name, partitions } of [...image.topicsById.values()]) {
    for (const partition of partitions) {
      for (const load of partition.replicas.flatMap((nodeId) => byId.get(nodeId) ?? [])) {
        load.replicas++;
        load.leaders += Number(load.nodeId === partition.leader);
        load.bytes += replicaBytes(reports, load.nodeId, partition);
      }
      if (isMoving(partition)) {
        running.push(runningMove(name, partition, reports));
      }
      yield;
    }
  }
  return {
    brokers,
    running: running.filter(({ topic }) => isShown(topic)).slice(0, LISTED_MAX),
    runningCount: running.length,
    planned: plan.filter(({ topic }) => isShown(topic)).slice(0, LISTED_MAX),
    plannedCount: plan.length,
    plannedBytes: plan.reduce((sum, { bytes }) => sum + bytes, 0),
    pinned: pinnedTopics(image).filter(({ topic }) => isShown(topic)),
  };
}

function runningMove(topic: string, partition: PartitionImage, reports: DiskReports): RunningMove {
  const { addingReplicas, replicas } = partition;
  const copied = addingReplicas.map((nodeId) => replicaBytes(reports, nodeId, partition));
  return {
    topic,
    partition: partition.partition,
    from: without(replicas, addingReplicas),
    to: goalOf(partition),
    bytes: partitionBytes(reports, partition) * addingReplicas.length,
    copiedBytes: copied.reduce((sum, bytes) => sum + bytes, 0),
  };
}

const pinnedTopics = (image: MetadataImage): BalanceDescription["pinned"] =>
  Array.from(image.topicsById.values(), ({ name, topicId }) => ({
    topic: name,
    partitions: pinnedPartitions(image, topicId),
  })).filter(({ partitions }) => partitions.length > 0);
