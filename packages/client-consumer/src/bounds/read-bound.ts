// The bound of one loop with `until`. It gives each partition a `stopOffset`, and decides when the
// loop is complete. The delivery asks whenever it has nothing to hand out, so no timer is involved.
//
// A position never passes a record at or beyond `stopOffset`. Such a record is therefore neither
// processed nor committed, and the next loop delivers it.

import { AbortSource, type Backoff } from "@millrace/client-core";
import { isMillraceError } from "@millrace/protocol";
import { retry } from "@millrace/runtime";
import type { ClusterPort } from "../cluster-port.js";
import type { ConsumerConfig } from "../consumer-config.js";
import type { Group } from "../groups/group.js";
import { ShareCheck } from "../groups/share-check.js";
import { type PartitionActivity, paused, stalled } from "../partitions/consumer-health.js";
import { FetchHealth, retryBackoff } from "../partitions/contact.js";
import { queryEndOffsets } from "../partitions/offset-query.js";
import type { PartitionState } from "../partitions/partition-state.js";
import type { Subscription } from "../partitions/subscription.js";
import type { LoopBound } from "../reading/delivery.js";
import { EndLookup } from "./end-lookup.js";
import type { TransactionWatch } from "./transaction-watch.js";
import type { EndPosition } from "./until.js";

export interface ReadBoundOptions {
  readonly client: ClusterPort;
  readonly config: ConsumerConfig;
  readonly subscription: Subscription;
  readonly group: Pick<Group, "hasWholeShare"> | undefined;
  readonly transactions: TransactionWatch;
  /** Frees the prefetched records of a partition. */
  unfetch(state: PartitionState): void;
  /** Wakes the fetcher and the loop. */
  wake(): void;
}

export class ReadBound implements LoopBound {
  readonly #options: ReadBoundOptions;
  readonly #ends: EndLookup;
  readonly #backoff: Backoff;
  readonly #contact = new FetchHealth();
  readonly #closed = new AbortSource();
  /** The generation in which a position beyond the bound was compared with the log's end. */
  readonly #checked = new WeakMap<PartitionState, number>();
  readonly #share = new ShareCheck((key) => this.#ends.probes?.get(key)?.position ?? 0);
  readonly #unwatch: () => void;
  #isBusy = false;
  /** The partitions that the group has confirmed as this member's whole share. */
  #confirmed: readonly PartitionState[] | undefined;
  #failure: { readonly error: unknown } | undefined;

