// Warns that a list is incomplete, because a node does not respond.

import type { ClusterTraffic } from "millrace";
import type { JSX } from "preact";
import { Problem } from "../ui/bits.js";

/** A node that leads nothing any more has nothing that the others lack. */
const silentOf = ({ cluster, nodes }: ClusterTraffic): ClusterTraffic["cluster"]["brokers"] =>
  cluster.brokers.filter(
    ({ leaderCount }, index) => nodes[index] === undefined && leaderCount !== 0,
  );

export const isWhole = (traffic: ClusterTraffic): boolean => silentOf(traffic).length === 0;

/** `effect`: what that does to the list. */
export function SilentNodes({
  traffic,
  effect,
}: {
  readonly traffic: ClusterTraffic | undefined;
  readonly effect: string;
}): JSX.Element | null {
  const silent = traffic === undefined ? [] : silentOf(traffic);
  const nodeIds = silent.map(({ nodeId }) => nodeId).join(", ");
  return silent.length === 0 ? null : (
    <Problem error={`No response from node ${nodeIds}: ${effect}.`} />
  );
}
