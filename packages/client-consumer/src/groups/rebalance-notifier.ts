// Tells the user which partitions come and go: one listener after the other, so that no partition
// is told to go before it was told to come.

import { describeError } from "@millrace/client-core/internal";
import type { Logger } from "@millrace/runtime";
import { Mutex } from "@millrace/runtime/internal";
import type { GroupConfig } from "../group-options.js";
import type { PartitionState } from "../partitions/partition-state.js";

export class RebalanceNotifier {
  readonly #config: GroupConfig;
  readonly #logger: Logger;
  /** `onAssigned` was told of them. */
  readonly #announced = new WeakSet<PartitionState>();
  readonly #mutex = new Mutex();

  constructor(config: GroupConfig, logger: Logger) {
    this.#config = config;
    this.#logger = logger;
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
        await this.#config[name]?.(news.map(({ partition, topic }) => ({ topic, partition })));
      }
    });
    return turn.catch((error: unknown) => {
      this.#logger.warn({ group: this.#config.id, error: describeError(error) }, `${name} threw`);
    });
  }
}
