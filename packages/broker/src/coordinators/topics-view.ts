// The cluster's topics as coordinators of groups need them, and what changed between two looks at
// the metadata.

import type { ClusterMetadata, MetadataRecord, TopicImage } from "@millrace/controller";
import { isHidden, revealedTopicOf } from "@millrace/controller";
import type { GroupTopic, GroupTopics } from "@millrace/groups";
import type { TopicId } from "@millrace/protocol";

export interface TopicsChange {
  /** Created, deleted, or with other partitions. */
  readonly changed: readonly GroupTopic[];
  readonly removed: readonly TopicId[];
}

export class TopicsView implements GroupTopics {
  readonly #controller: Pick<ClusterMetadata, "image">;
  /** Made when a group looks at it: thousands of topics may be created meanwhile. */
  #byId: ReadonlyMap<string, GroupTopic> | undefined;
  /** As groups saw it last. */
  #lastById: ReadonlyMap<string, GroupTopic> | undefined;
  #all: readonly GroupTopic[] = [];

  constructor(controller: Pick<ClusterMetadata, "image">) {
    this.#controller = controller;
  }

  all(): readonly GroupTopic[] {
    this.#topics();
    return this.#all;
  }

  get(topicId: TopicId): GroupTopic | undefined {
    return this.#topics().get(topicId);
  }

  /** The metadata has changed by these records. Undefined: not in a way that matters to groups. */
  follow(records: readonly MetadataRecord[]): TopicsChange | undefined {
    const changed = new Set<string>();
    const removed: TopicId[] = [];
    for (const record of records) {
      const { kind, body } = record;
      const revealed = revealedTopicOf(this.#controller.image, record);
      if (revealed !== undefined) {
        changed.add(revealed);
      } else if (kind === "partition") {
        changed.add(body.topicId);
      } else if (kind === "removeTopic") {
        changed.add(body.topicId);
        removed.push(body.topicId as TopicId);
      }
    }
    if (changed.size === 0) {
      return undefined;
    }
    this.#byId = undefined;
    const { topicsById } = this.#controller.image;
    const known = [...changed].map((topicId) => {
      const topic = topicsById.get(topicId);
      return topic === undefined ? this.#lastById?.get(topicId) : groupTopicOf(topic);
    });
    return { changed: known.filter((topic) => topic !== undefined), removed };
  }

  #topics(): ReadonlyMap<string, GroupTopic> {
    if (this.#byId === undefined) {
      const { image } = this.#controller;
      this.#all = [...image.topicsById.values()]
        .filter(({ topicId }) => !isHidden(image, topicId))
        .map(groupTopicOf);
      this.#byId = new Map(this.#all.map((topic) => [topic.topicId, topic]));
      this.#lastById = this.#byId;
    }
    return this.#byId;
  }
}

const groupTopicOf = ({ name, topicId, partitions, isInternal }: TopicImage): GroupTopic => ({
  name,
  topicId: topicId as TopicId,
  partitionCount: partitions.length,
  isInternal,
});
