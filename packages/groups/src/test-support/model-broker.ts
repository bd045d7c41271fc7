// The groups of one shard over a model log, for tests: time moves on request, and what was asked is
// collected.

import { Shard } from "@millrace/coordinator";
import { createModelRuntime, ModelLog, type ModelRuntime } from "@millrace/models/coordinator";
import { isMillraceError } from "@millrace/protocol";
import type { GroupTopic } from "../assignment/topics.js";
import { type GroupConnection, GroupCoordinator } from "../group-coordinator.js";
import { type GroupsConfig, groupsConfigDefaults } from "../groups-config.js";
import type { FindLogStarts } from "../offsets/expiry-runner.js";

/** What became of a request so far. */
export interface Outcome<Answer> {
  answer?: Answer;
  error?: string;
}

export class ModelConnection implements GroupConnection {
  readonly connection: number;
  readonly clientId = "test";
  readonly clientHost = "10.0.0.1";
  #callbacks: (() => void)[] = [];
  #isClosed = false;

  constructor(connection: number) {
    this.connection = connection;
  }

  readonly whenClosed = (callback: () => void): void => {
    if (this.#isClosed) {
      callback();
    } else {
      this.#callbacks.push(callback);
    }
  };

  close(): void {
    this.#isClosed = true;
    for (const callback of this.#callbacks.splice(0)) {
      callback();
    }
  }
}

export interface ModelBrokerOptions {
  readonly runtime?: ModelRuntime;
  readonly log?: ModelLog;
  readonly config?: Partial<GroupsConfig>;
  /** What other shards take in memory. */
  readonly filledElsewhere?: number;
  /** Default: another broker may have led the groups before. */
  readonly isAlone?: boolean;
  readonly findLogStarts?: FindLogStarts;
}

/** A topic's id, readable in failures. */
export const topicIdOf = (name: string): string =>
  `00000000-0000-4000-8000-${Buffer.from(name).toString("hex").padStart(12, "0").slice(0, 12)}`;

export class ModelBroker {
  readonly runtime: ModelRuntime;
  readonly log: ModelLog;
  readonly topics = new Map<string, GroupTopic>();
  /** Whether the log commits what it gets, turn by turn. */
  commits = true;
  readonly groups: GroupCoordinator;
  readonly #shard: Shard;
  #lastConnection = 0;

  constructor(options: ModelBrokerOptions) {
    const { runtime = createModelRuntime(), log = new ModelLog(), config } = options;
    this.runtime = runtime;
    this.log = log;
    this.#shard = new Shard({ runtime, log, maxBatchBytes: 1_048_576 });
    this.groups = new GroupCoordinator({
      shard: this.#shard,
      config: { ...groupsConfigDefaults, ...config },
      filledElsewhere: () => options.filledElsewhere ?? 0,
      isAlone: () => options.isAlone ?? false,
      ...(options.findLogStarts && { findLogStarts: options.findLogStarts }),
      clock: runtime.clock,
      random: runtime.random,
      logger: runtime.logger,
      topics: {
        all: () => [...this.topics.values()],
        get: (topicId) => [...this.topics.values()].find((topic) => topic.topicId === topicId),
      },
    });
  }

  async load(): Promise<void> {
    await this.#shard.load();
    this.groups.run().catch(() => undefined);
  }

  connect(): ModelConnection {
    return new ModelConnection(++this.#lastConnection);
  }

  setTopic(name: string, partitionCount: number): GroupTopic {
    const isInternal = name.startsWith("__");
    const topic = { name, topicId: topicIdOf(name), partitionCount, isInternal };
    this.topics.set(name, topic);
    return topic;
  }

  /** Creates a topic, or changes its number of partitions, and tells the groups. */
  async changeTopic(name: string, partitionCount: number): Promise<void> {
    await this.settle(this.groups.topicsChanged([this.setTopic(name, partitionCount)]));
  }

  /** Lets everything happen that needs no time to pass; returns what became of `request`. */
  async settle<Answer>(request?: Promise<Answer>): Promise<Outcome<Answer>> {
    const outcome: Outcome<Answer> = {};
    request?.then(
      (answer) => {
        outcome.answer = answer;
      },
      (error: unknown) => {
        outcome.error = isMillraceError(error) ? error.code : String(error);
      },
    );
    for (let round = 0; round < 20; round++) {
      this.runtime.clock.advance(0);
      this.runtime.clock.settle();
      if (this.commits) {
        this.log.commit();
      }
      for (let step = 0; step < 5; step++) {
        await Promise.resolve();
      }
    }
    return outcome;
  }

  async advance(ms: number): Promise<void> {
    this.runtime.clock.advance(ms);
    await this.settle();
  }
}

/** Assignments follow changes at once, so that time stands still unless a test moves it. */
export async function brokerWith(
  topics: Readonly<Record<string, number>>,
  options: ModelBrokerOptions = {},
): Promise<ModelBroker> {
  const broker = new ModelBroker({
    ...options,
    config: { assignmentIntervalMs: 0, ...options.config },
  });
  for (const [name, partitionCount] of Object.entries(topics)) {
    broker.setTopic(name, partitionCount);
  }
  await broker.load();
  return broker;
}
