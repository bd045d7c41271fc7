// Finds out why a read to the end does not advance. An open transaction below its bound shows in `health()`
// and in the log. Its timeout limits the wait, except on a mirror that does not get its end.

import { LASTING_MS } from "@millrace/client-core";
import { LATEST_TIMESTAMP, MillraceError, type Offset } from "@millrace/protocol";
import type { Timer } from "@millrace/runtime";
import type { ClusterPort } from "../cluster-port.js";
import type { ConsumerConfig } from "../consumer-config.js";
import { type StalledPartition, stalled } from "../partitions/consumer-health.js";
import { forReadEnds, type OpenTransaction, queryOffsets } from "../partitions/offset-query.js";
import type { PartitionState } from "../partitions/partition-state.js";
import { UnconfirmedEnds } from "./unconfirmed-ends.js";

/** A partition whose fetches have not moved between two checks is asked for. */
const CHECK_INTERVAL_MS = 1_000;

/** A loop with `until`, or a table that catches up. */
export interface BoundedRead {
  /** The offset to reach, as far as the log is known to have it. */
  boundOf(state: PartitionState): Offset;
  /** The user accepts that the partition's read ends at this offset instead. */
  endAt(state: PartitionState, offset: Offset): void;
  fail(error: unknown): void;
}

interface Standstill {
  readonly fetchOffset: Offset;
  readonly sinceMs: number;
  /** Names the transaction that causes it. */
  reason?: string | undefined;
  /** Set while a mirror with this end has a problem. */
  mirror?: { readonly endOffset: Offset; readonly policy: UnconfirmedEnds } | undefined;
}

export class TransactionWatch {
  readonly #client: ClusterPort;
  readonly #config: ConsumerConfig;
  readonly #states: () => Iterable<PartitionState>;
  readonly #reads = new Set<BoundedRead>();
  #standstills = new Map<PartitionState, Standstill>();
  /** The producers whose transactions the log has named during the present standstills. */
  readonly #logged = new Set<number>();
  #timer: Timer | undefined;

  constructor(client: ClusterPort, config: ConsumerConfig, states: () => Iterable<PartitionState>) {
    this.#client = client;
    this.#config = config;
    this.#states = states;
  }

  /** Returns the function that ends the watch. */
  watch(read: BoundedRead): () => void {
    // Other readers pass open transactions, or wait only for those of their keys.
    if (this.#config.isolation === "committed" && this.#config.keys === undefined) {
      this.#reads.add(read);
      this.#timer ??= this.#nextCheck();
    }
    return () => {
      this.#reads.delete(read);
      if (this.#reads.size === 0) {
        this.#timer?.cancel();
        this.#timer = undefined;
        this.#standstills.clear();
      }
    };
  }

  /** Returns the activity of a partition that waits for a transaction; else undefined. */
  activity(state: PartitionState): StalledPartition | undefined {
    const standstill = this.#standstills.get(state);
    if (standstill?.reason === undefined || standstill.fetchOffset !== state.fetchOffset) {
      return undefined;
    }
    const error = new MillraceError("TRANSACTION_OPEN", standstill.reason);
    return stalled({ error, forMs: this.#nowMs() - standstill.sinceMs });
  }

  #nowMs(): number {
    return this.#client.runtime.clock.monotonicMs();
  }

  #nextCheck(): Timer {
    const timer = this.#client.runtime.clock.setTimer(CHECK_INTERVAL_MS, () => {
      void this.#check().then(() => {
        if (this.#timer === timer) {
          this.#timer = this.#nextCheck();
        }
      });
    });
    return timer;
  }

  #readsOf(state: PartitionState): BoundedRead[] {
    return [...this.#reads].filter((read) => state.fetchOffset < read.boundOf(state));
  }

  /** Never rejects. */
  async #check(): Promise<void> {
    const before = this.#standstills;
    const waiting = [...this.#states()].filter(
      (state) => state.wantsRecords && state.bufferedBytes === 0 && this.#readsOf(state).length > 0,
    );
    const isStill = (state: PartitionState): boolean =>
      state.leaderId >= 0 && before.get(state)?.fetchOffset === state.fetchOffset;
    const standstillOf = (state: PartitionState): Standstill =>
      isStill(state)
        ? (before.get(state) as Standstill)
        : { fetchOffset: state.fetchOffset, sinceMs: this.#nowMs() };
    this.#standstills = new Map(waiting.map((state) => [state, standstillOf(state)]));
    const unexplained = new Set(waiting.filter(isStill));
    if (unexplained.size === 0) {
      this.#logged.clear();
    }
    const queries = Array.from(unexplained, (state) => ({ state, timestamp: LATEST_TIMESTAMP }));
    await queryOffsets(this.#client, forReadEnds(this.#config), queries, ({ state }, end, open) => {
      if (open !== undefined && open.firstOffset <= state.fetchOffset) {
        unexplained.delete(state);
        this.#explain(state, open, end.offset);
      }
    }).catch(() => undefined); // The fetches report a broker's failure.
    for (const state of unexplained) {
      Object.assign(this.#standstills.get(state) ?? {}, { reason: undefined, mirror: undefined });
    }
  }

  #explain(state: PartitionState, open: OpenTransaction, endOffset: Offset): void {
    const standstill = this.#standstills.get(state);
    if (standstill?.fetchOffset !== state.fetchOffset) {
      return;
    }
    const { runtime } = this.#client;
    const { partition, topic } = state;
    const { firstOffset, mirrorProblem, producerId } = open;
    const wait = `the read of ${topic}-${partition} waits for the open transaction ${producerId} at offset ${firstOffset}`;
    standstill.reason = mirrorProblem === null ? wait : `${wait}, and ${mirrorProblem}`;
    if (this.#nowMs() - standstill.sinceMs >= LASTING_MS && !this.#logged.has(producerId)) {
      this.#logged.add(producerId);
      runtime.logger.warn({ topic, partition, producerId }, standstill.reason);
    }
    if (mirrorProblem === null || standstill.mirror?.endOffset !== endOffset) {
      const policy = new UnconfirmedEnds(runtime, this.#config);
      standstill.mirror = mirrorProblem === null ? undefined : { endOffset, policy };
    }
    const policy = standstill.mirror?.policy;
    for (const read of policy?.shouldRetry() === false ? this.#readsOf(state) : []) {
      try {
        policy?.judgeProblem(state, standstill.reason, "the mirror runs or is promoted");
        read.endAt(state, state.fetchOffset);
      } catch (error) {
        read.fail(error);
      }
    }
  }
}
