// Whether brokers may stop for a while, or leave the cluster. Drains, `--nodes` and rolling restarts
// all ask this function. Its answer describes the present state, and reserves nothing. Pure.

import type { NodeId } from "@millrace/protocol";
import { counted } from "@millrace/runtime";
import { type MetadataImage, minInsyncReplicas } from "../image/metadata-image.js";
import { hasVoters } from "../image/metadata-version.js";
import { isActive, isFault, isSound } from "./fitness.js";
import { allPartitions, brokerNames, examples, type Found } from "./health-text.js";
import { goalOf } from "./partition-state.js";
import { possibleVoters } from "./possible-voters.js";
import { without } from "./replica-sets.js";

export interface StopRequest {
  readonly nodeIds: readonly NodeId[];
  /** `stop`: the brokers will return with their disks. `remove`: they will not. */
  readonly goal: "stop" | "remove";
  /** The only voter of a cluster whose metadata names none. */
  readonly controllerId: NodeId;
  /** Brokers that have just failed a check, which the metadata does not show yet. Default none. */
  readonly unresponsive?: readonly NodeId[] | undefined;
}

export interface Obstacle {
  readonly code:
    | "offline"
    | "below-minimum"
    | "coordinators"
    | "moves"
    | "quorum"
    | "not-drained"
    | "drain-stopped"
    | "replicas"
    | "voter";
  /** The obstacle and its remedy. */
  readonly message: string;
}

/** Returns the reasons against the goal; none if it is safe. */
export function stopObstacles(image: MetadataImage, question: StopRequest): Obstacle[] {
  const partitions = allPartitions(image);
  const { goal, nodeIds } = question;
  return goal === "stop"
    ? [
        ...unavailable(image, partitions, question),
        ...interruptedMoves(image, partitions, nodeIds),
        ...lostQuorum(image, question),
      ]
    : [...new Set(nodeIds)].flatMap((nodeId) => [
        ...heldReplicas(image, partitions, nodeId),
        ...heldVote(image, nodeId, question.controllerId),
      ]);
}

/** Whether a broker can be counted on while the others stop. */
const isReliable = (image: MetadataImage, { unresponsive = [] }: StopRequest, nodeId: NodeId) =>
  isSound(image.brokers.get(nodeId)) && !unresponsive.includes(nodeId);

/** Returns what makes one of these brokers reliable again; undefined if all of them are. */
function repairAdvice(
  image: MetadataImage,
  question: StopRequest,
  { nodeIds, word }: { readonly nodeIds: readonly NodeId[]; readonly word: "and" | "or" },
): string | undefined {
  const unreliable = nodeIds.filter((nodeId) => !isReliable(image, question, nodeId));
  const running = unreliable.filter(
    (nodeId) => isActive(image.brokers.get(nodeId)) || isFault(image.brokers.get(nodeId)?.fault),
  );
  const down = without(unreliable, running);
  if (down.length > 0) {
    return `start ${brokerNames(down, word)} first`;
  }
  return running.length > 0
    ? `end the fault of ${brokerNames(running, word)} first (see millrace cluster health)`
    : undefined;
}

function* unavailable(
  image: MetadataImage,
  partitions: readonly Found[],
  question: StopRequest,
): Iterable<Obstacle> {
  const { nodeIds: stopping } = question;
  const left = ({ partition }: Found): number =>
    without(partition.isr, stopping).filter((node) => isReliable(image, question, node)).length;
  const affected = partitions.filter(
    (found) =>
      found.partition.isr.some((node) => stopping.includes(node)) &&
      left(found) < minInsyncReplicas(image, found.partition),
  );
  const isInternal = ({ topic }: Found): boolean =>
    image.topicsByName.get(topic)?.isInternal === true;
  const ofUsers = affected.filter((found) => !isInternal(found));
  const kinds = [
    ["offline", ofUsers.filter((found) => left(found) === 0), "could be neither read nor written"],
    [
      "below-minimum",
      ofUsers.filter((found) => left(found) > 0),
      "would take no records with acks=all",
    ],
    [
      "coordinators",
      affected.filter(isInternal),
      "of groups, transactions or other internal state would stop",
    ],
  ] as const;
  for (const [code, found, effect] of kinds) {
    if (found.length > 0) {
      const advice = replicaAdvice(image, found, question);
      const message = `${counted(found.length, "partition")} ${effect} (${examples(found)}): ${advice}.`;
      yield { code, message };
    }
  }
}

function replicaAdvice(
  image: MetadataImage,
  found: readonly Found[],
  question: StopRequest,
): string {
  const { nodeIds: stopping } = question;
  const others = found.flatMap(({ partition }) => without(partition.replicas, stopping));
  const repair = repairAdvice(image, question, { nodeIds: others, word: "and" });
  if (repair !== undefined) {
    return repair;
  }
  const lagging = found.flatMap(({ partition }) =>
    without(partition.replicas, [...partition.isr, ...stopping]),
  );
  if (lagging.length > 0) {
    return `wait for ${brokerNames(lagging, "and")} to catch up`;
  }
  const haveSpares = found.every(
    ({ partition }) => partition.replicas.length > minInsyncReplicas(image, partition),
  );
  if (haveSpares) {
    return "stop fewer brokers at a time";
  }
  // No setting keeps a partition available while its only replica is stopped.
  return found.some(({ partition }) => partition.replicas.length === 1)
    ? "the topics need more replicas to bear a stop"
    : "the topics need more replicas, or a lower min.insync.replicas, to bear a stop";
}

