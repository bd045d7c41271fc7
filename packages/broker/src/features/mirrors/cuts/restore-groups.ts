// Gives the followed groups their positions at the cut. A later position would skip inputs whose
// outputs the rewind has removed.

import { isMillraceError } from "@millrace/protocol";
import { keyOf } from "../../../cuts/cut.js";
import { inParallel } from "../../../partitions/in-parallel.js";
import { groupBy } from "../../../util/group-by.js";
import type { GroupOffset } from "../own-cluster.js";
import type { Round } from "../plan/round.js";
import { type StoredCut, topicsAtCut } from "./stored-cut.js";

export async function restoreGroups(round: Round, cut: StoredCut): Promise<void> {
  if (!round.mirror.copiesGroups) {
    return;
  }
  const { own } = round;
  const atCut = topicsAtCut(cut, round.image, round.mirror);
  const rewound = new Set(round.topics("copying").map(({ topic }) => topic.topicId));
  const stored = cut.positions.filter(({ topicId }) => atCut.has(topicId));
  const positions = new Map(groupBy(stored, ({ groupId }) => groupId));
  const ownGroups = new Set(cut.ownGroups);
  const here = new Map(
    (await own.groups()).map(({ groupId, type }) => [groupId, type === "share"]),
  );
  const restore = async (groupId: string): Promise<void> => {
    const wanted = positions.get(groupId) ?? [];
    const current = here.has(groupId) ? await own.offsets(groupId) : [];
    const named = new Set(wanted.map(keyOf));
    const later = current.filter((it) => rewound.has(it.topicId) && !named.has(keyOf(it)));
    if (wanted.length === 0 && later.length > 0 && later.length === current.length) {
      // The group began after the cut, so its next start is its first.
      return await own.deleteGroup(groupId);
    }
    const startOf = ({ partition, topicId }: GroupOffset): number =>
      atCut.get(topicId)?.partitions[partition]?.startOffset ?? 0;
    const offsets = [
      ...wanted,
      ...later.map((it) => ({ ...it, offset: startOf(it), progress: null })),
    ];
    const isQueue = here.get(groupId) ?? wanted[0]?.isQueue;
    await (offsets.length > 0 &&
      (isQueue ? own.replaceQueue(groupId, offsets) : own.commit(groupId, offsets)));
  };
  const groupIds = [...new Set([...here.keys(), ...positions.keys()])];
  await inParallel(
    groupIds.filter((groupId) => !ownGroups.has(groupId)),
    (groupId) =>
      restore(groupId).catch((error: unknown) => {
        // A group with members here keeps its own offsets.
        if (!isMillraceError(error) || error.code !== "NON_EMPTY_GROUP") {
          throw error;
        }
      }),
  );
}
