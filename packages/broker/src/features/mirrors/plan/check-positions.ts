// Takes the records that a source has lost out of its groups' positions. The source finds that out by
// leader epochs when the group runs again, but a copy has other epochs.

import { EpochEnds, hasEnded, type LeaderOf } from "../../../history/epoch-ends.js";
import { withoutLostRecords } from "../../queues/shared.js";
import type { Source, SourceGroup, SourceOffset, SourceView } from "../sources/source.js";
import { partitionName } from "../topics.js";
import { isCompared, type Pass } from "../workers/pass.js";

export class LostRecordsCheck {
  readonly #ends: EpochEnds | undefined;

  constructor({ sendFetch }: Source) {
    this.#ends = sendFetch && new EpochEnds(sendFetch);
  }

  /**
   * Omits a position with lost records while its copy may still have those records. While a
   * partition's leader is away, the last response about it counts.
   */
  async fit(
    pass: Pass,
    view: SourceView,
    group: SourceGroup,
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
    const checked = places.map((place) => ({
      ...place,
      fitted: withoutLostRecords(place.position, ends.get(place), group.isQueue),
    }));
    const hasLoss = checked.some(({ fitted, position }) => fitted !== position);
    if (!hasLoss || !(group.isQueue || (await group.hasTrueEpochs?.()))) {
      return positions;
    }
    return checked.flatMap(({ fitted, partition, position, topic }) => {
      if (fitted === position) {
        return position;
      }
      const copyId = pass.image.topicsByName.get(topic.name)?.topicId;
      const here = copyId === undefined ? undefined : pass.progressOf(copyId, partition);
      const leaderEpoch = topic.partitions[partition]?.leaderEpoch ?? (position.epoch ?? -1) + 1;
      if (!isCompared(here, leaderEpoch)) {
        return [];
      }
      if (fitted.offset < position.offset) {
        pass.notes.push(
          `${group.isQueue ? "queue" : "group"} ${group.groupId} continues at offset ${fitted.offset} of ${partitionName({ topic: topic.name, partition })}, because the source has lost the records that it had read from there on`,
        );
      }
      return fitted;
    });
  }

  clear(): void {
    this.#ends?.clear();
  }
}
