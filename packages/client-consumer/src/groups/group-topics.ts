// The topics of a group's member: their names, and their partitions at the time it joins.

import type { TopicMetadata } from "@millrace/client-core";
import type { RequestOf, TopicId } from "@millrace/protocol";
import type { ClusterPort } from "../cluster-port.js";
import { type GroupConfig, matchesPattern } from "../group-options.js";

export type GroupTopic = Pick<
  TopicMetadata,
  "isInternal" | "isReplaced" | "name" | "partitions" | "topicId"
>;

export class GroupTopics {
  readonly #client: ClusterPort;
  readonly #names = new Map<TopicId, string>();

  constructor(client: ClusterPort) {
    this.#client = client;
  }

  nameOf(topicId: TopicId): string | undefined {
    return this.#names.get(topicId);
  }

  /**
   * Returns the current topics that the member names or its pattern matches.
   * @throws MillraceError `UNKNOWN_TOPIC_OR_PARTITION` for a name that does not exist, and what a
   *   request throws
   */
  async look(
    names: readonly string[],
    group: GroupConfig | undefined,
  ): Promise<readonly GroupTopic[]> {
    const { metadata } = this.#client;
    const topics: GroupTopic[] = [];
    await metadata.refresh(names);
    for (const name of names) {
      const topic = await metadata.topic(name);
      this.#names.set(topic.topicId, name);
      topics.push(topic);
    }
    if (group === undefined || group.pattern === null) {
      return topics;
    }
    const all = await this.#ask({ topics: null, topicIds: [] });
    const matching = all.filter(
      ({ isInternal, name }) => !isInternal && !names.includes(name) && matchesPattern(group, name),
    );
    return [...topics, ...matching];
  }

  /**
   * Finds out what these are called. Those that are gone stay unknown.
   * @throws MillraceError what a request throws
   */
  async learn(topicIds: Iterable<TopicId>): Promise<void> {
    const unknown = [...new Set(topicIds)].filter((topicId) => !this.#names.has(topicId));
    if (unknown.length > 0) {
      await this.#ask({ topics: [], topicIds: unknown });
    }
  }

  async #ask(request: RequestOf<"metadata">): Promise<GroupTopic[]> {
    const { body } = await this.#client.request("any", "metadata", request);
    return body.topics.flatMap(({ errorCode, isInternal, name, partitions, topicId }) => {
      if (errorCode !== 0 || name === null || topicId === null) {
        return [];
      }
      this.#names.set(topicId, name);
      return [{ isInternal, name, partitions, topicId }];
    });
  }
}
