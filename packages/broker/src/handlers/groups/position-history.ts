// Every commit and every read of a group's positions passes through here, so none lacks its leader epoch,
// and none counts lost records.

import type { CommitRequest, FetchedOffset } from "@millrace/groups";
import { progressAhead, type RequestOf, type ResponseOf } from "@millrace/protocol";
import type { Needs } from "../../broker-services.js";
import { stampText } from "../../history/stamp.js";
import { stampsOf } from "../../history/topic-history.js";

export type HistoryServices = Needs<
  "clusterId" | "controller" | "extensions" | "groups" | "keptPositions"
>;

/** Returns the commit itself if its member has sent the epochs of the records that it has read. */
export function withHistory(
  broker: HistoryServices,
  request: CommitRequest,
): CommitRequest | Promise<CommitRequest> {
  const { groupId, memberId } = request;
  const { topicsById } = broker.controller.image;
  // The coordinator refuses the others, of which a request can name 100,000.
  const partitions = request.partitions.filter(
    ({ partition, topicId }) => topicsById.get(topicId)?.partitions[partition] !== undefined,
  );
  const coordinator = broker.groups.of(groupId);
  const isTrusted = memberId !== null && coordinator.hasTrueEpochs(groupId);
  const bare = partitions
    .filter(({ leaderEpoch }) => !isTrusted || leaderEpoch < 0)
    .map((entry) => ({ ...entry, isAhead: progressAhead(entry.progress) !== undefined }))
    .filter(({ isAhead, offset }) => memberId === null || isAhead || offset > 0);
  const ask = async (): Promise<CommitRequest> => {
    const { extensions, keptPositions } = broker;
    const stampOf = await keptPositions.stamp(bare);
    if (memberId === null) {
      // Such a commit can keep a part of the stored position.
      const stored = await coordinator.fetchOffsets({ groupId, partitions, withProgress: false });
      const own = partitions.map((entry) => ({
        ...entry,
        epoch: entry.progress ? entry.leaderEpoch : -1,
      }));
      await keptPositions.check([...stored.partitions, ...own]);
    }
    return {
      ...request,
      history: { stampOf, fit: keptPositions.fit, queueFrom: extensions.queueFrom },
    };
  };
  return bare.length === 0 ? request : ask();
}

/** Takes the lost records out of stored positions. One whose leader is away stays as it is. */
export async function withoutLostRecords(
  { clusterId, controller, keptPositions }: HistoryServices,
  request: RequestOf<"offsetFetch">,
  stored: readonly FetchedOffset[],
): Promise<Pick<ResponseOf<"offsetFetch">, "committed" | "partitions">> {
  // A member finds a loss by a member's epoch itself, and then tells its user.
  const isMember = request.withProgress && request.partitions !== null;
  const needsCheck = ({ epoch, hasOwnEpoch }: FetchedOffset): boolean =>
    epoch >= 0 && !(isMember && hasOwnEpoch);
  await keptPositions.check(stored.filter(needsCheck));
  const partitions = stored.map((it) => (needsCheck(it) && keptPositions.fit(it)) || it);
  const committed = stored.flatMap((position, at) => {
    const { epoch: leaderEpoch, offset, partition, topicId } = position;
    const hasLoss = partitions[at] !== position;
    if (!hasLoss && !(isMember && needsCheck(position) && (offset > 0 || position.progress))) {
      return [];
    }
    const stamp = stampText(stampsOf({ clusterId, image: controller.image }, topicId)(partition));
    return { topicId, partition, offset, leaderEpoch, stamp, hasLoss };
  });
  return committed.length === 0 ? { partitions } : { partitions, committed };
}
