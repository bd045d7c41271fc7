// Describes and creates topics, and remembers their descriptions.

import {
  Admin,
  type ConfigValue,
  declareTopicRole,
  type TopicDescription,
} from "@millrace/client-admin";
import type { ClusterClient } from "@millrace/client-core";
import type { AbortSignalLike } from "@millrace/runtime";
import { ifExists } from "./manifest.js";

export class TopicCatalog {
  readonly found = new Map<string, TopicDescription>();
  readonly #admin: Admin;
  readonly #client: ClusterClient;
  readonly #signal: AbortSignalLike;

  constructor(client: ClusterClient, signal: AbortSignalLike) {
    this.#admin = new Admin({ client });
    this.#client = client;
    this.#signal = signal;
  }

  /** @throws MillraceError `UNKNOWN_TOPIC_OR_PARTITION` */
  async describe(name: string): Promise<TopicDescription> {
    const description = await this.#admin.describeTopic(name, { signal: this.#signal });
    this.found.set(name, description);
    return description;
  }

  /** Needs no permission to create a topic that exists. */
  async ensure(
    name: string,
    partitions: number,
    config: Record<string, ConfigValue>,
  ): Promise<TopicDescription> {
    const existing = await ifExists(this.describe(name));
    if (existing === undefined) {
      await this.#admin.createTopic(name, {
        partitions,
        config,
        ifNotExists: true,
        signal: this.#signal,
      });
    }
    return existing ?? (await this.describe(name));
  }

  /** Gives a described topic its role, unless it has one from this owner. */
  async declare(topic: string, role: "letters" | "none", owner: string): Promise<void> {
    if (this.found.has(topic) && this.found.get(topic)?.role?.owner !== owner) {
      await declareTopicRole(this.#client, { topic, role, owner, isCreated: false });
    }
  }

  async alter(name: string, set: Record<string, ConfigValue>): Promise<void> {
    await this.#admin.alterConfig({ topic: name }, { set }, { signal: this.#signal });
    await this.describe(name);
  }

  /** Returns a numeric setting of each described topic. */
  settings(key: string): Map<string, number> {
    const valueIn = ({ config }: TopicDescription): number =>
      Number(config.find((entry) => entry.key === key)?.value);
    return new Map([...this.found].map(([name, topic]) => [name, valueIn(topic)]));
  }
}
