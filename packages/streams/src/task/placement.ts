// Checks that all records of a key reach the same task.
//
// A key outside its murmur2 partition proves nothing, because all inputs may share another
// partitioner. Such a key causes a warning. From then on, a task that lacks the state of a key
// looks for it in the other tasks of its process. State that is found there proves a wrong result.

import { partitionForKey } from "@millrace/protocol";
import type { ConsumerRecord } from "millrace";
import { FatalError } from "../state/fatal-error.js";
import type { OperatorState } from "../state/operator-state.js";
import { describeKey } from "../state/packed.js";
import type { StreamsConfig } from "../streams-options.js";
import type { StateProbe, TaskContext } from "../topology/graph.js";
import type { Warnings } from "./warnings.js";

/** Later searches are sampled, so that a search costs one lookup on average. */
const FULL_SEARCHES = 10_000;
const REMEDY =
  "Read a table with { repartition: true } and put keyBy() behind a stream, which needs `millrace streams reset`";

/** One object serves all tasks of a process. */
export class Placement {
  readonly #config: StreamsConfig;
  readonly #warnings: Warnings;
  readonly #tasks = new Map<number, TaskContext["state"]>();
  /** The topics that have had a key outside its murmur2 partition. */
  readonly #misplaced = new Set<string>();
  #searches = 0;

  constructor(config: StreamsConfig, warnings: Warnings) {
    this.#config = config;
    this.#warnings = warnings;
  }

  addTask(partition: number, stateOf: (name: string) => OperatorState): void {
    this.#tasks.set(partition, stateOf);
  }

  removeTask(partition: number): void {
    this.#tasks.delete(partition);
  }

  isMisplaced({ key, partition }: ConsumerRecord, partitions: number): boolean {
    const isChecked = this.#config.checkPartitioning && partitions > 1 && key !== null;
    return isChecked && partitionForKey(key, partitions) !== partition;
  }

  report(topic: string): void {
    if (this.#config.checkPartitioning) {
      this.#misplaced.add(topic);
      this.#warnings.add(
        `placement of ${topic}`,
        `${topic} has keys outside their murmur2 partition, as another partitioner or added partitions cause. Results are right only if each key has one partition number in all inputs. ${REMEDY}; or set checkPartitioning: false`,
      );
    }
  }

  /** @throws FatalError if the probe finds the key's state in another task */
  assertAlone(partition: number, store: string, id: string, probe: StateProbe): void {
    if (this.#misplaced.size === 0) {
      return;
    }
    if (++this.#searches > FULL_SEARCHES && this.#searches % this.#tasks.size !== 0) {
      return;
    }
    for (const [other, stateOf] of this.#tasks) {
      if (other !== partition && probe(stateOf(store))) {
        const topics = [...this.#misplaced].join(" and ");
        throw new FatalError(
          "INVALID_CONFIG_VALUE",
          `${this.#config.name} would give a wrong result: the key ${describeKey(id)} is in partition ${partition}, but "${store}" holds it in partition ${other}. Another partitioner or added partitions have moved the keys of ${topics}. ${REMEDY}`,
          { details: { store, partitions: [partition, other] } },
        );
      }
    }
  }
}
