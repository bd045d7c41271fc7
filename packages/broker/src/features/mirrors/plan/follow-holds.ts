// Copies the ends of holds, so that a group learns after a promotion what retention has deleted before it.

import { endedHolds, expiredGroups, type HoldEnd } from "@millrace/controller";
import type { SourceView } from "../sources/source.js";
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

/** Copies the expiries of groups. A group without offsets would otherwise start like a new one here. */
export class ExpiryFollower {
  /** The table is bounded, so a row that it has dropped must not be copied again in each pass. */
  #copied = new Set<string>();

  async follow(
    { broker, image }: Pass,
    expired: readonly { readonly groupId: string; readonly atMs: number }[],
  ): Promise<void> {
    const added = expired.filter(
      ({ groupId }) => !this.#copied.has(groupId) && !expiredGroups.has(image, groupId),
    );
    if (added.length > 0) {
      await broker.controller.submit("noteExpiredGroups", {
        groupIds: added.map(({ groupId }) => groupId),
        timesMs: added.map(({ atMs }) => atMs),
      });
    }
    this.#copied = new Set(expired.map(({ groupId }) => groupId));
  }
}
