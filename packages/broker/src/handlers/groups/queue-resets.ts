// Prepares the reset of a queue with what its partitions' leaders know.

import { type CommitRequest, positionEpochOf } from "@millrace/groups";
import type { LeaderEpoch, Offset, RequestOf } from "@millrace/protocol";
import type { Needs } from "../../broker-services.js";
import { EpochEnds, hasEnded, leadersIn } from "../../history/epoch-ends.js";
import type { PartitionName } from "../../util/partition-map.js";

type Start = PartitionName & { readonly offset: Offset };

const NAMED_MAX = 20;

const keyOf = ({ partition, topicId }: PartitionName): string => `${topicId} ${partition}`;

/**
 * Adds the present leader epoch to each start, so that the queue finds out if the records before it
 * are lost. A start beyond its log gets none, and neither does one whose leader is away.
 */
export async function withEpochs<Each extends Start>(
  broker: Needs<"controller" | "nodes" | "runtime">,
  groupId: string,
  starts: readonly Each[],
): Promise<(Each & { readonly epoch: LeaderEpoch })[]> {
  const leaderOf = leadersIn(broker.controller.image);
  const places = starts.map((start) => ({ ...start, epoch: leaderOf(start)?.leaderEpoch ?? -1 }));
  const ends = EpochEnds.inOwnCluster(broker);
  await ends.ask(places, leaderOf);
  const unchecked = places.flatMap((place) => {
    const topic = broker.controller.image.topicsById.get(place.topicId);
    const isUnchecked = topic !== undefined && place.offset > 0 && ends.get(place) === undefined;
    return isUnchecked ? `${topic.name}-${place.partition}` : [];
  });
  if (unchecked.length > 0) {
    broker.runtime.logger.warn(
      { group: groupId, partitions: unchecked.slice(0, NAMED_MAX), count: unchecked.length },
      "the reset of a queue finds no leader in some partitions, so it could not notice if those logs lost their ends; repeat the reset when the leaders are back",
    );
  }
  return places.map((place) => {
    const endOffset = ends.get(place) ?? -1;
    const isInLog = Number.isFinite(endOffset) && place.offset <= endOffset;
    return isInLog ? place : { ...place, epoch: -1 };
  });
}

/** A queue that is moved forward keeps the state of the jobs beyond its new offset. */
export async function queueResetOf(
  broker: Needs<"controller" | "extensions" | "groups" | "nodes" | "runtime">,
  { groupId, partitions }: RequestOf<"offsetCommit">,
): Promise<Pick<CommitRequest, "keptJobs" | "positionEpochs">> {
  const coordinator = broker.groups.of(groupId);
  const query = { groupId, withProgress: true, knowsFailures: true };
  const { queueDefaults } = await coordinator.fetchOffsets({ ...query, partitions: [] });
  if (queueDefaults === undefined) {
    return {};
  }
  const offsets = new Map(partitions.map((it) => [keyOf(it), it.offset]));
  const leaderOf = leadersIn(broker.controller.image);
  const ends = EpochEnds.inOwnCluster(broker);
  const readMoved = async () =>
    (await coordinator.fetchOffsets({ ...query, partitions: null })).partitions
      .filter((position) => (offsets.get(keyOf(position)) ?? -1) > position.offset)
      .map((position) => ({ ...position, epoch: positionEpochOf(position, true) }));
  const ended = (await readMoved()).filter((it) => hasEnded(it, leaderOf));
  const [starts] = await Promise.all([
    withEpochs(broker, groupId, partitions),
    ends.ask(ended, leaderOf),
  ]);
  // The positions may have changed while the leaders responded.
  const kept = (await readMoved()).flatMap((position) => {
    const offset = offsets.get(keyOf(position)) ?? -1;
    const jobs = broker.extensions.queueFrom?.(position, offset, ends.get(position));
    return jobs === undefined ? [] : [[keyOf(position), jobs] as const];
  });
  return {
    keptJobs: new Map(kept),
    positionEpochs: new Map(starts.map((start) => [keyOf(start), start.epoch])),
  };
}
