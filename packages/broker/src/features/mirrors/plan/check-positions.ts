// Takes the records that a source has lost out of its groups' positions. The source finds that out by
// leader epochs when the group runs again, but a copy has other epochs.

import { EpochEnds, hasEnded, type LeaderOf } from "../../../history/epoch-ends.js";
import { truncateProgress } from "../../queues/shared.js";
import type { Source, SourceOffset, SourceView } from "../sources/source.js";
import { partitionName } from "../topics.js";
import type { Pass } from "../workers/pass.js";

export class LostRecordsCheck {
  readonly #ends: EpochEnds | undefined;

  constructor({ sendFetch }: Source) {
    this.#ends = sendFetch && new EpochEnds(sendFetch);
  }

  /** While a partition's leader is away, the last response about it counts. */
  async fit(
    { notes }: Pass,
    view: SourceView,
    groupId: string,
    positions: readonly SourceOffset[],
  ): Promise<readonly SourceOffset[]> {
    const ends = this.#ends;
    if (ends === undefined) {
      return positions;
    }
    const places = positions.flatMap((position) => {
      const { epoch = -1, partition, topic: name } = position;
      const topic = name === undefined ? undefined : view.topics.get(name);
      return topic === undefined
        ? []
        : { topicId: topic.topicId, partition, epoch, position, topic };
    });
    const topics = new Map(places.map(({ topic }) => [topic.topicId, topic]));
    const leaderOf: LeaderOf = ({ partition, topicId }) =>
      topics.get(topicId)?.partitions[partition];
    await ends.ask(
      places.filter((place) => hasEnded(place, leaderOf)),
      leaderOf,
    );
    return places.map((place) => {
      const { partition, position, topic } = place;
      const endOffset = ends.get(place);
      if (endOffset !== undefined && endOffset < position.offset) {
        notes.push(
          `group ${groupId} has read records that ${partitionName({ topic: topic.name, partition })} has lost at the source, so it continues here at offset ${endOffset}`,
        );
      }
      return endOffset === undefined ? position : truncateProgress(position, endOffset);
    });
  }

  clear(): void {
    this.#ends?.clear();
  }
}
