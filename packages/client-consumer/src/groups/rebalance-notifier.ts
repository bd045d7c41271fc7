// Tells the user which partitions come and go: one listener after the other, so that no partition
// is told to go before it was told to come.
//
// A listener and the code between two polls take turns. Both may call `commit()`, which must include
// the poll's list only if that code calls it, and the SDK cannot see who does.

import { describeError, watchCallback } from "@millrace/client-core";
import type { ClientRuntime } from "@millrace/runtime";
import { contextsOf, type InContext, Mutex, settlesWithin } from "@millrace/runtime";
import type { GroupConfig } from "../group-options.js";
import type { PartitionState } from "../partitions/partition-state.js";
import type { Delivery } from "../reading/delivery.js";

export type PolledLists = Pick<Delivery, "areListsHeld" | "hasList" | "whenListIsDone">;

type ListenerName = "onAssigned" | "onRevoked" | "onLost";

export class RebalanceNotifier {
  /** Whether `onRevoked` or another listener runs. */
  isInListener = false;
  readonly #config: GroupConfig;
  readonly #runtime: ClientRuntime;
  readonly #inContext: InContext;
  /** `onAssigned` was told of them. */
  readonly #announced = new WeakSet<PartitionState>();
  readonly #mutex = new Mutex();

  readonly #lists: PolledLists;
  /** The calls of `tell` that cannot wait for a list, and have not ended. */
  #urgentCount = 0;
  #holdCount = 0;
  #endWait: (() => void) | undefined;

  constructor(config: GroupConfig, runtime: ClientRuntime, lists: PolledLists) {
    this.#config = config;
    this.#runtime = runtime;
    this.#lists = lists;
    this.#inContext = contextsOf(runtime).capture();
  }

  /** Like `tell`, but neither this listener nor an earlier one waits for a poll's list. */
  tellAtOnce(name: ListenerName, states: readonly PartitionState[]): Promise<void> {
    this.#urgentCount += 1;
    this.#endWait?.();
    return this.tell(name, states).finally(() => {
      this.#urgentCount -= 1;
    });
  }

  /**
   * Calls `onRevoked` if `areLeft` resolves to true, and resolves to that. No list begins meanwhile,
   * because the listener would have to wait for it too.
   */
  async tellRevoked(
    states: readonly PartitionState[],
    areLeft: Promise<boolean>,
  ): Promise<boolean> {
    const sinceMs = this.#runtime.clock.monotonicMs();
    const hold = this.#config.onRevoked === undefined ? 0 : 1;
    this.#addHolds(hold);
    const isTold = await areLeft;
    if (isTold) {
      await this.tell("onRevoked", states, sinceMs);
    }
    this.#addHolds(-hold);
    return isTold;
  }

  /**
   * Resolves when the listener is done. Never rejects.
   * @param sinceMs when the rebalance began, by the monotonic clock
   */
  tell(
    name: ListenerName,
    states: readonly PartitionState[],
    sinceMs: number = this.#runtime.clock.monotonicMs(),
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
      if (news.length > 0 && this.#config[name] !== undefined) {
        await this.#call(name, news, sinceMs);
      }
    });
    return turn.catch((error: unknown) => {
      this.#runtime.logger.warn(
        { group: this.#config.id, error: describeError(error) },
        `${name} threw`,
      );
    });
  }

  async #call(
    name: ListenerName,
    states: readonly PartitionState[],
    sinceMs: number,
  ): Promise<void> {
    const partitions = states.map(({ partition, topic }) => ({ topic, partition }));
    const consequence = `the member of group ${this.#config.id} takes and hands over no partition`;
    this.#addHolds(1);
    try {
      if (this.#lists.hasList && this.#urgentCount === 0) {
        await this.#awaitList(sinceMs);
      }
      this.isInListener = true;
      const result = this.#inContext(() => this.#config[name]?.(partitions));
      await watchCallback(result, this.#runtime, { name, consequence });
    } finally {
      this.isInListener = false;
      this.#addHolds(-1);
    }
  }

  #addHolds(count: number): void {
    this.#holdCount += count;
    this.#lists.areListsHeld = this.#holdCount > 0;
  }

  /** The other half of the rebalance's time is left for the listener and the commit. */
  async #awaitList(sinceMs: number): Promise<void> {
    const ended = new Promise<void>((resolve) => {
      this.#endWait = resolve;
      void this.#lists.whenListIsDone().then(resolve);
    });
    const { clock } = this.#runtime;
    const leftMs = sinceMs + this.#config.rebalanceTimeoutMs / 2 - clock.monotonicMs();
    await settlesWithin(ended, clock, Math.max(leftMs, 0));
  }
}