function* interruptedMoves(
  image: MetadataImage,
  partitions: readonly Found[],
  stopping: readonly NodeId[],
): Iterable<Obstacle> {
  const running = stopping.filter((nodeId) => isActive(image.brokers.get(nodeId)));
  const found = partitions.filter(
    ({ partition: { addingReplicas, leader } }) =>
      leader !== -1 && addingReplicas.some((nodeId) => running.includes(nodeId)),
  );
  if (found.length > 0) {
    const message = `The move of ${counted(found.length, "partition")} would be interrupted (${examples(found)}): wait for its end.`;
    yield { code: "moves", message };
  }
}

const voterIds = (image: MetadataImage, controllerId: NodeId): readonly NodeId[] =>
  hasVoters(image) ? image.voters.map(({ nodeId }) => nodeId) : [controllerId];

function* lostQuorum(image: MetadataImage, question: StopRequest): Iterable<Obstacle> {
  const { controllerId, nodeIds } = question;
  const voters = voterIds(image, controllerId);
  // A voter that runs on another disk has forgotten its votes.
  const canVote = (nodeId: NodeId): boolean => {
    const broker = image.brokers.get(nodeId);
    const voter = image.voters.find((each) => each.nodeId === nodeId);
    const hasItsDisk = voter === undefined || voter.directoryId === broker?.directoryId;
    return isReliable(image, question, nodeId) && hasItsDisk;
  };
  const others = without(voters, nodeIds);
  const needed = Math.floor(voters.length / 2) + 1;
  if (others.length === voters.length || others.filter(canVote).length >= needed) {
    return;
  }
  const down = others.filter((nodeId) => !canVote(nodeId));
  const advice =
    others.length >= needed
      ? (repairAdvice(image, question, { nodeIds: down, word: "or" }) ??
        `start ${brokerNames(down, "or")} first`)
      : voters.length > 2
        ? "stop fewer brokers at a time"
        : "a cluster needs three voters to bear a stop";
  const message = `The cluster would have no controller, because that needs ${counted(needed, "running voter")} of ${brokerNames(voters, "and")}: ${advice}.`;
  yield { code: "quorum", message };
}

function* heldReplicas(
  image: MetadataImage,
  partitions: readonly Found[],
  nodeId: NodeId,
): Iterable<Obstacle> {
  const broker = image.brokers.get(nodeId);
  const held = partitions.filter(({ partition }) => partition.replicas.includes(nodeId));
  if (broker?.isDraining === false) {
    if (held.length > 0 || !broker.isFenced) {
      const message = `Broker ${nodeId} has ${counted(held.length, "replica")}, and may get more: drain it (millrace brokers drain ${nodeId}).`;
      yield { code: "not-drained", message };
    }
    return;
  }
  const stopped = stoppedDrain(held, nodeId);
  if (stopped !== undefined) {
    yield { code: "drain-stopped", message: stopped };
  } else if (held.length > 0) {
    const offline = held.filter(({ partition }) => partition.leader === -1);
    const advice =
      offline.length === 0
        ? "wait for the drain"
        : `${examples(offline)} cannot move without a leader, so see millrace cluster health`;
    const message = `Broker ${nodeId} still has ${counted(held.length, "replica")} (${examples(held)}): ${advice}.`;
    yield { code: "replicas", message };
  }
}

/** Describes the replicas of a draining broker that no move takes away; undefined without any. */
export function stoppedDrain(partitions: readonly Found[], nodeId: NodeId): string | undefined {
  const found = partitions.filter(({ partition }) => goalOf(partition).includes(nodeId));
  return found.length === 0
    ? undefined
    : `The drain of broker ${nodeId} has stopped with ${counted(found.length, "replica")} left (${examples(found)}): continue it (millrace brokers drain ${nodeId}), or end it (millrace brokers drain ${nodeId} --cancel).`;
}

function* heldVote(image: MetadataImage, nodeId: NodeId, controllerId: NodeId): Iterable<Obstacle> {
  if (!voterIds(image, controllerId).includes(nodeId)) {
    return;
  }
  const isAnyStaying = [...image.brokers.values()].some(
    (broker) => broker.nodeId !== nodeId && isActive(broker) && !broker.isDraining,
  );
  const successors = possibleVoters(image);
  let advice = "wait until it has handed its vote over";
  if (!isAnyStaying) {
    advice = "start or add a broker that stays";
  } else if (image.brokers.get(nodeId)?.isDraining === false) {
    advice = `drain it (millrace brokers drain ${nodeId})`;
  } else if (successors.length > 0 && !successors.some(isActive)) {
    const ids = successors.map((broker) => broker.nodeId);
    advice = `start ${brokerNames(ids, "or")}, which takes its vote`;
  }
  yield { code: "voter", message: `Broker ${nodeId} votes on the metadata: ${advice}.` };
}
