// The client's cache of topic metadata, and its refresh. At most one metadata request is in flight;
// callers that arrive meanwhile share the next one. Metadata is fetched when a caller needs a
// stale, doubtful or unknown topic. Topics in use are also refreshed once per maximum age, so that
// added partitions are seen. That a topic does not exist is never remembered.

import {
  MillraceError,
  type NodeId,
  type ResponseOf,
  type TopicId,
  topicNameProblem,
} from "@millrace/protocol";
import { type Clock, type Logger, printable, type Timer } from "@millrace/runtime";
import { throwIfAborted, underSignal } from "../abort.js";
import type { WaitOptions } from "../request.js";
import { TopicDirectory, unknownTopicError } from "./topic-directory.js";
import type { BrokerMetadata, CurrentLeader, TopicMetadata } from "./topic-metadata.js";

export interface MetadataCacheOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly maxAgeMs: number;
  /** One request to the cluster for these topics. */
  fetch(names: readonly string[]): Promise<ResponseOf<"metadata">>;
}

/** However short the maximum age: no more than one request per second by itself. */
const REFRESH_MS_MIN = 1000;

type TopicErrors = ReadonlyMap<string, MillraceError>;

/** The topics of a request: these, or all that are in use when it is sent. */
type Wanted = readonly string[] | "all";

interface NextRound {
  readonly names: Set<string>;
  hasAll: boolean;
  readonly errors: Promise<TopicErrors>;
}

interface Round extends Readonly<NextRound> {
  /** The directory's version when the request was sent. */
  readonly version: number;
}

export class MetadataCache {
  readonly #options: MetadataCacheOptions;
  readonly #directory: TopicDirectory;
  #running: Round | undefined;
  /** Waits for the running one to end. */
  #next: NextRound | undefined;

  #ageTimer: Timer | undefined;
  #isClosed = false;

  constructor(options: MetadataCacheOptions) {
    this.#options = options;
    this.#directory = new TopicDirectory(options.maxAgeMs);
  }

  /** Empty until a first response. */
  get brokers(): readonly BrokerMetadata[] {
    return this.#directory.brokers;
  }

  /** -1: none known. */
  get controllerId(): NodeId {
    return this.#directory.controllerId;
  }

  /**
   * The topic, from the cache or in one request.
   * @throws MillraceError `UNKNOWN_TOPIC_OR_PARTITION` (explains how to create it),
   *   `INVALID_TOPIC_EXCEPTION`, `ABORTED`, and what a request throws.
   */
  async topic(name: string, options: WaitOptions = {}): Promise<TopicMetadata> {
    throwIfAborted(options.signal);
    const fresh = this.#directory.freshTopic(name, this.#options.clock.monotonicMs());
    if (fresh !== undefined) {
      return fresh;
    }
    const problem = topicNameProblem(name);
    if (problem !== undefined) {
      throw new MillraceError(
        "INVALID_TOPIC_EXCEPTION",
        `the topic name "${printable(name)}" ${problem}`,
        { details: { topic: name } },
      );
    }
    const errors = await underSignal(this.#ask([name]), options.signal);
    const error = errors.get(name);
    if (error !== undefined) {
      throw error;
    }
    const topic = this.#directory.topic(name);
    if (topic === undefined) {
      throw unknownTopicError(name);
    }
    return topic;
  }

  /** Returns the cached metadata, however old, without a request. */
  cachedTopic(name: string): TopicMetadata | undefined {
    return this.#directory.topic(name);
  }

  /** The same by id. */
  topicById(topicId: TopicId): TopicMetadata | undefined {
    return this.#directory.topicById(topicId);
  }

  /** Adopts a partition's leader from a response (KIP-951), which saves a metadata request. */
  learnLeader(topicId: TopicId, partition: number, leader: CurrentLeader): void {
    this.#directory.learnLeader(topicId, partition, leader);
  }

  /** Something contradicted the cache: the next `topic` asks again. `reason` is for the log. */
  invalidate(reason: string): void {
    this.#directory.invalidate();
    this.#options.logger.debug({ reason: printable(reason) }, "metadata is in doubt");
  }

  /**
   * Asks for these topics (default: all in use) and for the brokers, fresh or not. A topic that is
   * gone is forgotten without an error.
   * @throws MillraceError `ABORTED`, and what a request throws.
   */
  async refresh(names?: readonly string[], options: WaitOptions = {}): Promise<void> {
    throwIfAborted(options.signal);
    await underSignal(this.#ask(names ?? "all"), options.signal);
  }

  /** Stops asking by itself. */
  close(): void {
    this.#isClosed = true;
    this.#ageTimer?.cancel();
  }

  /** Runs on while topics are in use; the first request afterwards starts it again. */
  #watchAge(): void {
    if (this.#isClosed || this.#ageTimer !== undefined) {
      return;
    }
    const { clock, logger, maxAgeMs } = this.#options;
    this.#ageTimer = clock.setTimer(Math.max(maxAgeMs, REFRESH_MS_MIN), () => {
      this.#ageTimer = undefined;
      const names = this.#directory.namesInUse(clock.monotonicMs());
      if (names.length > 0) {
        this.refresh(names).catch((error: unknown) => {
          logger.debug({ error: String(error) }, "metadata could not be refreshed");
          this.#watchAge();
        });
      }
    });
  }

  /**
   * The round that will know about the topics: the running one if it asked after the last doubt, else
   * the next. Thousands of workers may ask for all topics at once, so those are listed once a round.
   */
  #ask(wanted: Wanted): Promise<TopicErrors> {
    const running = this.#running;
    const [names, hasAll] = wanted === "all" ? [[], true] : [wanted, false];
    if (running === undefined) {
      return this.#start({ names: new Set(names), hasAll }).errors;
    }
    const isCovered = hasAll ? running.hasAll : names.every((name) => running.names.has(name));
    if (isCovered && running.version === this.#directory.version) {
      return running.errors;
    }
    this.#next ??= this.#queueNext(running);
    this.#next.hasAll ||= hasAll;
    for (const name of names) {
      this.#next.names.add(name);
    }
    return this.#next.errors;
  }

  #queueNext(running: Round): NextRound {
    const ignoreOutcome = (): void => {};
    const errors: Promise<TopicErrors> = running.errors
      .then(ignoreOutcome, ignoreOutcome)
      .then(() => {
        this.#next = undefined;
        return this.#start(next).errors;
      });
    const next: NextRound = { names: new Set(), hasAll: false, errors };
    // Each waiter handles the failure, but all of them may have given up.
    errors.catch(ignoreOutcome);
    return next;
  }

  #start({ hasAll, names }: Omit<NextRound, "errors">): Round {
    const nowMs = this.#options.clock.monotonicMs();
    for (const name of hasAll ? this.#directory.namesInUse(nowMs) : []) {
      names.add(name);
    }
    const round: Round = {
      names,
      hasAll: this.#directory.isWithin(names),
      version: this.#directory.version,
      errors: this.#fetch(names, this.#directory.version).finally(() => {
        if (this.#running === round) {
          this.#running = undefined;
        }
      }),
    };
    round.errors.catch(() => {
      // Handled by everyone who waits; see #queueNext.
    });
    this.#running = round;
    return round;
  }

  async #fetch(names: ReadonlySet<string>, version: number): Promise<TopicErrors> {
    const response = await this.#options.fetch([...names]);
    this.#watchAge();
    return this.#directory.apply(response, { names, version }, this.#options.clock.monotonicMs());
  }
}
