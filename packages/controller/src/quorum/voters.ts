// Which nodes shall vote on the metadata log: three, as soon as three brokers are there, and five
// if an operator asked for them. Two would be worse than one, since both would be needed. Pure.

import type { NodeId } from "@millrace/protocol";
import type { Voter } from "@millrace/raft";
import { hostOf } from "../image/hosts.js";
import type { BrokerImage, MetadataImage } from "../image/metadata-image.js";
import { hasVoters } from "../image/metadata-version.js";
import { compareInOrder } from "../partitions/compare-in-order.js";
import { fitnessOf, isSound } from "../partitions/fitness.js";
import { mayVote, possibleVoters } from "../partitions/possible-voters.js";

/** The controller's knowledge of the brokers that is not in the metadata. */
export interface Contacts {
  /**
   * The brokers that have sent a heartbeat to this controller. Only they can become voters: the
   * metadata may show a dead broker as running, and a quorum that has lost its majority cannot
   * undo the change.
   */
  readonly heard: ReadonlySet<NodeId>;
  /** Brokers that have been down too long to wait for them. */
  readonly dead: ReadonlySet<NodeId>;
}

/**
 * The voters after the next change towards what they should be; undefined: none is due now. A
 * working voter leaves only after its successor has joined, unless no successor can be expected. The
 * first voter gets its companions at once.
 */
export function nextVoters(
  image: MetadataImage,
  controllerId: NodeId,
  { heard, dead }: Contacts,
): readonly Voter[] | undefined {
  const { voters } = image;
  if (!hasVoters(image)) {
    return undefined;
  }
  const ready = [...image.brokers.values()].filter(
    (broker) => isReady(broker) && heard.has(broker.nodeId) && broker.nodeId !== controllerId,
  );
  const candidate = bestCandidate(image, voters, ready);
  const draining = voters.find(({ nodeId }) => image.brokers.get(nodeId)?.isDraining);
  if (voters.length === 1) {
    const third = candidate && bestCandidate(image, [...voters, candidate], ready);
    if (candidate !== undefined && third !== undefined) {
      return [...voters, candidate, third];
    }
    return candidate !== undefined && draining !== undefined ? [...voters, candidate] : undefined;
  }
  const gone = voters.find((voter) => isGone(image, voter));
  if (gone !== undefined) {
    return voters.filter((voter) => voter !== gone);
  }
  // The voters must not become fewer only because a broker restarts at this moment.
  const isCandidateAwaited = possibleVoters(image).some(({ nodeId }) => !dead.has(nodeId));
  if (draining !== undefined) {
    // A draining broker still votes, so its successor comes first: another voter may fail meanwhile.
    return isCandidateAwaited && voters.length % 2 === 1
      ? candidate && [...voters, candidate]
      : voters.filter((voter) => voter !== draining);
  }
  if (voters.length % 2 === 1) {
    return candidate && spreadVoters(image, { candidate, controllerId, ready });
  }
  if (candidate !== undefined) {
    return [...voters, candidate];
  }
  // An even number bears no more failures than one less. But three never become five again by
  // themselves, as one becomes three.
  return isCandidateAwaited && voters.length > 2
    ? undefined
    : withoutSpareVoter(image, controllerId, heard);
}

/** Returns the voters without the follower that the quorum needs least. */
function withoutSpareVoter(
  image: MetadataImage,
  controllerId: NodeId,
  heard: Contacts["heard"],
): readonly Voter[] {
  const { brokers, voters } = image;
  const costOf = (voter: Voter): readonly number[] => [
    Number(!isSound(brokers.get(voter.nodeId))),
    Number(!heard.has(voter.nodeId)),
    ...crowding(image, voters, voter),
  ];
  const spare = voters
    .filter(({ nodeId }) => nodeId !== controllerId)
    .sort((one, other) => compareInOrder(costOf(one), costOf(other)))
    .at(-1);
  return voters.filter((voter) => voter !== spare);
}

interface Spreading {
  readonly candidate: Voter;
  readonly controllerId: NodeId;
  readonly ready: readonly BrokerImage[];
}

