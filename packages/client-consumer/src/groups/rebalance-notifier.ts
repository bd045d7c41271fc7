// Tells the user which partitions come and go: one listener after the other, so that no partition
// is told to go before it was told to come.

import { describeError, watchCallback } from "@millrace/client-core/internal";
import type { ClientRuntime } from "@millrace/runtime";
import { contextsOf, type InContext, Mutex } from "@millrace/runtime/internal";
import type { GroupConfig } from "../group-options.js";
import type { PartitionState } from "../partitions/partition-state.js";

export class RebalanceNotifier {
  /** Whether `onRevoked` or another listener runs. */
  isInListener = false;
  readonly #config: GroupConfig;
  readonly #runtime: ClientRuntime;
  readonly #inContext: InContext;
  /** `onAssigned` was told of them. */
  readonly #announced = new WeakSet<PartitionState>();
  readonly #mutex = new Mutex();

  constructor(config: GroupConfig, runtime: ClientRuntime) {
    this.#config = config;
    this.#runtime = runtime;
    this.#inContext = contextsOf(runtime).capture();
  }

  /** Resolves when the listener is done. Never rejects. */
  tell(
    name: "onAssigned" | "onRevoked" | "onLost",
    states: readonly PartitionState[],
  ): Promise<void> {
    const turn = this.#mutex.run(async () => {
      const isComing = name === "onAssigned";
      const news = states.filter((state) =>
        isComing
          ? state.heldBy === "starting" && !this.#announced.has(state)
          : this.#announced.delete(state),
      );
      for (const state of isComing ? news : []) {
        this.#announced.add(state);
      }
      if (news.length > 0) {
        const partitions = news.map(({ partition, topic }) => ({ topic, partition }));
        const consequence = `the member of group ${this.#config.id} takes and hands over no partition`;
        this.isInListener = this.#config[name] !== undefined;
        try {
          const result = this.#inContext(() => this.#config[name]?.(partitions));
          await watchCallback(result, this.#runtime, { name, consequence });
        } finally {
          this.isInListener = false;
        }
      }
    });
    return turn.catch((error: unknown) => {
      this.#runtime.logger.warn(
        { group: this.#config.id, error: describeError(error) },
        `${name} threw`,
      );
    });
  }
}
