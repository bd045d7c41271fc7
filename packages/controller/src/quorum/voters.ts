// Which nodes shall vote on the metadata log: three, as soon as three brokers are there, and five
// if an operator asked for them. Two would be worse than one, since both would be needed. Pure.

import type { NodeId } from "@millrace/protocol";
import type { Voter } from "@millrace/raft";
import { hostOf } from "../image/hosts.js";
import type { BrokerImage, MetadataImage } from "../image/metadata-image.js";
import { hasVoters } from "../image/metadata-version.js";
import { isActive } from "../partitions/partition-state.js";
import { mayVote, possibleVoters } from "../partitions/possible-voters.js";

/** What the controller knows of the brokers beyond the metadata. */
export interface Contacts {
  /**
   * Brokers that gave a heartbeat to this controller. An earlier controller's knowledge may be
   * outdated, and without a working majority nothing could remove the new voters again.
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
  const spare = voters.findLast(({ nodeId }) => nodeId !== controllerId);
  return isCandidateAwaited && voters.length > 2
    ? undefined
    : voters.filter((voter) => voter !== spare);
}

interface Spreading {
  readonly candidate: Voter;
  readonly controllerId: NodeId;
  readonly ready: readonly BrokerImage[];
}

/** Returns the voters with the candidate in the place of one on a crowded host, if all are ready. */
function spreadVoters(
  image: MetadataImage,
  { candidate, controllerId, ready }: Spreading,
): readonly Voter[] | undefined {
  const { voters } = image;
  const followers = voters.filter(({ nodeId }) => nodeId !== controllerId);
  const areAllReady = followers.every((voter) =>
    ready.some(({ nodeId }) => nodeId === voter.nodeId),
  );
  const crowded = followers.findLast(
    (voter) => votersBeside(image, voters, voter) > votersBeside(image, voters, candidate) + 1,
  );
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

/** Returns the number of voters on a node's host, including the node if it votes. */
function votersBeside(
  { brokers }: MetadataImage,
  voters: readonly Voter[],
  { nodeId }: Voter,
): number {
  const [own, ...others] = [nodeId, ...voters.map((voter) => voter.nodeId)].map((id) => {
    const broker = brokers.get(id);
    return broker === undefined ? id : hostOf(broker);
  });
  return others.filter((host) => host === own).length;
}

/** Prefers the host with the fewest voters, then a rack without voters, then the lowest id. */
function bestCandidate(
  image: MetadataImage,
  voters: readonly Voter[],
  ready: readonly BrokerImage[],
): Voter | undefined {
  const racks = new Set(voters.map(({ nodeId }) => image.brokers.get(nodeId)?.rack));
  const isNear = ({ rack }: BrokerImage): number => (rack !== null && racks.has(rack) ? 1 : 0);
  const [best] = ready
    .filter(({ nodeId }) => !voters.some((voter) => voter.nodeId === nodeId))
    .sort(
      (one, other) =>
        votersBeside(image, voters, one) - votersBeside(image, voters, other) ||
        isNear(one) - isNear(other) ||
        one.nodeId - other.nodeId,
    );
  return best && { nodeId: best.nodeId, directoryId: best.directoryId };
}

/** It has said so since it started: its disk has the metadata. */
const isReady = (broker: BrokerImage): boolean =>
  isActive(broker) && mayVote(broker) && broker.heardBrokerEpoch === broker.brokerEpoch;
