// The broker that coordinates the groups: it crashes, and another one loads what the log has committed.

import { type Coordinator, Shard } from "@millrace/coordinator";
import {
  type GroupAnswer,
  type GroupCommand,
  GroupCoordinator,
  type GroupMachine,
  type GroupState,
  type GroupTopic,
  groupsConfigDefaults,
} from "@millrace/groups";
import { ModelLog, type ModelRuntime } from "@millrace/models/coordinator";

/** Short, so that much happens in a seed. */
export const config = {
  ...groupsConfigDefaults,
  rebalanceTimeoutMs: 5_000,
  assignmentIntervalMs: 100,
};

export class Host {
  readonly topics = new Map<string, GroupTopic>();
  readonly log: ModelLog;
  readonly #runtime: ModelRuntime;
  readonly #plant: (machine: GroupMachine) => GroupMachine;
  #groups: GroupCoordinator | undefined;
  #state: GroupState | undefined;

  constructor(
    runtime: ModelRuntime,
    options: { readonly log?: ModelLog; readonly plant?: (machine: GroupMachine) => GroupMachine },
  ) {
    this.#runtime = runtime;
    this.log = options.log ?? new ModelLog();
    this.#plant = options.plant ?? ((machine) => machine);
  }

  get groups(): GroupCoordinator {
    return this.#groups as GroupCoordinator;
  }

  get state(): GroupState {
    return this.#state as GroupState;
  }

  /** Loads the log and begins to coordinate. */
  async lead(): Promise<void> {
    this.#groups?.stop();
    const { clock, logger, random } = this.#runtime;
    const shard = new Shard({ runtime: this.#runtime, log: this.log, maxBatchBytes: 1_048_576 });
    const host = (machine: GroupMachine): Coordinator<GroupState, GroupCommand, GroupAnswer> => {
      const coordinator = shard.host(this.#plant(machine));
      this.#state = coordinator.state;
      return coordinator;
    };
    this.#groups = new GroupCoordinator({
      shard: { host } as unknown as Shard,
      config,
      clock,
      random,
      logger,
      topics: {
        all: () => [...this.topics.values()],
        get: (topicId) => [...this.topics.values()].find((topic) => topic.topicId === topicId),
      },
    });
    await shard.load();
    this.#groups.run().catch(() => undefined);
  }
}
