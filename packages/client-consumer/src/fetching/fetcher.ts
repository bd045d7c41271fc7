// Keeps the buffer full while records are wanted: decides which partitions are to be fetched, and
// when to look again. The requests are each leader's.

import type { Backoff } from "@millrace/client-core";
import type { MillraceError } from "@millrace/protocol";
import type { Timer } from "@millrace/runtime";
import {
  fetching,
  type PartitionActivity,
  paused,
  stalled,
} from "../partitions/consumer-health.js";
import { retryBackoff } from "../partitions/contact.js";
import type { PartitionState } from "../partitions/partition-state.js";
import { firstTurn, rotated } from "./first-turn.js";
import { Leader, type LeaderOptions } from "./leader.js";

/**
 * Planning a fetch visits every partition. A delivered batch pays for this many visits, so that
 * small batches of many partitions cost no more than those of a few.
 */
const VISITS_PER_BATCH = 16;
/** The longest time that freed buffer space waits for a plan. */
const PLAN_DELAY_MS = 5;

export interface FetcherOptions
  extends Omit<LeaderOptions, "backoff" | "onChange" | "onIdle" | "wakeAt"> {
  partitions(): Iterable<PartitionState>;
  /** A loop or `run` asks for records. */
  isActive(): boolean;
}

export class Fetcher {
  readonly #options: FetcherOptions;
  readonly #backoff: Backoff;
  readonly #leaders = new Map<number, Leader>();
  #timer: Timer | undefined;
  #timerAtMs = Number.POSITIVE_INFINITY;
  #isPlanned = false;
  /** Whether `wake` was called since all partitions were last visited. */
  #hasChanged = false;
  /** The partitions of the last plan, less those that delivered batches have paid for since. */
  #visitsOwed = 0;
  #isPlanDelayed = false;
  #isClosed = false;

  constructor(options: FetcherOptions) {
    this.#options = options;
    this.#backoff = retryBackoff(options.client, options.config);
  }

  /** A batch has left the buffer, so there may be room for a fetch. */
  batchTaken(): void {
    if (this.#isPlanned || this.#areAllAsked) {
      // A plan follows anyway: at once, or after the next response.
      return;
    }
    this.#visitsOwed -= VISITS_PER_BATCH;
    if (this.#visitsOwed <= 0) {
      this.wake();
    } else if (!this.#isPlanDelayed && !this.#isClosed) {
      this.#isPlanDelayed = true;
      this.#wakeAt(this.#nowMs() + PLAN_DELAY_MS);
    }
  }

  /** The loop has nothing to read. If waiting partitions fill the buffer, others get its reserve. */
  starved(): void {
    if (this.#options.buffer.isFull) {
      this.wake();
    }
  }

