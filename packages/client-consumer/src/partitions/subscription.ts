// Which partitions the consumer reads, who leads them, and where they begin. Follows the topics'
// metadata: new partitions are taken in, new leaders noted, a topic that is gone ends the consumer.
// `assign` decides which partitions these are, and where each begins: the user's options for now, a
// group later.

import type { Backoff, TopicMetadata } from "@millrace/client-core";
import { warnOfReplacedTopic } from "@millrace/client-core";
import {
  isMillraceError,
  MillraceError,
  type TopicId,
  type TopicPartition,
} from "@millrace/protocol";
import type { Timer } from "@millrace/runtime";
import type { Assignment, PartitionSource } from "./assignment.js";
import {
  type PartitionActivity,
  type PartitionHealth,
  paused,
  stalled,
  type Work,
} from "./consumer-health.js";
import { FetchHealth, retryBackoff } from "./contact.js";
import { asMillraceError } from "./partition-failure.js";
import { PartitionState } from "./partition-state.js";
import { StartFinder, type StartFinderOptions } from "./start-finder.js";

export interface SubscriptionOptions extends StartFinderOptions {
  /** The source of the assignment. */
  readonly source: PartitionSource;
  /** The user has paused this partition, perhaps before the consumer got it. */
  isPaused(partition: TopicPartition): boolean;
  /** A partition is new to the consumer, or belongs to a recreated topic. */
  onAdded(state: PartitionState): void;
  /** Positions or leaders are known that were not. */
  onChanged(): void;
  /** Drops the prefetched records of a partition. */
  discard(state: PartitionState): void;
  /** The consumer cannot go on. */
  onFatal(error: MillraceError): void;
}

export class Subscription {
  readonly #options: SubscriptionOptions;
  readonly #backoff: Backoff;
  readonly #states = new Map<string, PartitionState>();
  readonly #lookers: (() => void)[] = [];
  #isUpdating = false;
  #isUpdateWanted = false;
  #isStarted = false;
  #isClosed = false;
  #timer: Timer | undefined;
  readonly #starts: StartFinder;
  /** Topics of a group that were deleted or are hidden now, and whose removal has been logged. */
  readonly #goneTopics = new Set<string>();
  /** The former ids of recreated topics. */
  readonly #formerTopicIds = new Set<TopicId>();
  /** With the brokers that know leaders and starts. */
  readonly #contact = new FetchHealth();

  constructor(options: SubscriptionOptions) {
    this.#options = options;
    const { config, client } = options;
    this.#backoff = retryBackoff(client, config);
    this.#starts = new StartFinder(options);
  }

