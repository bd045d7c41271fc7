// Chooses the part of a plan that starts now: few moves on each broker, and one in-sync replica of
// a partition at a time. Pure.

import type { NodeId } from "@millrace/protocol";
import { type Move, mayStart } from "../commands/replicas/balancing.js";
import { clusterSetting } from "../image/cluster-settings.js";
import type { MetadataImage, PartitionImage } from "../image/metadata-image.js";
import { takesRecords } from "../partitions/fitness.js";
import { isMoving } from "../partitions/partition-state.js";
import { type Location, least, locationOf } from "../partitions/placement.js";
import { without } from "../partitions/replica-sets.js";
import type { Steps } from "./layout.js";
import { isUrgent, type PlannedMove } from "./planner.js";

/** Urgent moves get this many times the slots, so that long copies cannot keep them waiting. */
const URGENT_FACTOR = 2;

/** Lists the brokers that send or receive a copy, once for each copy that can make progress. */
export function copyingBrokers(image: MetadataImage): NodeId[] {
  const brokers: NodeId[] = [];
  for (const { partitions } of image.topicsById.values()) {
    for (const { addingReplicas, isr, leader } of partitions) {
      for (const nodeId of addingReplicas) {
        if (leader !== -1 && !isr.includes(nodeId) && takesRecords(image.brokers.get(nodeId))) {
          brokers.push(leader, nodeId);
        }
      }
    }
  }
  return brokers;
}

/** Returns the next step of each planned move that may start now. */
export function* nextSteps(
  image: MetadataImage,
  plan: readonly PlannedMove[],
): Steps<Map<PlannedMove, Move>> {
  const slots = Number(clusterSetting(image, "balancer.moves.per.broker"));
  const used = new Map<NodeId, number>();
  const occupy = (nodeId: NodeId): void => void used.set(nodeId, (used.get(nodeId) ?? 0) + 1);
  copyingBrokers(image).forEach(occupy);
  const steps = new Map<PlannedMove, Move>();
  for (const planned of plan) {
    yield;
    const { from, topicId } = planned;
    const partition = image.topicsById.get(topicId)?.partitions[planned.partition];
    const limit = isUrgent(planned) ? URGENT_FACTOR * slots : slots;
    const isFree = (nodeId: NodeId): boolean => (used.get(nodeId) ?? 0) < limit;
    if (partition === undefined || !isFree(partition.leader)) {
      continue;
    }
    const isHealthy = !isMoving(partition) && partition.isr.length === from.length;
    const to = nextReplicas(image, partition, planned);
    const step = { topicId, partition: planned.partition, from, to };
    const involved = [partition.leader, ...without(to, from)];
    if ((isHealthy || isUrgent(planned)) && involved.every(isFree) && mayStart(image, step)) {
      involved.forEach(occupy);
      steps.set(planned, step);
    }
  }
  return steps;
}

/** Replaces the replicas that are out of sync together. Replaces the others, and adds new ones, one by one. */
function nextReplicas(
  image: MetadataImage,
  { isr }: PartitionImage,
  { from, to }: Move,
): readonly NodeId[] {
  if (to.length > from.length) {
    return to.slice(0, from.length + 1);
  }
  const pairs = successors(image, without(from, to), without(to, from));
  const lagging = pairs.filter(([leaving]) => !isr.includes(leaving));
  const chosen = new Map(lagging.length > 0 ? lagging : pairs.slice(0, 1));
  // A leader that leaves with the last step hands over to the planned one directly.
  const [preferred] = from;
  const replacesLeader = preferred !== undefined && chosen.has(preferred);
  const isLast = chosen.size === pairs.length && (pairs.length === 0 || replacesLeader);
  return isLast ? to : from.map((nodeId) => chosen.get(nodeId) ?? nodeId);
}

/** Pairs the brokers that leave with those that join, so that each step keeps hosts and racks. */
function successors(
  image: MetadataImage,
  leaving: readonly NodeId[],
  joining: readonly NodeId[],
): [NodeId, NodeId][] {
  const locate = (nodeId: NodeId): Location | undefined => {
    const broker = image.brokers.get(nodeId);
    return broker && locationOf(broker);
  };
  const distance = (domain: keyof Location) => (pair: readonly NodeId[]) => {
    const [one, other] = pair.map(locate);
    return Number(one?.[domain] !== other?.[domain]);
  };
  const pairs: [NodeId, NodeId][] = [];
  let open = leaving.flatMap((one) => joining.map((other): [NodeId, NodeId] => [one, other]));
  while (open.length > 0) {
    const nearest = least(open, [distance("host"), distance("rack"), distance("address")]);
    pairs.push(nearest);
    open = open.filter(([one, other]) => one !== nearest[0] && other !== nearest[1]);
  }
  return pairs;
}
