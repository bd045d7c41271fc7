// Fits the positions of groups and queues to topics that a promotion or a reversal has truncated.

import { isMillraceError } from "@millrace/protocol";
import { type StoredCut, topicsAtCut } from "../../../cuts/stored-cut.js";
import { inParallel } from "../../../partitions/in-parallel.js";
import { type PartitionName, partitionKey } from "../../../util/partition-map.js";
import type { Switch, SwitchedTopic } from "../../feature-state.js";
import { truncateProgress } from "./truncate-progress.js";

/**
 * Gives the followed groups their positions at the cut of a consistent promotion. A later position
 * would skip inputs whose outputs the rewind has removed.
 */
export async function restoreGroups(pass: Switch, cut: StoredCut | undefined): Promise<void> {
  if (cut === undefined || pass.mirror.cutStep !== "rewinding" || !pass.mirror.copiesGroups) {
    return;
  }
  const { own } = pass;
  const atCut = topicsAtCut(cut, pass.image, pass.mirror);
  const rewound = new Set(pass.topics("copying").map(({ topic }) => topic.topicId));
  const stored = cut.positions.filter(({ topicId }) => atCut.has(topicId));
  const positions = Map.groupBy(stored, ({ groupId }) => groupId);
  const ownGroups = new Set(cut.ownGroups);
  const here = new Map(
    (await own.groups()).map(({ groupId, type }) => [groupId, type === "share"]),
  );
  const restore = async (groupId: string): Promise<void> => {
    const wanted = positions.get(groupId) ?? [];
    const current = here.has(groupId) ? await own.offsets(groupId) : [];
    const named = new Set(wanted.map(partitionKey));
    const later = current.filter((it) => rewound.has(it.topicId) && !named.has(partitionKey(it)));
    if (wanted.length === 0 && later.length > 0 && later.length === current.length) {
      // The group began after the cut, so its next start is its first.
      return await own.deleteGroup(groupId);
    }
    const startOf = ({ partition, topicId }: PartitionName): number =>
      atCut.get(topicId)?.partitions[partition]?.startOffset ?? 0;
    const offsets = [
      ...wanted,
      ...later.map((it) => ({ ...it, offset: startOf(it), progress: null, pages: undefined })),
    ];
    const isQueue = here.get(groupId) ?? wanted[0]?.isQueue;
    if (offsets.length > 0) {
      await (isQueue ? own.replaceQueue(groupId, offsets) : own.commit(groupId, offsets));
    }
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

/** A group that has read lost records would skip the records that replace them. */
export async function rewindGroups(
  { own }: Switch,
  { entry, topic }: SwitchedTopic,
): Promise<void> {
  for (const { groupId, type } of await own.groups()) {
    const rewound = (await own.offsets(groupId)).flatMap((each) => {
      const fitted =
        each.topicId === topic.topicId
          ? truncateProgress(each, entry.cuts[each.partition] ?? 0)
          : each;
      return fitted === each ? [] : [fitted];
    });
    if (rewound.length > 0) {
      const stored =
        type === "share" ? own.replaceQueue(groupId, rewound) : own.commit(groupId, rewound);
      await stored.catch((error: unknown) => {
        throw isMillraceError(error) && error.code === "NON_EMPTY_GROUP"
          ? new Error(`group ${groupId} has read lost records: stop it, so that it can be rewound`)
          : error;
      });
    }
  }
}
