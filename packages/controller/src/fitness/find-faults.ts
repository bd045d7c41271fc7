// Decides which brokers are unfit, from three facts that each broker reports with its heartbeats:
// how its disk works, which brokers it reaches, and thereby which brokers reach it. Pure.
//
// The judgement is always relative. A disk is faulty only if most other disks are far better, so a
// load that slows all brokers moves nothing. Of two brokers that cannot reach each other exactly
// one is unfit, so the remaining brokers all reach each other.

import type { BrokerCondition, BrokerFault, DiskCondition, NodeId } from "@millrace/protocol";
import type { MetadataImage } from "../image/metadata-image.js";
import { findLinkFaults, type LinkFacts } from "./link-faults.js";

/** A disk has stalled if its oldest operation takes this many times the others' longest. */
const STALLED_FACTOR = 4;
/** A disk is slow if its syncs take this many times the others'. */
const SLOW_FACTOR = 10;
/** A shorter period of slow syncs is normal, for example while a large file is deleted. */
export const SLOW_DISK_MS = 3_000;
const FAULT_TIMEOUT_MS_MIN = 3_000;

/**
 * Returns the time after which a disk operation or a silent link counts as failed. It is longer
 * than a session, so a broker whose whole process has stopped is fenced first.
 */
export const faultTimeoutOf = (sessionTimeoutMs: number): number =>
  Math.max(FAULT_TIMEOUT_MS_MIN, 1.5 * sessionTimeoutMs);

export interface Facts extends LinkFacts {
  /** The result of `faultTimeoutOf`. */
  readonly faultTimeoutMs: number;
}

/** Returns the fault of each unfit broker. */
export function findFaults(image: MetadataImage, facts: Facts): ReadonlyMap<NodeId, BrokerFault> {
  const faults = new Map<NodeId, BrokerFault>();
  for (const [nodeId, { disk }] of facts.conditions) {
    const others = othersOf(facts.conditions, nodeId);
    const { error } = disk;
    const known = image.brokers.get(nodeId)?.fault;
    if (error !== undefined && areMost(others, (other) => other.error === undefined)) {
      faults.set(nodeId, { kind: "stalled-disk", peers: [], error });
    } else if (isSlow(disk, others) && !isReceivingReplicas(image, nodeId)) {
      faults.set(nodeId, { kind: "slow-disk", peers: [] });
    } else if (hasStalled(disk, others, facts.faultTimeoutMs)) {
      faults.set(nodeId, { kind: "stalled-disk", peers: [] });
    } else if (isDiskFault(known) && lacksProof(disk, others)) {
      faults.set(nodeId, known);
    }
  }
  return new Map([...faults, ...findLinkFaults(image, facts, new Set(faults.keys()))]);
}

const othersOf = (conditions: ReadonlyMap<NodeId, BrokerCondition>, own: NodeId): DiskCondition[] =>
  [...conditions].flatMap(([nodeId, { disk }]) => (nodeId === own ? [] : [disk]));

const areMost = (disks: readonly DiskCondition[], isBetter: (disk: DiskCondition) => boolean) =>
  disks.filter(isBetter).length * 2 > disks.length;

const isDiskFault = (fault: BrokerFault | undefined): fault is BrokerFault =>
  fault?.kind === "slow-disk" || fault?.kind === "stalled-disk";

/** A fault ends on proof that the disk works, or when the other disks are no better. */
const lacksProof = (disk: DiskCondition, others: readonly DiskCondition[]): boolean =>
  disk.isInDoubt === true &&
  areMost(others, ({ error, slowForMs }) => error === undefined && slowForMs < SLOW_DISK_MS);

const hasStalled = (
  { pendingMs }: DiskCondition,
  others: readonly DiskCondition[],
  faultTimeoutMs: number,
): boolean =>
  pendingMs >= faultTimeoutMs &&
  areMost(others, ({ longestMs }) => longestMs * STALLED_FACTOR <= pendingMs);

/** An idle disk proves nothing, and a slow disk that has stopped altogether counts as stalled. */
const isSlow = (
  { pendingMs, slowForMs, syncMs }: DiskCondition,
  others: readonly DiskCondition[],
): boolean =>
  slowForMs >= SLOW_DISK_MS &&
  pendingMs < syncMs * STALLED_FACTOR &&
  areMost(others, (other) => other.syncMs > 0 && other.syncMs * SLOW_FACTOR <= syncMs);

/** A move writes as much as the disk takes, so slow syncs are expected during it. */
const isReceivingReplicas = ({ topicsById }: MetadataImage, nodeId: NodeId): boolean =>
  [...topicsById.values()].some(({ partitions }) =>
    partitions.some(({ addingReplicas }) => addingReplicas.includes(nodeId)),
  );
