// A restore begins a new branch in the history of each topic (ADR 30).

import { blankEntry, type MirroredTopic, mirroredTopics } from "@millrace/controller";
import type { TopicId } from "@millrace/protocol";
import type { Log } from "@millrace/storage";
import { shortId } from "../../../history/stamp.js";
import { type Cluster, historyOf, logIdOf } from "../../../history/topic-history.js";

export class RestoredHistory {
  readonly #starts = new Map<TopicId, number[]>();

  /**
   * Notes where a restored log parts from its original. The call must precede the aborts of the open
   * transactions, which may have committed in the original.
   * @param endOffset the end of the backup's records
   */
  note({ partition, producers, topicId }: Log, endOffset: number): void {
    const starts = this.#starts.get(topicId) ?? [];
    starts[partition] = Math.min(endOffset, producers.transactions.firstOpenOffset);
    this.#starts.set(topicId, starts);
  }

  /** Returns the topics' entries for the metadata of the new cluster. */
  entries(original: Cluster, clusterId: string): Map<TopicId, MirroredTopic> {
    const entries = new Map<TopicId, MirroredTopic>();
    for (const [topicId, starts] of this.#starts) {
      if (original.image.topicsById.get(topicId)?.isInternal === false) {
        const { branches, topicIds } = historyOf(original, topicId);
        const branch = {
          id: shortId(clusterId),
          starts: Array.from(starts, (start) => start ?? 0),
          ends: [],
          kind: "forced",
        } as const;
        const earlier = mirroredTopics(original.image).get(topicId)?.restoredFrom ?? [];
        entries.set(topicId, {
          ...blankEntry,
          phase: "writable",
          history: { topicIds, branches: [...branches, branch] },
          restoredFrom: [...earlier, logIdOf(original.clusterId, topicId)],
        });
      }
    }
    return entries;
  }
}