/**
 * Returns the voters with the candidate in the place of one that shares its host or its rack with
 * more voters than the candidate would. All voters must be ready for that.
 */
function spreadVoters(
  image: MetadataImage,
  { candidate, controllerId, ready }: Spreading,
): readonly Voter[] | undefined {
  const { voters } = image;
  const followers = voters.filter(({ nodeId }) => nodeId !== controllerId);
  const areAllReady = followers.every((voter) =>
    ready.some(({ nodeId }) => nodeId === voter.nodeId),
  );
  const crowded = followers.findLast((voter) => {
    const staying = voters.filter((other) => other !== voter);
    return compareInOrder(crowding(image, staying, voter), crowding(image, staying, candidate)) > 0;
  });
  return areAllReady && crowded
    ? [...voters.filter((voter) => voter !== crowded), candidate]
    : undefined;
}

/**
 * The voters after the next step from these to those; undefined: they are the same. `controllerId`
 * leaves last.
 */
export function stepTowards(
  current: readonly Voter[],
  target: readonly Voter[],
  controllerId: NodeId,
): readonly Voter[] | undefined {
  const joining = target.filter((voter) => !includes(current, voter));
  const leaving = current.filter((voter) => !includes(target, voter));
  const [first] = joining;
  if (first !== undefined) {
    return current.length === 1 && leaving.length === 0 ? target : [...current, first];
  }
  const next = leaving.find(({ nodeId }) => nodeId !== controllerId) ?? leaving[0];
  return next === undefined ? undefined : current.filter((voter) => voter !== next);
}

/** Returns the voters with a steady broker in the place of a dead one; undefined: there is none. */
export function votersReplacing(
  image: MetadataImage,
  dead: Voter,
  isSteady: (nodeId: NodeId) => boolean,
): readonly Voter[] | undefined {
  const staying = image.voters.filter(({ nodeId }) => nodeId !== dead.nodeId);
  const ready = [...image.brokers.values()].filter(
    (broker) => isReady(broker) && isSteady(broker.nodeId),
  );
  const candidate = bestCandidate(image, staying, ready);
  // An even number of voters is in the middle of another change.
  return candidate && image.voters.length % 2 === 1 ? [...staying, candidate] : undefined;
}

const includes = (voters: readonly Voter[], { nodeId, directoryId }: Voter): boolean =>
  voters.some((voter) => voter.nodeId === nodeId && voter.directoryId === directoryId);

/** It will not come back: it was removed, or has another disk now. */
function isGone({ brokers }: MetadataImage, { nodeId, directoryId }: Voter): boolean {
  const broker = brokers.get(nodeId);
  return broker === undefined || broker.directoryId !== directoryId;
}

/** Returns the numbers of the other voters on a node's host, and in its rack. */
function crowding(
  { brokers }: MetadataImage,
  voters: readonly Voter[],
  { nodeId }: Voter,
): readonly number[] {
  const own = brokers.get(nodeId);
  const others = voters.flatMap((voter) =>
    voter.nodeId === nodeId ? [] : (brokers.get(voter.nodeId) ?? []),
  );
  return [
    others.filter((other) => own !== undefined && hostOf(other) === hostOf(own)).length,
    others.filter(({ rack }) => rack !== null && rack === own?.rack).length,
  ];
}

/** Prefers the host with the fewest voters, then the rack with the fewest, then the lowest id. */
function bestCandidate(
  image: MetadataImage,
  voters: readonly Voter[],
  ready: readonly BrokerImage[],
): Voter | undefined {
  const costOf = (broker: BrokerImage): number[] => [
    ...crowding(image, voters, broker),
    broker.nodeId,
  ];
  const [best] = ready
    .filter(({ nodeId }) => !voters.some((voter) => voter.nodeId === nodeId))
    .sort((one, other) => compareInOrder(costOf(one), costOf(other)));
  return best && { nodeId: best.nodeId, directoryId: best.directoryId };
}

/** It has said so since it started: its disk has the metadata. */
const isReady = (broker: BrokerImage): boolean =>
  fitnessOf(broker) === "fit" && mayVote(broker) && broker.heardBrokerEpoch === broker.brokerEpoch;