  constructor(options: ReadBoundOptions, until: EndPosition) {
    this.#options = options;
    this.#ends = new EndLookup(options.client, options.config, until);
    this.#backoff = retryBackoff(options.client, options.config);
    this.#applyToAll();
    this.#unwatch = options.transactions.watch({
      // A caller's offset may lie beyond the log's end.
      boundOf: ({ highWatermark, stopOffset }) =>
        this.#ends.dependsOnLog ? stopOffset : Math.min(stopOffset, highWatermark),
      endAt: ({ key }, offset) => {
        this.#ends.probes?.get(key)?.arriveAt(offset);
        this.#applyToAll();
      },
      fail: (error) => {
        this.#failure = { error };
        options.wake();
      },
    });
    void this.#persist(() => this.#ends.find().finally(() => this.#applyToAll()));
  }

  apply(state: PartitionState): void {
    state.stopOffset = this.#ends.boundOf(state) ?? -1;
    this.#confirmed = undefined;
  }

  /** Returns the activity of a partition that the bound holds back; else undefined. */
  activity(state: PartitionState): PartitionActivity | undefined {
    if (this.#ends.boundOf(state) !== undefined) {
      return state.isAtStop ? paused("no-loop") : undefined;
    }
    const nowMs = this.#options.client.runtime.clock.monotonicMs();
    const trouble =
      this.#ends.probes?.get(state.key)?.contact.trouble(nowMs) ?? this.#contact.trouble(nowMs);
    return trouble === undefined ? paused("starting") : stalled(trouble);
  }

  get isHandedOut(): boolean {
    const { subscription } = this.#options;
    const { probes } = this.#ends;
    const states = [...subscription.states()].filter(({ key }) => probes?.has(key));
    const isKnown = probes !== undefined && !this.#isBusy && subscription.isAssigned;
    return isKnown && states.every(isFinished) && (this.#isConfirmed || this.#holdsAll());
  }

  isReached(): boolean {
    if (this.#failure !== undefined) {
      throw this.#failure.error;
    }
    const { subscription, unfetch } = this.#options;
    const all = [...subscription.states()];
    const states = all.filter(({ key }) => this.#ends.probes?.has(key));
    if (this.#isBusy || !subscription.isAssigned || !states.every(isFinished)) {
      // Records beyond a bound would keep the other partitions out of the buffer.
      all.filter((state) => this.#hasExcess(state)).forEach(unfetch);
      return false;
    }
    const doubtful = states.filter((state) => this.#mayBeBeyondEnd(state));
    if (doubtful.length > 0) {
      void this.#persist(() => this.#checkPositions(doubtful));
    } else if (this.#isConfirmed || this.#holdsAll()) {
      this.#ends.assertConfirmed();
      return true;
    } else {
      void this.#persist(() => this.#confirmShare());
    }
    return false;
  }

  close(): void {
    this.#closed.abort("the loop has ended");
    this.#unwatch();
    for (const state of this.#options.subscription.states()) {
      state.stopOffset = Number.POSITIVE_INFINITY;
    }
  }

  /** A run's last lists are at work after the confirmation, and may lose their partitions. */
  get #isConfirmed(): boolean {
    return this.#confirmed?.every(({ heldBy }) => heldBy !== "lost") === true;
  }

  #applyToAll(): void {
    if (!this.#closed.signal.aborted) {
      for (const state of this.#options.subscription.states()) {
        this.apply(state);
      }
      this.#options.wake();
    }
  }

  #hasExcess(state: PartitionState): boolean {
    return state.bufferedBytes > 0 && state.isAtStop && this.#ends.boundOf(state) !== undefined;
  }

  /** Whether the consumer has every partition with something below its bound. */
  #holdsAll(): boolean {
    const { subscription } = this.#options;
    return [...(this.#ends.probes?.values() ?? [])].every(
      ({ key, partition, position, topic }) =>
        position === 0 || subscription.find(topic, partition)?.key === key,
    );
  }

  /**
   * Finds out why partitions are missing: their topic is deleted, other members read them, or they
   * have yet to arrive. Returns whether the loop can decide again.
   */
  async #confirmShare(): Promise<boolean> {
    const { group, subscription } = this.#options;
    await this.#ends.refresh();
    if (group === undefined) {
      await subscription.look();
      return this.#holdsAll();
    }
    const isWhole = await group.hasWholeShare(this.#share);
    this.#confirmed = isWhole ? [...subscription.states()] : undefined;
    return this.#isConfirmed;
  }

  /** Such a partition is never fetched, so no broker would refuse its position. */
  #mayBeBeyondEnd(state: PartitionState): boolean {
    const { fetchOffset, generation, highWatermark, position } = state;
    return (
      this.#ends.dependsOnLog &&
      position === fetchOffset &&
      position > Math.max(state.stopOffset, highWatermark) &&
      this.#checked.get(state) !== generation
    );
  }

  /** Applies `onOutOfRange` to the positions that the log does not have. */
  async #checkPositions(states: readonly PartitionState[]): Promise<boolean> {
    const { client, config, subscription } = this.#options;
    await subscription.look();
    const ends = await queryEndOffsets(client, { ...config, isolation: "uncommitted" }, states);
    for (const { offset, partition, topic } of ends) {
      const state = subscription.find(topic, partition);
      if (state !== undefined && this.#mayBeBeyondEnd(state)) {
        this.#checked.set(state, state.generation);
        if (state.position > offset) {
          state.lose();
        }
      }
    }
    if (states.some(({ isStarted }) => !isStarted)) {
      await subscription.look();
    }
    return true;
  }

  /** Repeats an attempt until it returns true. The loop does not end meanwhile. Never rejects. */
  async #persist(attempt: () => Promise<boolean>): Promise<void> {
    const { runtime } = this.#options.client;
    const { clock } = runtime;
    const { signal } = this.#closed;
    const pause = this.#backoff;
    const work = { operation: "looking up the bound of a loop" };
    const report = {
      retrying: (error: unknown) => void this.#contact.retrying(error, runtime, work),
      resolved: () => this.#contact.succeeded(),
    };
    const options = { clock, report, pause, isRetriable: mayPass, signal };
    const timed = (): Promise<boolean> => {
      this.#contact.asked(clock.monotonicMs());
      return attempt();
    };
    this.#isBusy = true;
    try {
      for (let count = 0; !(await retry(options, timed)); count++) {
        await clock.sleep(pause.delayMs(count), signal);
      }
    } catch (error) {
      this.#failure = { error };
    }
    this.#isBusy = false;
    if (!signal.aborted) {
      this.#options.wake();
    }
  }
}

/** A group's partition counts once its start is committed. */
const isFinished = (state: PartitionState): boolean =>
  state.isStarted && state.isAtStop && state.heldBy !== "starting";

const mayPass = (error: unknown): boolean =>
  isMillraceError(error) && (error.retriable || error.code === "UNKNOWN_TOPIC_ID");
