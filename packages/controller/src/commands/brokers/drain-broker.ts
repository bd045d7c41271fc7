// Moves all replicas away from a broker that is to leave. A drain that cannot end is refused.

import type { NodeId } from "@millrace/protocol";
import { counted } from "@millrace/runtime";
import { hostCount } from "../../image/hosts.js";
import { type MetadataImage, topicConfig } from "../../image/metadata-image.js";
import type { MetadataRecord } from "../../image/metadata-record.js";
import { isDeletingKey } from "../../keys/catalogue.js";
import { capabilityProblem, needsOf } from "../../partitions/capabilities.js";
import { undecidedKeys } from "../../partitions/configuration-problems.js";
import { goalOf } from "../../partitions/partition-state.js";
import { type PlacementOptions, placeableBrokers } from "../../partitions/placement.js";
import { type CommandContext, type CommandOutcome, refusal, unknownBroker } from "../command.js";
import { ReplicaRoom } from "../replica-room.js";
import { Reassignment, type WithDisks } from "../replicas/reassign-partitions.js";
import { brokerChange } from "./broker-session.js";

export interface DrainBrokerRequest extends WithDisks {
  readonly nodeId: NodeId;
  /** False: it may get replicas again; what has left stays where it is. */
  readonly isDraining: boolean;
}

export interface DrainBrokerResponse {
  /** Partitions that are moving away. */
  readonly partitions: number;
}

/** Names that a refusal has room for. */
const NAMES_MAX = 20;

function namesOf(topics: readonly string[]): string {
  const names = topics.slice(0, NAMES_MAX).join(", ");
  return topics.length > NAMES_MAX ? `${names} and ${topics.length - NAMES_MAX} more` : names;
}

/** All replicas of the broker go to others. It may be down; what only it has cannot move then. */
export function drainBroker(
  image: MetadataImage,
  { disks, isDraining, nodeId }: DrainBrokerRequest,
  context: Pick<CommandContext, "doubts"> = {},
): CommandOutcome<DrainBrokerResponse> {
  const broker = image.brokers.get(nodeId);
  if (broker === undefined) {
    return unknownBroker(nodeId);
  }
  if (image.brokers.size === 1) {
    return refusal("POLICY_VIOLATION", `broker ${nodeId} is the only one: add another first`);
  }
  const flag = broker.isDraining === isDraining ? [] : [brokerChange(broker, { isDraining })];
  if (!isDraining) {
    return { ok: true, records: flag, response: { partitions: 0 } };
  }
  const moved = moveAway(image, { disks, nodeId, roomOf: context.doubts?.roomOf }, flag);
  const shortage = moved.ok ? new ReplicaRoom(image, context).take(moved.records) : undefined;
  return shortage === undefined ? moved : refusal(shortage.error, shortage.message ?? "");
}

function moveAway(
  image: MetadataImage,
  {
    disks,
    nodeId,
    roomOf,
  }: Omit<DrainBrokerRequest, "isDraining"> & Pick<PlacementOptions, "roomOf">,
  flag: readonly MetadataRecord[],
): CommandOutcome<DrainBrokerResponse> {
  const differing = undecidedKeys(image).find(isDeletingKey);
  if (differing !== undefined) {
    return refusal(
      "POLICY_VIOLATION",
      `a drain could delete records, because the brokers differ in ${differing}: millrace cluster health names the remedy`,
    );
  }
  const work = new Reassignment(image, { disks, leaving: nodeId, roomOf });
  let partitions = 0;
  const stuck = new Set<string>();
  for (const topic of image.topicsById.values()) {
    for (const partition of topic.partitions) {
      const goal = goalOf(partition);
      if (!goal.includes(nodeId)) {
        continue;
      }
      const choice = work.placement(topic).another(partition, goal, nodeId);
      if (choice.kind === "no room") {
        const name = `${topic.name}-${partition.partition}`;
        return refusal(
          "POLICY_VIOLATION",
          `${name} cannot leave broker ${nodeId}, because ${choice.reason}`,
        );
      }
      if (choice.kind === "no host") {
        stuck.add(topic.name);
        break;
      }
      partitions++;
      work.move(
        partition,
        goal.map((node) => (node === nodeId ? choice.nodeId : node)),
      );
    }
  }
  if (stuck.size > 0) {
    return tooFewBrokers(image, nodeId, stuck);
  }
  return {
    ok: true,
    records: [...flag, ...work.records],
    response: { partitions },
    isDivisible: true,
  };
}

function tooFewBrokers(
  image: MetadataImage,
  nodeId: NodeId,
  stuck: ReadonlySet<string>,
): CommandOutcome<never> {
  const others = placeableBrokers(image).filter((other) => other.nodeId !== nodeId);
  const isTiered = [...stuck].some((name) => needsOf(topicConfig(image, name)).isTiered);
  const topics = `${counted(stuck.size, "topic")} (${namesOf([...stuck])})`;
  return refusal(
    "INVALID_REPLICATION_FACTOR",
    capabilityProblem(image, others, { isTiered }) ??
      `add a broker first: without broker ${nodeId} there are ${hostCount(others)}, too few for the replicas of ${topics}. In a cluster that is to stay this small, give each of them a lower min.insync.replicas (millrace topics alter NAME --set min.insync.replicas=1), and then fewer replicas (millrace topics alter NAME --replication-factor ${others.length})`,
  );
}
