// Chooses the brokers that give up their work because links between brokers fail. Pure.
//
// The failing links form a graph, and each link needs one unfit end. The broker with the most
// failing links is taken out first, until none is left. A broker that no other reaches thus explains
// all failures alone. For a single broken link either end would do, and the choice must be stable.

import type { BrokerCondition, BrokerFault, LinkState, NodeId } from "@millrace/protocol";
import type { BrokerImage, MetadataImage } from "../image/metadata-image.js";
import { compareInOrder } from "../partitions/compare-in-order.js";

export interface LinkFacts {
  /** The latest report of each broker whose heartbeats arrive. */
  readonly conditions: ReadonlyMap<NodeId, BrokerCondition>;
  readonly controllerId: NodeId;
  /** The brokers that have been fenced for so long that all reports about them are newer. */
  readonly longFenced: ReadonlySet<NodeId>;
}

/** One broker's report about another. */
interface Link {
  readonly from: NodeId;
  readonly to: NodeId;
  readonly state: LinkState;
}

/** @param unfit the brokers that have another fault, so that their links do not matter */
export function findLinkFaults(
  image: MetadataImage,
  facts: LinkFacts,
  unfit: ReadonlySet<NodeId>,
): ReadonlyMap<NodeId, BrokerFault> {
  const { conditions, controllerId, longFenced } = facts;
  const all = currentLinks(image, conditions);
  const reached = new Set(all.flatMap(({ state, to }) => (state === "reached" ? [to] : [])));
  // A broker that shows no sign of life is simply down.
  const runs = (nodeId: NodeId): boolean => conditions.has(nodeId) || reached.has(nodeId);
  const faults = new Map<NodeId, BrokerFault>();
  const isOpen = (nodeId: NodeId): boolean => !unfit.has(nodeId) && !faults.has(nodeId);
  for (;;) {
    const failing = all.filter(
      ({ from, state, to }) => state !== "reached" && runs(to) && isOpen(from) && isOpen(to),
    );
    const worst = worstBroker(image, failing, controllerId);
    if (worst === undefined) {
      break;
    }
    const kind = reached.has(worst) ? "broken-link" : "unreachable";
    faults.set(worst, { kind, peers: peersOf(failing, worst) });
  }
  // Such a broker responds to others, but its heartbeats do not arrive.
  for (const nodeId of [...longFenced].filter((id) => reached.has(id) && isOpen(id))) {
    faults.set(nodeId, { kind: "broken-link", peers: [controllerId] });
  }
  return faults;
}

/** Returns the reported links, without those to a former incarnation or to a stopping broker. */
function currentLinks({ brokers }: MetadataImage, conditions: LinkFacts["conditions"]): Link[] {
  const isStaying = (nodeId: NodeId): boolean => brokers.get(nodeId)?.isShuttingDown === false;
  // The others need a moment to notice that a frozen broker responds again.
  const stateOf = (to: NodeId, state: LinkState): LinkState =>
    state === "unreached" && conditions.get(to)?.wasFrozen === true ? "doubtful" : state;
  return [...conditions].flatMap(([from, { links }]) =>
    links
      .filter(({ brokerEpoch, nodeId }) => brokers.get(nodeId)?.brokerEpoch === brokerEpoch)
      .filter(({ nodeId }) => isStaying(from) && isStaying(nodeId))
      .map(({ nodeId: to, state }) => ({ from, to, state: stateOf(to, state) })),
  );
}

/** Returns the other ends of a broker's links, in the order of their ids. */
function peersOf(links: readonly Link[], nodeId: NodeId): NodeId[] {
  const ends = links.flatMap(({ from, to }) =>
    from === nodeId ? [to] : to === nodeId ? [from] : [],
  );
  return [...new Set(ends)].sort((one, other) => one - other);
}

const hasLinkFault = (broker: BrokerImage | undefined): boolean =>
  broker?.fault?.kind === "unreachable" || broker?.fault?.kind === "broken-link";

/** Returns the broker that explains the most broken links; undefined if no link is broken. */
function worstBroker(
  { brokers }: MetadataImage,
  failing: readonly Link[],
  controllerId: NodeId,
): NodeId | undefined {
  // A doubt does not begin a fault, but a fault ends only when the link is known to work.
  const broken = failing.filter(
    ({ from, state, to }) =>
      state === "unreached" ||
      brokers.get(from)?.fault?.peers.includes(to) === true ||
      hasLinkFault(brokers.get(to)),
  );
  const scoreOf = (nodeId: NodeId): number[] => [
    peersOf(broken, nodeId).length,
    // The work stays where it has moved to, also if the link fails again and again.
    Number(brokers.get(nodeId)?.fault !== undefined || brokers.get(nodeId)?.isFenced === true),
    // The reports of one fault do not all arrive at the same moment.
    peersOf(failing, nodeId).length,
    // A change of the controller would cost an election.
    Number(nodeId !== controllerId),
    broken.filter(({ to }) => to === nodeId).length,
    nodeId,
  ];
  const ends = new Set(broken.flatMap(({ from, to }) => [from, to]));
  const scored = [...ends].map((nodeId) => ({ nodeId, score: scoreOf(nodeId) }));
  return scored.sort((one, other) => compareInOrder(other.score, one.score))[0]?.nodeId;
}
