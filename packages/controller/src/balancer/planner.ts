// The planner: from the metadata, the brokers' states and their disks to a list of moves. Pure.

import type { Move } from "../commands/replicas/balancing.js";
import { clusterSetting } from "../image/cluster-settings.js";
import { isEqual } from "../partitions/partition-state.js";
import { without } from "../partitions/replica-sets.js";
import { evenBytes, evenLeaders, evenReplicas, evenTopicLeaders } from "./evenness-goals.js";
import { Layout, type LayoutInput, type MoveReason, moveReasons, type Steps } from "./layout.js";
import { addReplicas, relieveDisks, repair, spreadOverRacks } from "./safety-goals.js";

/** Two brokers' counts may differ by this share of the mean, so a deleted topic moves nothing. */
const TOLERANCE = 0.05;

export interface PlanInput extends LayoutInput {
  /** Plans only repairs and moves off full disks. Default false. */
  readonly isUrgentOnly?: boolean;
}

export interface PlannedMove extends Move {
  readonly topic: string;
  readonly reason: MoveReason;
  /** The bytes to copy. */
  readonly bytes: number;
}

export const isUrgent = ({ reason }: PlannedMove): boolean =>
  reason === "repair" || reason === "full-disk";

/** Returns at most one move for each partition, the most urgent first. */
export function* planMoves(input: PlanInput): Steps<PlannedMove[]> {
  const tolerance = input.topicId === undefined ? TOLERANCE : 0;
  const layout = yield* Layout.of(input);
  yield* repair(layout);
  yield* relieveDisks(layout);
  if (input.isUrgentOnly !== true) {
    // An operator who spreads a topic asks for no further copies.
    if (input.topicId === undefined) {
      yield* addReplicas(layout);
    }
    yield* spreadOverRacks(layout);
    yield* evenReplicas(layout, tolerance);
    yield* evenBytes(layout, Number(clusterSetting(input.image, "balancer.disk.gap.bytes")));
    yield* evenLeaders(layout, tolerance);
    yield* evenTopicLeaders(layout);
  }
  const moves: PlannedMove[] = [];
  for (const reason of moveReasons) {
    for (const changed of layout.changed.filter((partition) => partition.reason === reason)) {
      const { brokers, from, image, topic } = changed;
      const { partition, topicId } = image;
      const to = brokers.map(({ nodeId }) => nodeId);
      const bytes = changed.bytes * without(to, from).length;
      if (!isEqual(from, to)) {
        moves.push({ topic: topic.name, topicId, partition, from, to, reason, bytes });
      }
      yield;
    }
  }
  return moves;
}
