// How much a broker can be relied on, according to the metadata. Elections, placement, the choice of
// voters, the balancer, `safe-to-stop`, readiness and health all ask these functions. The controller
// writes the facts behind them: a session that has ended, or a fault (`fitness/find-faults.ts`). Pure.

import type { BrokerFault, NodeId } from "@millrace/protocol";
import {
  type BrokerImage,
  type MetadataImage,
  minInsyncReplicas,
  type PartitionImage,
} from "../image/metadata-image.js";
import { CONSUMER_OFFSETS_TOPIC } from "../image/metadata-topic.js";

/**
 * From best to worst:
 *
 * | fitness | meaning | in the ISR | leads |
 * | --- | --- | --- | --- |
 * | `fit` | It works. | yes | yes |
 * | `recovering` | A fault has ended a short time ago. | yes | if no fit replica can |
 * | `unfit` | It runs, but has a fault or a full disk. | if the ISR is too small without it | if no other replica can |
 * | `down` | It is fenced, stopping or unknown. | no | no |
 */
export const fitnessLevels = ["fit", "recovering", "unfit", "down"] as const;

export type Fitness = (typeof fitnessLevels)[number];

/** The fault of a broker whose quiet period runs. */
export const RECOVERING: BrokerFault = { kind: "recovering", peers: [] };

export function fitnessOf(broker: BrokerImage | undefined): Fitness {
  if (broker === undefined || !isActive(broker)) {
    return "down";
  }
  if (broker.isDiskFull || isFault(broker.fault)) {
    return "unfit";
  }
  return broker.fault === undefined ? "fit" : "recovering";
}

/** Whether this is a fault that has not ended. */
export const isFault = (fault: BrokerFault | undefined): fault is BrokerFault =>
  fault !== undefined && fault.kind !== "recovering";

/** Whether the broker runs, and is not about to stop. */
export const isActive = (broker: BrokerImage | undefined): boolean =>
  broker !== undefined && !broker.isFenced && !broker.isShuttingDown;

/** Whether the broker runs without a fault. One with a full disk counts, because it can vote. */
export const isSound = (broker: BrokerImage | undefined): boolean =>
  isActive(broker) && !isFault(broker?.fault);

/** Whether the broker may get replicas, and be in every ISR. */
export const takesRecords = (broker: BrokerImage | undefined): boolean =>
  isSound(broker) && broker?.isDiskFull === false;

/**
 * Whether the partition can commit nothing without replicas on full disks, although it stores the
 * deletions of groups and the removals of jobs, which free those disks.
 */
export function needsFullDisks(image: MetadataImage, partition: PartitionImage): boolean {
  if (image.topicsById.get(partition.topicId)?.name !== CONSUMER_OFFSETS_TOPIC) {
    return false;
  }
  const others = partition.replicas.filter((nodeId) => {
    const broker = image.brokers.get(nodeId);
    return isActive(broker) && broker?.isDiskFull === false;
  });
  return others.length < minInsyncReplicas(image, partition);
}

/**
 * Whether a replica that has caught up may join the ISR. A broker with a fault may do so where too
 * few replicas are in sync, because slow writes are better than none.
 */
export function mayJoinIsr(
  image: MetadataImage,
  partition: PartitionImage,
  nodeId: NodeId,
  isBelowMinimum: boolean,
): boolean {
  const broker = image.brokers.get(nodeId);
  const hasRoom = (): boolean => broker?.isDiskFull === false || needsFullDisks(image, partition);
  return takesRecords(broker) || (isBelowMinimum && isActive(broker) && hasRoom());
}

/**
 * Whether clients and other brokers still need the broker. One with a fault is needed only while it
 * leads a partition. Requests that go to every broker leave the others out, and so never wait for them.
 */
export const isInService = ({ topicsById }: MetadataImage, broker: BrokerImage): boolean =>
  !broker.isFenced &&
  (!isFault(broker.fault) ||
    [...topicsById.values()].some(({ partitions }) =>
      partitions.some(({ leader }) => leader === broker.nodeId),
    ));

/** Returns the ids of the brokers for which `isInService` holds. */
export const brokersInService = (image: MetadataImage): NodeId[] =>
  [...image.brokers.values()].filter((it) => isInService(image, it)).map(({ nodeId }) => nodeId);
