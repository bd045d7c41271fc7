// Which nodes shall vote on the metadata log: three, as soon as three brokers are there, and five
// if an operator asked for them. Two would be worse than one, since both would be needed. Pure.

import type { NodeId } from "@millrace/protocol";
import type { Voter } from "@millrace/raft";
import type { BrokerImage, MetadataImage } from "../image/metadata-image.js";
import { hasVoters, VOTERS_VERSION } from "../image/metadata-version.js";

const VOTERS_WANTED = 3;

/**
 * The voters after the next step towards what they should be; undefined: they are. One comes or
 * goes at a time, but the first one gets all its companions at once.
 * @param heard brokers that gave a heartbeat to this controller. An earlier controller's
 *   knowledge may be outdated, and without a working majority nothing could remove the new voters
 *   again.
 */
export function nextVoters(
  image: MetadataImage,
  controllerId: NodeId,
  heard: ReadonlySet<NodeId>,
): readonly Voter[] | undefined {
  const { voters } = image;
  if (!hasVoters(image)) {
    return undefined;
  }
  const candidates = candidatesFor(image, controllerId, heard);
  const [candidate] = candidates;
  if (voters.length === 1) {
    const wanted = VOTERS_WANTED - 1;
    return candidates.length < wanted ? undefined : [...voters, ...candidates.slice(0, wanted)];
  }
  const gone = voters.find((voter) => isGone(image, voter));
  if (gone !== undefined) {
    return voters.filter((voter) => voter !== gone);
  }
  if (voters.length % 2 === 1) {
    return undefined;
  }
  // An even number bears no more failures than one less.
  const spare = voters.findLast(({ nodeId }) => nodeId !== controllerId);
  return candidate === undefined
    ? voters.filter((voter) => voter !== spare)
    : [...voters, candidate];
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

const includes = (voters: readonly Voter[], { nodeId, directoryId }: Voter): boolean =>
  voters.some((voter) => voter.nodeId === nodeId && voter.directoryId === directoryId);

/** It will not come back: it was removed, or is about to be, or has another disk now. */
function isGone({ brokers }: MetadataImage, { nodeId, directoryId }: Voter): boolean {
  const broker = brokers.get(nodeId);
  return broker === undefined || broker.directoryId !== directoryId || broker.isDraining;
}

/**
 * Brokers that work and do not vote: those of another rack than the voters first, then by number.
 */
function candidatesFor(
  image: MetadataImage,
  controllerId: NodeId,
  heard: ReadonlySet<NodeId>,
): readonly Voter[] {
  const { brokers, voters } = image;
  const racks = new Set(voters.map(({ nodeId }) => brokers.get(nodeId)?.rack));
  const isNear = ({ rack }: BrokerImage): number => (rack !== null && racks.has(rack) ? 1 : 0);
  return [...brokers.values()]
    .filter((broker) => isReady(broker) && heard.has(broker.nodeId))
    .filter(({ nodeId }) => nodeId !== controllerId)
    .filter(({ nodeId }) => !voters.some((voter) => voter.nodeId === nodeId))
    .sort((one, other) => isNear(one) - isNear(other) || one.nodeId - other.nodeId)
    .map(({ nodeId, directoryId }) => ({ nodeId, directoryId }));
}

/** It has said so since it started: its disk has the metadata. */
const isReady = (broker: BrokerImage): boolean =>
  !broker.isFenced &&
  !broker.isShuttingDown &&
  !broker.isDraining &&
  !broker.isDiskFull &&
  broker.maxMetadataVersion >= VOTERS_VERSION &&
  broker.heardBrokerEpoch === broker.brokerEpoch;