  /** Every partition has a position. */
  get isReady(): boolean {
    const isReady = ({ isStarted, heldBy }: PartitionState): boolean =>
      isStarted && heldBy !== "starting";
    return this.isAssigned && [...this.#states.values()].every(isReady);
  }

  /** Whether the partitions to read are known. */
  get isAssigned(): boolean {
    return this.#isStarted && this.#options.source.isKnown;
  }

  states(): Iterable<PartitionState> {
    return this.#states.values();
  }

  /** Returns undefined when the consumer does not read the partition at the moment. */
  find(topic: string, partition: number): PartitionState | undefined {
    return this.#states.get(stateName(topic, partition));
  }

  /**
   * @throws MillraceError `INVALID_ARGUMENT` when the partition is not (yet) read by this consumer.
   */
  state(topic: string, partition: number): PartitionState {
    const state = this.find(topic, partition);
    if (state === undefined) {
      throw new MillraceError(
        "INVALID_ARGUMENT",
        `${topic}-${partition} is not among the consumer's partitions; await ready() first`,
        { fatal: false, details: { topic, partition } },
      );
    }
    return state;
  }

  /** Looks at the metadata again, and for the starts that are still unknown, until all is known. */
  update(): void {
    this.#isUpdateWanted = true;
    if (!this.#isUpdating && !this.#isClosed) {
      this.#isUpdating = true;
      void this.#updateUntilKnown();
    }
  }

  /** As `update`. Resolves after the next attempt that begins, whatever its outcome. */
  look(): Promise<void> {
    return new Promise((resolve) => {
      this.#lookers.push(resolve);
      this.update();
    });
  }

  /**
   * Returns the health of each partition; a topic with unknown partitions has one entry.
   * `activityOf` those that can be read.
   */
  health(activityOf: (state: PartitionState) => PartitionActivity & Work): PartitionHealth[] {
    const states = [...this.#states.values()];
    const known = states.map((state) => {
      const isFound = state.isStarted && state.leaderId >= 0;
      const activity = isFound ? activityOf(state) : this.#search(state.contact);
      return { topic: state.topic, partition: state.partition, ...activity };
    });
    const found = new Set(states.map(({ topic }) => topic));
    const unknown = this.#options.source.topics.filter((topic) => !found.has(topic));
    return [...unknown.map((topic) => ({ topic, partition: null, ...this.#search() })), ...known];
  }

  /** Nothing of these is read any more. */
  drop(states: Iterable<PartitionState>): void {
    for (const state of states) {
      this.#options.discard(state);
      state.restart("earliest");
      const name = stateName(state.topic, state.partition);
      if (this.#states.get(name) === state) {
        this.#states.delete(name);
      }
    }
  }

  close(): void {
    this.#isClosed = true;
    this.#timer?.cancel();
  }

  /** Partitions, leaders or starts are being looked for. */
  #search(own?: FetchHealth): PartitionActivity {
    const nowMs = this.#nowMs();
    const trouble = own?.trouble(nowMs) ?? this.#contact.trouble(nowMs);
    if (trouble !== undefined) {
      return stalled(trouble);
    }
    return paused(this.#isUpdating ? "starting" : "no-loop");
  }

  #nowMs(): number {
    return this.#options.client.runtime.clock.monotonicMs();
  }

  async #updateUntilKnown(): Promise<void> {
    const { client, onFatal } = this.#options;
    for (let attempt = 0; this.#isUpdateWanted && !this.#isClosed; attempt++) {
      this.#isUpdateWanted = false;
      const lookers = this.#lookers.splice(0);
      this.#contact.asked(this.#nowMs());
      try {
        await this.#updateOnce();
        this.#contact.succeeded();
      } catch (error) {
        if (!isMillraceError(error) || !error.retriable) {
          this.#contact.failed(error, this.#nowMs());
          onFatal(asMillraceError(error));
          break;
        }
        this.#contact.retrying(error, client.runtime, { operation: "looking up partitions" });
        this.#isUpdateWanted = true;
      } finally {
        for (const resolve of lookers) {
          resolve();
        }
      }
      this.#options.onChanged();
      if (this.#isUpdateWanted) {
        await client.runtime.clock.sleep(this.#backoff.delayMs(attempt));
      }
    }
    this.#isUpdating = false;
    this.#planNextLook();
  }

  async #updateOnce(): Promise<void> {
    const { client, source } = this.#options;
    const { metadata } = client;
    const names = source.topics;
    await metadata.refresh(names);
    const topics = await Promise.all(names.map((name) => this.#topic(name)));
    for (const topic of topics.filter((each) => each !== undefined)) {
      this.#followTopic(topic);
    }
    this.drop([...this.#states.values()].filter(({ topic }) => !names.includes(topic)));
    this.#isStarted = true;
    await this.#starts.find([...this.#states.values()]);
    for (const state of this.#states.values()) {
      if (state.leaderId < 0) {
        const work = { operation: "fetching", topic: state.topic, partition: state.partition };
        state.contact.retrying(new MillraceError("LEADER_NOT_AVAILABLE"), client.runtime, work);
      }
      this.#isUpdateWanted ||= state.leaderId < 0 || !state.isStarted;
    }
  }

  /** Undefined when the topic is gone, and the source will say so, too. */
  async #topic(name: string): Promise<TopicMetadata | undefined> {
    const { client, config, source } = this.#options;
    try {
      const topic = await client.metadata.topic(name);
      this.#goneTopics.delete(name);
      return topic;
    } catch (error) {
      const isNamed = config.topics.includes(name);
      if (source.outlivesTopics && isMillraceError(error) && isLeftOut(error, isNamed)) {
        if (!this.#goneTopics.has(name)) {
          this.#goneTopics.add(name);
          const message = isGone(error)
            ? "a topic was deleted while it was read; reading continues when it exists again"
            : `a topic that the pattern matches is read no more: ${error.reason}`;
          client.runtime.logger.warn({ topic: name }, message);
        }
        return undefined;
      }
      throw error;
    }
  }

  #followTopic(topic: TopicMetadata): void {
    if (this.#formerTopicIds.has(topic.topicId)) {
      // Told by a node that does not know yet that the topic was created again.
      this.#isUpdateWanted = true;
      return;
    }
    if (topic.isReplaced === true) {
      warnOfReplacedTopic(this.#options.client.runtime, topic.name);
    }
    const assigned = this.#options.source.assign(topic, !this.#isStarted);
    for (const assignment of assigned) {
      const { partition } = assignment;
      const state = this.#followPartition(topic, assignment);
      state.stamp = topic.stamps?.[partition] ?? topic.stamps?.[0] ?? "";
      const leader = topic.partitions[partition];
      if (leader !== undefined) {
        state.follow(leader);
      }
    }
    this.#forgetOthers(topic.name, new Set(assigned.map(({ partition }) => partition)));
  }

  #followPartition(topic: TopicMetadata, { partition, start, heldBy }: Assignment): PartitionState {
    const name = stateName(topic.name, partition);
    const known = this.#states.get(name);
    if (known === undefined) {
      const state = new PartitionState(topic.name, topic.topicId, partition);
      state.restart(start);
      state.heldBy = heldBy;
      state.isPausedByUser = this.#options.isPaused(state);
      this.#states.set(name, state);
      this.#options.onAdded(state);
      return state;
    }
    if (known.topicId !== topic.topicId) {
      this.#formerTopicIds.add(known.topicId);
      this.#options.discard(known);
      known.recreated(topic.topicId);
      this.#options.onAdded(known);
    }
    return known;
  }

  /** A topic that was created again may have fewer partitions. */
  #forgetOthers(topic: string, assigned: ReadonlySet<number>): void {
    this.drop(
      [...this.#states.values()].filter(
        (state) => state.topic === topic && !assigned.has(state.partition),
      ),
    );
  }

  #planNextLook(): void {
    const { client, config } = this.#options;
    this.#timer?.cancel();
    if (!this.#isClosed) {
      this.#timer = client.runtime.clock.setTimer(config.metadataRefreshMs, () => this.update());
    }
  }
}

const isGone = ({ code }: MillraceError): boolean => code === "UNKNOWN_TOPIC_OR_PARTITION";

/**
 * A topic that only a pattern matches keeps no other from the consumer, though its user may not
 * know of it any more.
 */
const isLeftOut = (error: MillraceError, isNamed: boolean): boolean =>
  isGone(error) || (!isNamed && error.code === "TOPIC_AUTHORIZATION_FAILED");

function stateName(topic: string, partition: number): string {
  return `${partition}/${topic}`;
}
