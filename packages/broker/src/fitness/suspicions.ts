// The faults that this broker sees by itself, and that its metadata does not show.

import type { ClusterMetadata, ClusterProblem } from "@millrace/controller";
import { faultCode, isFault, isSound } from "@millrace/controller";
import type { DiskCondition, NodeId } from "@millrace/protocol";
import { diskProblem, isImpaired } from "./disk-problems.js";
import type { OwnFitness } from "./own-fitness.js";

const OUTDATED =
  "Other brokers may lead in its place, so the rest of this report may be outdated: ask another broker.";

/** Returns them as problems of health. */
export function suspicions(fitness: OwnFitness, controller: ClusterMetadata): ClusterProblem[] {
  const { image, nodeId: ownId } = controller;
  const { fault, isOutdated, faultTimeoutMs, whyUnfit } = fitness;
  const isRecorded = (nodeId: NodeId): boolean => isFault(image.brokers.get(nodeId)?.fault);
  const own: ClusterProblem[] = isOutdated
    ? [
        {
          code: fault === undefined ? "cut-off" : faultCode(fault),
          severity: "error",
          message: `${whyUnfit}. ${OUTDATED}`,
        },
      ]
    : [];
  const disks = [...impairedDisks(fitness, ownId)]
    .filter(([nodeId]) => !isRecorded(nodeId) && !(nodeId === ownId && fault !== undefined))
    .map(([nodeId, disk]) => diskProblem(nodeId, disk, faultTimeoutMs));
  // The controller records such a fault only after the whole fault timeout.
  const unreached = fitness.links.unconfirmed
    .filter((nodeId) => isSound(image.brokers.get(nodeId)))
    .map((nodeId) => notReachedYet(nodeId, ownId));
  return [...own, ...disks, ...unreached];
}

const notReachedYet = (nodeId: NodeId, ownId: NodeId): ClusterProblem => ({
  code: "unreachable",
  severity: "warning",
  message: `Broker ${nodeId} has registered, but broker ${ownId} has not reached it yet. If this lasts, check its --node-url, the DNS answer for that name, and firewalls.`,
});

/**
 * Checks the running brokers now, and returns those that a stop of another broker could not rely on.
 * The controller needs a few seconds to record a fault, and `safe-to-stop` must not say yes then.
 */
export async function findUnreliable(
  fitness: OwnFitness,
  { image, nodeId: ownId }: ClusterMetadata,
): Promise<NodeId[]> {
  const running = [...image.brokers.values()].filter(({ isFenced }) => !isFenced);
  const unresponsive = await fitness.links.findUnresponsive(running.map(({ nodeId }) => nodeId));
  const stalled = [...impairedDisks(fitness, ownId)]
    .filter(
      ([, { error, pendingMs }]) => error !== undefined || pendingMs >= fitness.faultTimeoutMs,
    )
    .map(([nodeId]) => nodeId);
  return [...unresponsive, ...stalled];
}

function impairedDisks(fitness: OwnFitness, ownId: NodeId): ReadonlyMap<NodeId, DiskCondition> {
  const others = Array.from(fitness.links.reports, ([nodeId, { disk }]) => [nodeId, disk] as const);
  const all = [[ownId, fitness.disk] as const, ...others];
  return new Map(all.filter(([, disk]) => isImpaired(disk, fitness.faultTimeoutMs)));
}
