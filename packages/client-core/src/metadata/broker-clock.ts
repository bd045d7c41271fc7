// The brokers' clock, as a client knows it from their metadata. Without a reading, it equals the client's own.

import type { AbortSignalLike, Clock } from "@millrace/runtime";
import { jobClock } from "@millrace/runtime";
import { underSignal } from "../abort.js";

/** A smaller difference is the rounding of two clocks. */
const SLACK_MS = 20;
/** The client's clock has jumped, or its machine has slept, if it leaves the monotonic one by this much. */
const JUMP_MS = 1_000;
/** While the clocks differ, the reading is renewed this often. */
const RENEWAL_MS = 60_000;
/** The pause after a failed attempt to replace a stale reading. */
const RETRY_MS = 500;
/** A timestamp from a clock that is further off would mislead retention, or be refused. */
const FAR_MS = 60_000;

interface Reading {
  /** The bounds of the brokers' time minus the monotonic time. They differ by the round trip. */
  readonly leastMs: number;
  readonly mostMs: number;
  checkedAtMs: number;
}

export interface BrokerClockOptions {
  readonly clock: Clock;
  readonly closing: AbortSignalLike;
  /** Asks for metadata again. */
  refresh(): Promise<void>;
}

/** Returns the present time by the brokers' clock. */
export const brokersNowMs = (client: {
  readonly runtime: { readonly clock: Pick<Clock, "nowMs"> };
  readonly brokerClock?: BrokerClock | undefined;
}): number => Math.floor(client.runtime.clock.nowMs()) + (client.brokerClock?.aheadMs() ?? 0);

export class BrokerClock {
  readonly #options: BrokerClockOptions;
  readonly #clock: Clock;
  #reading: Reading | undefined;
  /** The client's wall time minus the monotonic time, at the last reading or jump. */
  #ownMs: number | undefined;
  #jumpCount = 0;
  #isStale = false;
  #renewal: Promise<boolean> | undefined;

  constructor(options: BrokerClockOptions) {
    this.#options = options;
    this.#clock = jobClock(options.clock);
  }

  /**
   * Whether the client's clock has jumped since the last reading. A sleep and a wrong clock look
   * the same, so the brokers' time is unknown until the next one.
   */
  get isStale(): boolean {
    this.#look();
    return this.#isStale;
  }

  /** Call it before a request. The returned function takes the time in its response. */
  startReading(): (timeMs: number | undefined) => void {
    const clock = this.#clock;
    this.#look();
    const jumpCount = this.#jumpCount;
    const sentAtMs = clock.monotonicMs();
    return (timeMs) => {
      const ownMs = this.#look();
      const atMs = clock.monotonicMs();
      if (jumpCount !== this.#jumpCount) {
        return;
      }
      this.#isStale = false;
      this.#ownMs = ownMs;
      if (timeMs !== undefined) {
        this.#reading = { leastMs: timeMs - atMs, mostMs: timeMs - sentAtMs, checkedAtMs: atMs };
      }
    };
  }

  /** Makes one attempt to replace a stale reading, and resolves to whether it has succeeded. */
  renew(): Promise<boolean> {
    this.#renewal ??= this.#refreshWhileStale().finally(() => {
      this.#renewal = undefined;
    });
    return this.#renewal;
  }

  /** Resolves when the reading is fresh, the signal has aborted, or the client is closed. */
  async whenFresh(signal?: AbortSignalLike): Promise<void> {
    const { clock, closing } = this.#options;
    try {
      while (!closing.aborted && !(await underSignal(this.renew(), signal))) {
        await clock.sleep(RETRY_MS, signal);
      }
    } catch {
      // The signal has aborted.
    }
  }

  /** Returns how far the brokers' clock is surely ahead of the client's; negative if it is behind. */
  aheadMs(): number {
    const ownMs = this.#look();
    const reading = this.#reading;
    if (reading === undefined) {
      return 0;
    }
    const aheadMs = Math.min(Math.max(ownMs, reading.leastMs), reading.mostMs) - ownMs;
    if (Math.abs(aheadMs) <= SLACK_MS) {
      return 0;
    }
    const atMs = this.#clock.monotonicMs();
    if (atMs - reading.checkedAtMs > RENEWAL_MS) {
      reading.checkedAtMs = atMs;
      // After a failure the former reading stays.
      this.#options.refresh().catch(() => undefined);
    }
    return Math.round(aheadMs);
  }

  /** Returns a time of the client's clock as it is, or by the brokers' clock if that is far off. */
  timestampFor(ownMs: number): number {
    const aheadMs = this.aheadMs();
    return Math.abs(aheadMs) > FAR_MS ? ownMs + aheadMs : ownMs;
  }

  /** Drops the reading after a jump, and returns the wall time minus the monotonic time. */
  #look(): number {
    const ownMs = this.#clock.nowMs() - this.#clock.monotonicMs();
    this.#ownMs ??= ownMs;
    if (Math.abs(ownMs - this.#ownMs) > JUMP_MS) {
      this.#ownMs = ownMs;
      this.#jumpCount += 1;
      this.#reading = undefined;
      this.#isStale = true;
    }
    return ownMs;
  }

  /** The first response may belong to a request from before the jump. */
  async #refreshWhileStale(): Promise<boolean> {
    try {
      while (this.isStale) {
        await this.#options.refresh();
      }
      return true;
    } catch {
      return false;
    }
  }
}
