// The option `from` holds for a group's very first start only. A member that finds no group looks
// up the start of every partition and commits them all before it joins. Afterwards a partition
// without a committed offset is newer than the group, and is read from its first record.
//
// Several members may do this at once. The coordinator refuses the commit as soon as one has
// joined. Each looks up the starts before it checks for the group a last time, so even a very late
// commit holds no position behind a record that was sent after another member was ready.

import { isMillraceError, MillraceError } from "@millrace/protocol";
import type { ClusterPort } from "../cluster-port.js";
import type { ConsumerConfig } from "../consumer-config.js";
import type { GroupConfig } from "../group-options.js";
import { PartitionState, partitionKey } from "../partitions/partition-state.js";
import { StartFinder } from "../partitions/start-finder.js";
import type { StartPosition } from "../partitions/start-lookup.js";
import { entryOf, inRequests } from "./committer.js";
import type { CoordinatorLink } from "./coordinator-link.js";
import type { GroupTopic } from "./group-topics.js";
import type { OwnedPartition } from "./member.js";

/** A partition without a leader delays the first start of the others for at most this long. */
const LEADER_WAIT_MS = 5_000;

export interface FirstStartOptions {
  readonly client: ClusterPort;
  readonly config: ConsumerConfig & { readonly group: GroupConfig };
  readonly link: CoordinatorLink;
}

export class FirstStart {
  readonly #options: FirstStartOptions;
  /** The starts that this member found, by partition. They hold where its commit was refused. */
  readonly #starts = new Map<string, StartPosition>();
  #waitsUntilMs: number | undefined;

  constructor(options: FirstStartOptions) {
    this.#options = options;
  }

  /** Returns the start of a partition without a committed offset. */
  startOf({ topicId, partition }: OwnedPartition): StartPosition {
    return this.#starts.get(partitionKey(topicId, partition)) ?? "earliest";
  }

  /**
   * One attempt to commit the first positions, if the group is new. Call it before joining.
   * @throws MillraceError what a request throws; `LEADER_NOT_AVAILABLE`
   */
  async prepare(topics: readonly GroupTopic[]): Promise<void> {
    const { from = "earliest" } = this.#options.config;
    if (from === "earliest" || (await this.#groupExists())) {
      return;
    }
    const found = await this.#lookUp(topics, from);
    if (!(await this.#groupExists())) {
      await this.#commit(found);
    }
  }

  async #groupExists(): Promise<boolean> {
    return (await this.#options.link.describe()) !== undefined;
  }

  /** Returns the partitions whose start is known. */
  async #lookUp(
    topics: readonly GroupTopic[],
    from: StartPosition,
  ): Promise<readonly PartitionState[]> {
    const { client, config } = this.#options;
    const { clock } = client.runtime;
    const states = topics.flatMap(({ name, partitions, topicId }) =>
      partitions.map((leader) => {
        const state = new PartitionState(name, topicId, leader.partition);
        state.restart(from);
        state.follow(leader);
        return state;
      }),
    );
    this.#waitsUntilMs ??= clock.monotonicMs() + LEADER_WAIT_MS;
    let problem: unknown = new MillraceError("LEADER_NOT_AVAILABLE");
    await new StartFinder({ client, config, onGap: () => undefined })
      .find(states)
      .catch((error: unknown) => {
        problem = error;
      });
    const found = states.filter(({ isStarted }) => isStarted);
    const mayPass = isMillraceError(problem) && problem.retriable;
    if (found.length < states.length && mayPass && clock.monotonicMs() < this.#waitsUntilMs) {
      throw problem;
    }
    for (const { isStarted, key, position } of states) {
      this.#starts.set(key, isStarted ? { offset: position } : from);
    }
    return found;
  }

  async #commit(states: readonly PartitionState[]): Promise<void> {
    const { config, link } = this.#options;
    const groupId = config.group.id;
    const commits = states.map(({ partition, position, topicId }) => ({
      owned: { topicId, partition, epoch: -1 },
      offset: position,
    }));
    try {
      for (const some of inRequests(commits)) {
        // The owner of a partition commits its start again, and reports a refusal.
        await link.request("offsetCommit", {
          groupId,
          memberId: null,
          partitions: some.map(entryOf),
        });
      }
    } catch (error) {
      if (!isMillraceError(error) || error.retriable) {
        throw error;
      }
      // Another member has joined, or joining will meet the same refusal and report it.
    }
  }
}
