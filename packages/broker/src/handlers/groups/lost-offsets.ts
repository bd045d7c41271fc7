// Finds where a group will continue after a log has lost records that the group had read.

import { positionEpochOf } from "@millrace/groups";
import type { ResponseOf } from "@millrace/protocol";
import type { Needs } from "../../broker-services.js";
import { EpochEnds, hasEnded, hasTrueEpochs, leadersIn } from "../../history/epoch-ends.js";

type Fetched = ResponseOf<"offsetFetch">["partitions"][number];

/** An offset stays as it is while its partition's leader is away. */
export async function beforeLosses(
  broker: Needs<"controller" | "groups" | "nodes">,
  groupId: string,
  offsets: readonly Fetched[],
): Promise<readonly Fetched[]> {
  if (offsets.every(({ offset }) => offset < 0)) {
    return offsets;
  }
  const group = await broker.groups.of(groupId).describe(groupId);
  if (!hasTrueEpochs(group)) {
    return offsets;
  }
  const placeOf = (entry: Fetched) => ({
    ...entry,
    epoch: positionEpochOf(entry, group.type === "share"),
  });
  const leaderOf = leadersIn(broker.controller.image);
  const ended = offsets.map(placeOf).filter((place) => hasEnded(place, leaderOf));
  const ends = EpochEnds.inOwnCluster(broker);
  await ends.ask(ended, leaderOf);
  return offsets.map((entry) => {
    const offset = ends.get(placeOf(entry)) ?? entry.offset;
    return offset < entry.offset ? { ...entry, offset, progress: null, pages: undefined } : entry;
  });
}