  get #areAllAsked(): boolean {
    for (const leader of this.#leaders.values()) {
      if (!leader.isAsked) {
        return false;
      }
    }
    return this.#leaders.size > 0;
  }

  /** Plans the next fetches, because a position, a leader or the demand has changed. */
  wake(): void {
    if (!this.#hasChanged) {
      this.#hasChanged = true;
      for (const leader of this.#leaders.values()) {
        leader.expirePlan();
      }
    }
    this.#schedule();
  }

  #schedule(): void {
    if (!this.#isPlanned) {
      this.#isPlanned = true;
      void Promise.resolve().then(() => this.#fetchAll());
    }
  }

  /** Ends the long polls for which a changed position or a resumed partition would have to wait. */
  interrupt(): void {
    for (const leader of this.#leaders.values()) {
      leader.review();
    }
    this.wake();
  }

  close(): void {
    this.#isClosed = true;
    this.#timer?.cancel();
    for (const leader of this.#leaders.values()) {
      leader.close();
    }
  }

  /** A partition failed: it rests, longer each time. */
  rest(state: PartitionState, error: MillraceError): void {
    const work = { operation: "fetching", topic: state.topic, partition: state.partition };
    const failureCount = state.contact.retrying(error, this.#options.client.runtime, work);
    state.restsUntilMs = this.#nowMs() + this.#backoff.delayMs(failureCount);
  }

  /** Returns the activity of a partition whose start and leader are known. */
  activity(state: PartitionState): PartitionActivity {
    if (state.isPaused) {
      return paused(pauseReason(state));
    }
    if (!this.#options.isActive()) {
      return paused("no-loop");
    }
    const leader = this.#leader(state.leaderId);
    const nowMs = this.#nowMs();
    const trouble =
      state.deadLetters.trouble(nowMs) ?? state.contact.trouble(nowMs) ?? leader.trouble(nowMs);
    if (trouble !== undefined) {
      return stalled(trouble);
    }
    const hasEnough = state.bufferedBytes > 0 || this.#options.buffer.isFull;
    return leader.isAskedFor(state) || !hasEnough ? fetching : paused("read-ahead");
  }

  #nowMs(): number {
    return this.#options.client.runtime.clock.monotonicMs();
  }

  #fetchAll(): void {
    this.#isPlanned = false;
    this.#isPlanDelayed = false;
    if (this.#isClosed || !this.#options.isActive()) {
      return;
    }
    if (this.#hasChanged || !this.#fetchAgain()) {
      this.#planAll();
    }
  }

  /** Returns whether each leader has a request afterwards. */
  #fetchAgain(): boolean {
    for (const leader of this.#leaders.values()) {
      if (!leader.isAsked && !leader.fetchAgain()) {
        return false;
      }
    }
    return true;
  }

  #planAll(): void {
    this.#hasChanged = false;
    const wantedByLeader = new Map<number, PartitionState[]>();
    this.#visitsOwed = 0;
    for (const state of this.#options.partitions()) {
      if (state.leaderId < 0) {
        continue;
      }
      this.#visitsOwed++;
      const wanted = wantedByLeader.get(state.leaderId) ?? [];
      wantedByLeader.set(state.leaderId, wanted);
      if (state.wantsRecords) {
        wanted.push(state);
      }
    }
    this.#forgetOthers(wantedByLeader);
    // The leader that is asked first tends to answer first.
    const isFirst = this.#leaders.size === 0;
    const first = isFirst ? firstTurn([...wantedByLeader.values()].flat(), wantedByLeader.size) : 0;
    for (const [nodeId, wanted] of rotated([...wantedByLeader], first)) {
      if (wanted.length > 0) {
        this.#leader(nodeId).fetch(wanted);
      }
    }
  }

  /**
   * A node that leads nothing any more may lead again later. Its old failures do not apply then.
   */
  #forgetOthers(led: ReadonlyMap<number, unknown>): void {
    for (const [nodeId, leader] of this.#leaders) {
      if (!led.has(nodeId)) {
        this.#leaders.delete(nodeId);
        leader.close();
      }
    }
  }

  #leader(nodeId: number): Leader {
    let leader = this.#leaders.get(nodeId);
    if (leader === undefined) {
      leader = new Leader(nodeId, {
        ...this.#options,
        backoff: this.#backoff,
        onIdle: () => this.#schedule(),
        onChange: () => this.wake(),
        wakeAt: (atMs) => this.#wakeAt(atMs),
      });
      this.#leaders.set(nodeId, leader);
    }
    return leader;
  }

  #wakeAt(atMs: number): void {
    if (atMs >= this.#timerAtMs) {
      return;
    }
    this.#timer?.cancel();
    this.#timerAtMs = atMs;
    const delayMs = Math.max(0, atMs - this.#nowMs());
    const onTime = (): void => {
      this.#timerAtMs = Number.POSITIVE_INFINITY;
      this.wake();
    };
    // This timer keeps the process alive: between two attempts there may be no open socket that
    // does.
    const { clock } = this.#options.client.runtime;
    this.#timer = clock.setTimer(delayMs, onTime, { keepsAlive: true });
  }
}

function pauseReason({ heldBy, isPausedByUser }: PartitionState): "user" | "starting" | "revoked" {
  if (heldBy === undefined || isPausedByUser) {
    return "user";
  }
  return heldBy === "starting" ? "starting" : "revoked";
}
