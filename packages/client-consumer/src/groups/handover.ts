// Gives up the partitions that go to other members of the group.

import { GRACE_MS } from "@millrace/client-core";
import type { Clock } from "@millrace/runtime";
import { settlesWithin } from "@millrace/runtime";
import { stopReasons } from "../attempts/stop-reasons.js";
import type { Supervisor } from "../attempts/supervisor.js";
import { type PartitionState, partitionKey } from "../partitions/partition-state.js";
import type { Delivery } from "../reading/delivery.js";
import type { OwnedPartition } from "./member.js";
import type { Positions, PositionsOptions } from "./positions.js";
import type { RebalanceNotifier } from "./rebalance-notifier.js";
import type { TakenPartitions } from "./taken-partitions.js";

export interface HandoverOptions extends Pick<PositionsOptions, "states"> {
  readonly clock: Clock;
  readonly supervisor: Pick<Supervisor, "closing">;
  /** The option `rebalanceGraceMs`. */
  readonly graceMs: number | undefined;
  rebalanceTimeoutMs(): number;
  readonly delivery: Pick<Delivery, "isBusy" | "whenLeft">;
  readonly positions: Positions;
  readonly taken: TakenPartitions;
  readonly news: RebalanceNotifier;
  /** Tells the coordinator that the partitions are free. */
  release(owned: readonly OwnedPartition[]): void;
  drop(states: readonly PartitionState[]): void;
  onChanged(): void;
  onHeld(): void;
}

export class Handover {
  readonly #options: HandoverOptions;

  constructor(options: HandoverOptions) {
    this.#options = options;
  }

  /** A record that takes long holds up its own partition only. */
  revoke(revoked: readonly OwnedPartition[]): void {
    for (const state of this.#statesOf(revoked)) {
      state.heldBy = "revoked";
    }
    this.#options.onHeld();
    const isBusy = (owned: OwnedPartition): boolean =>
      this.#statesOf([owned]).some((state) => this.#options.delivery.isBusy(state));
    const busy = revoked.filter(isBusy);
    void this.#giveUp(revoked.filter((owned) => !busy.includes(owned)));
    for (const owned of busy) {
      void this.#giveUp([owned]);
    }
  }

  async #giveUp(revoked: readonly OwnedPartition[]): Promise<void> {
    const { drop, onChanged } = this.#options;
    const states = this.#statesOf(revoked);
    if (!(await this.#options.news.tellRevoked(states, this.#areLeft(states)))) {
      this.#options.release(revoked);
      this.lose(revoked);
      return;
    }
    await this.#options.positions.end(states);
    const still = states.filter((state) => state.heldBy === "revoked");
    this.#options.taken.remove(revoked);
    drop(still);
    onChanged();
    this.#options.release(revoked);
  }

  /** False: a record took so long that the group gives its partition to another member. */
  async #areLeft(states: readonly PartitionState[]): Promise<boolean> {
    const { clock, delivery, graceMs } = this.#options;
    const timeoutMs = this.#options.rebalanceTimeoutMs();
    const grace = clock.setTimer(graceMs ?? Math.min(GRACE_MS, timeoutMs / 2), () =>
      this.#stopHandlers(states),
    );
    const areLeft = await settlesWithin(delivery.whenLeft(states), clock, timeoutMs);
    grace.cancel();
    return areLeft;
  }

  /** A `close` with a timeout gives handlers all of it, and aborts their signals itself. */
  #stopHandlers(states: readonly PartitionState[]): void {
    const { handlersMs, hasBegun: isClosing } = this.#options.supervisor.closing;
    for (const state of handlersMs === undefined ? states : []) {
      state.leave(isClosing ? stopReasons.consumerClosing() : stopReasons.rebalance());
    }
  }

  /** Drops partitions that belong to another member already. */
  lose(lost: readonly OwnedPartition[]): void {
    const states = this.#statesOf(lost);
    this.#options.positions.lose(states);
    this.#options.taken.remove(lost);
    for (const state of states) {
      state.heldBy = "lost";
      state.leave(stopReasons.partitionLost());
    }
    this.#options.drop(states);
    this.#options.onChanged();
    void this.#options.news.tellAtOnce("onLost", states);
  }

  #statesOf(owned: readonly OwnedPartition[]): PartitionState[] {
    const keys = new Set(owned.map(({ topicId, partition }) => partitionKey(topicId, partition)));
    return [...this.#options.states()].filter((state) => keys.has(state.key));
  }
}
