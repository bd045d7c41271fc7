// Turns `until` into one offset for each partition of the consumer's topics. A member of a group looks
// up the partitions of the others too, so a rebalance does not move the bound.

import { warnOfReplacedTopic } from "@millrace/client-core";
import { MillraceError, type Offset } from "@millrace/protocol";
import type { ClusterPort } from "../cluster-port.js";
import type { ConsumerConfig } from "../consumer-config.js";
import { type GroupTopic, GroupTopics } from "../groups/group-topics.js";
import { isTopicGone, topicDeletedError } from "../partitions/missing-topics.js";
import { PartitionState } from "../partitions/partition-state.js";
import { StartFinder } from "../partitions/start-finder.js";
import { configForEnds, mayHaveRecords } from "./keyed-ends.js";
import { UnconfirmedEnds } from "./unconfirmed-ends.js";
import { type EndPosition, isOffsetList, type ListedEnd } from "./until.js";

export class EndLookup {
  /**
   * One probe for each bounded partition, by the partition's key; undefined until the topics are
   * known. A probe's position is the bound, which is found in the same way as a start.
   */
  probes: Map<string, PartitionState> | undefined;
  readonly #client: ClusterPort;
  readonly #config: ConsumerConfig;
  readonly #until: EndPosition;
  readonly #policy: UnconfirmedEnds;
  readonly #unconfirmed: PartitionState[] = [];

  constructor(client: ClusterPort, config: ConsumerConfig, until: EndPosition) {
    this.#client = client;
    this.#config = configForEnds(config);
    this.#until = until;
    this.#policy = new UnconfirmedEnds(client.runtime, config);
  }

  /** Whether the bounds come from the partitions' logs, and not from the caller. */
  get dependsOnLog(): boolean {
    return this.#until === "end" || "timestamp" in this.#until;
  }

  /** Returns 0 for a partition that the loop does not read, and undefined while the bound is unknown. */
  boundOf({ key }: PartitionState): Offset | undefined {
    const probe = this.probes?.get(key);
    if (probe === undefined) {
      return this.probes === undefined ? undefined : 0;
    }
    return probe.isStarted ? probe.position : undefined;
  }

  /**
   * Makes one attempt to find the open bounds. Returns whether all are known.
   * @throws MillraceError what a request throws; as `refresh`
   */
  async find(): Promise<boolean> {
    await this.refresh();
    const probes = [...(this.probes?.values() ?? [])];
    const finder = new StartFinder({ client: this.#client, config: this.#config, onGap() {} });
    const open = probes.map((probe) => ({ probe, lookup: probe.lookup }));
    try {
      await finder.find(probes);
    } finally {
      for (const { lookup, probe } of open) {
        if (probe.isStarted && lookup?.isUnconfirmed === true) {
          this.#retryOrMarkUnconfirmed(probe);
        }
      }
    }
    return probes.every(({ isStarted }) => isStarted);
  }

  /** @throws MillraceError `UNCONFIRMED_END` if a loop that ends at these bounds may lack records */
  assertConfirmed(): void {
    this.#policy.judge(this.#unconfirmed);
  }

  /**
   * Asks for the topics and their leaders.
   * @throws MillraceError `UNKNOWN_TOPIC_OR_PARTITION` for a deleted topic, even if it exists again;
   *   `INVALID_ARGUMENT` for an offset of a partition that the consumer never reads
   */
  async refresh(): Promise<void> {
    const { group, partitions, topics: named } = this.#config;
    const names = [...new Set([...named, ...partitions.map(({ topic }) => topic)])];
    const topics = await new GroupTopics(this.#client)
      .look(names, group)
      .catch((error: unknown) => {
        const isDeletion = isTopicGone(error) && this.probes !== undefined;
        throw isDeletion ? topicDeletedError(String(error.details["topic"])) : error;
      });
    for (const { name } of topics.filter(({ isReplaced }) => isReplaced === true)) {
      warnOfReplacedTopic(this.#client.runtime, name);
    }
    const byName = new Map(topics.map((topic) => [topic.name, topic]));
    this.probes ??= new Map(this.#createProbes(topics).map((probe) => [probe.key, probe]));
    for (const probe of this.probes.values()) {
      const topic = byName.get(probe.topic);
      if (topic?.topicId !== probe.topicId) {
        throw topicDeletedError(probe.topic);
      }
      const leader = topic.partitions[probe.partition];
      if (leader !== undefined) {
        probe.follow(leader);
      }
      if (probe.leaderId < 0 && !mayHaveRecords(this.#client, this.#config, probe)) {
        this.probes.delete(probe.key);
      }
    }
  }

  #retryOrMarkUnconfirmed(probe: PartitionState): void {
    const until = this.#until;
    if (!isOffsetList(until) && this.#policy.shouldRetry()) {
      probe.restart(until === "end" ? "latest" : until);
    } else {
      this.#unconfirmed.push(probe);
    }
  }

  #createProbes(topics: readonly GroupTopic[]): PartitionState[] {
    const until = this.#until;
    const chosen = new Set(this.#config.partitions.map(nameOf));
    const all = topics
      .flatMap(({ name, partitions, topicId }) =>
        partitions.map(({ partition }) => new PartitionState(name, topicId, partition)),
      )
      .filter((probe) => chosen.size === 0 || chosen.has(nameOf(probe)));
    if (!isOffsetList(until)) {
      for (const probe of all) {
        probe.restart(until === "end" ? "latest" : until);
      }
      return all;
    }
    const byName = new Map(all.map((probe) => [nameOf(probe), probe]));
    return until.map(({ isUnconfirmed, offset, partition, topic, topicId }: ListedEnd) => {
      const probe = byName.get(nameOf({ topic, partition }));
      if (probe === undefined) {
        const message = `until: the consumer does not read ${topic}-${partition}; leave it out`;
        const details = { topic, partition };
        throw new MillraceError("INVALID_ARGUMENT", message, { fatal: false, details });
      }
      if (topicId !== undefined && topicId !== probe.topicId) {
        throw topicDeletedError(topic);
      }
      probe.arriveAt(offset);
      if (isUnconfirmed === true) {
        this.#retryOrMarkUnconfirmed(probe);
      }
      return probe;
    });
  }
}

const nameOf = ({ topic, partition }: { topic: string; partition: number }): string =>
  `${topic}-${partition}`;
