// Copies the ends of holds, so that a group learns after a promotion what retention has deleted before it.

import { endedHolds, expiredGroups, type HoldEnd, mirrorsOf } from "@millrace/controller";
import { isMillraceError } from "@millrace/protocol";
import { inParallel } from "../../../partitions/in-parallel.js";
import type { GroupOffset } from "../../cluster-requests.js";
import type { SourceView } from "../sources/source.js";
import { topicsOf } from "../topics.js";
import type { Pass } from "../workers/pass.js";

/** Returns the source's rows under the ids here. A row waits until the copy has reached its offset. */
export function sourceHoldEnds(pass: Pass, view: SourceView): HoldEnd[] {
  return pass.topics("copying").flatMap(({ entry, topic: { name, topicId } }) => {
    const source = view.topics.get(name);
    const isCopy = source?.topicId === entry.sourceTopicId && entry.divergence === null;
    return ((isCopy && source.endedHolds) || [])
      .filter(
        ({ offset, partition }) => offset <= (pass.progressOf(topicId, partition)?.endOffset ?? -1),
      )
      .map((row) => ({ ...row, topicId }));
  });
}

/** Needs the pass's progress. */
export async function followHolds(pass: Pass, view: SourceView): Promise<void> {
  const ends = sourceHoldEnds(pass, view).filter(
    ({ offset, partition, topicId }) =>
      offset > (endedHolds.of(topicId).get(pass.image, String(partition))?.offset ?? 0),
  );
  if (ends.length > 0) {
    await pass.broker.controller.submit("endHolds", { ends });
  }
}

/**
 * Call it after copying the offsets of a group that has lost these holds. A commit after a hold's end
 * would otherwise show that the group has moved on.
 */
export async function renewHoldEnds({ broker }: Pass, lost: readonly HoldEnd[]): Promise<void> {
  if (lost.length > 0) {
    const copiedAtMs = Math.floor(broker.runtime.clock.nowMs()) + 1;
    await broker.controller.submit("endHolds", { ends: lost.map((it) => ({ ...it, copiedAtMs })) });
  }
}

interface Expiry {
  readonly groupId: string;
  readonly atMs: number;
}

/** The mirror's memory of the offsets that it has copied. */
interface Copies {
  /** Whether this is the position of the last copy. Undefined after a restart, and for another mirror's topic. */
  isCopy(groupId: string, here: GroupOffset): boolean | undefined;
  forget(groupId: string, here: GroupOffset): void;
}

const nameOf = ({ atMs, groupId }: Expiry): string => `${atMs} ${groupId}`;

/** Copies the expiries of groups. Such a group would otherwise start like a new one here, or skip deleted records. */
export class ExpiryFollower {
  /** The table is bounded, so a row that it has dropped must not be copied again in each pass. */
  #copied = new Set<string>();

  async follow(pass: Pass, expired: readonly Expiry[], copies: Copies): Promise<void> {
    const added = expired.filter(
      (it) =>
        !this.#copied.has(nameOf(it)) &&
        (expiredGroups.get(pass.image, it.groupId) ?? -1) < it.atMs,
    );
    // A deletion forgets the group's expiry, so it comes first.
    await inParallel(added, ({ groupId }) => deleteCopy(pass, groupId, copies));
    if (added.length > 0) {
      await pass.broker.controller.submit("noteExpiredGroups", {
        groupIds: added.map(({ groupId }) => groupId),
        timesMs: added.map(({ atMs }) => atMs),
      });
    }
    this.#copied = new Set(expired.map(nameOf));
  }
}

/** A group is no copy if it has members or commits here, or reads a topic that does not follow this source. */
async function deleteCopy(
  { image, mirror, own }: Pass,
  groupId: string,
  copies: Copies,
): Promise<void> {
  try {
    const offsets = await own.offsets(groupId);
    if (offsets.length === 0) {
      return;
    }
    const followed = [...mirrorsOf(image).values()]
      .filter(({ remoteClusterId }) => remoteClusterId === mirror.remoteClusterId)
      .flatMap((each) => topicsOf(image, each, "copying"));
    const topicIds = new Set(followed.map(({ topic }) => topic.topicId));
    const verdicts = offsets.map((it) => topicIds.has(it.topicId) && copies.isCopy(groupId, it));
    if (verdicts.includes(true) && !verdicts.includes(false)) {
      await own.deleteGroup(groupId);
      for (const here of offsets) {
        copies.forget(groupId, here);
      }
    }
  } catch (error) {
    const isInUse =
      isMillraceError(error) && ["NON_EMPTY_GROUP", "UNSTABLE_OFFSET_COMMIT"].includes(error.code);
    if (!isInUse) {
      throw error;
    }
  }
}
