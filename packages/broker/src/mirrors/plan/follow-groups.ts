// Copies the source's group offsets. Offsets are equal in both clusters, so none is translated.

import { isMillraceError } from "@millrace/protocol";
import { inParallel } from "../../partitions/in-parallel.js";
import { cutProgress } from "../../queues/cut-progress.js";
import type { GroupOffset } from "../own-cluster.js";
import type { Source, SourceGroup, SourceView } from "../remote/source.js";
import type { Round } from "./round.js";

/** Unchanged offsets are committed again after this time, because they would expire here. */
const REFRESH_MS = 86_400_000;

const positionOf = ({ offset, progress }: GroupOffset): string => `${offset} ${progress?.join()}`;

export class GroupFollower {
  readonly #source: Source;
  /** The last copied position by group, topic id and partition. */
  readonly #copied = new Map<string, string>();
  #refreshedMs = Number.NEGATIVE_INFINITY;

  constructor(source: Source) {
    this.#source = source;
  }

  /** Needs the round's progress. Rejects with the first failure, after all groups were tried. */
  async follow(round: Round, view: SourceView): Promise<void> {
    const nowMs = round.broker.runtime.clock.monotonicMs();
    if (nowMs - this.#refreshedMs >= REFRESH_MS) {
      this.#refreshedMs = nowMs;
      this.#copied.clear();
    }
    const topicIds = new Map(
      round
        .topics("copying")
        .filter(({ entry }) => entry.divergence === null)
        .filter(({ entry, topic }) => view.topics.get(topic.name)?.topicId === entry.sourceTopicId)
        .map(({ topic }) => [topic.name, topic.topicId]),
    );
    const groups = await this.#source.groups();
    await inParallel(groups, (group) => this.#copy(group, { round, view, topicIds }));
  }

  async #copy(
    group: SourceGroup,
    { round, topicIds, view }: { round: Round; view: SourceView; topicIds: Map<string, string> },
  ): Promise<void> {
    const keyOf = ({ partition, topicId }: GroupOffset): string =>
      `${topicId} ${partition} ${group.groupId}`;
    const changed = (await group.offsets(view))
      .flatMap(({ metadata, offset, partition, progress, topic }): GroupOffset[] => {
        const here = round.progressOf(topicIds.get(topic) ?? "", partition);
        // A group beyond the copied records would skip those written after a promotion.
        return here === undefined || offset < 0
          ? []
          : [
              cutProgress(
                { topicId: here.topicId, partition, metadata, offset, progress },
                here.endOffset,
              ),
            ];
      })
      .filter((entry) => this.#copied.get(keyOf(entry)) !== positionOf(entry));
    if (changed.length === 0) {
      return;
    }
    try {
      await (group.isQueue
        ? round.own.replaceQueue(group.groupId, changed)
        : round.own.commit(group.groupId, changed));
    } catch (error) {
      // A group with members here keeps its own offsets.
      if (!isMillraceError(error) || error.code !== "NON_EMPTY_GROUP") {
        throw error;
      }
    }
    for (const entry of changed) {
      this.#copied.set(keyOf(entry), positionOf(entry));
    }
  }
}
