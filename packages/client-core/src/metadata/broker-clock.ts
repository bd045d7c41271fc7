// The brokers' clock, as a client knows it from their metadata. Without a reading, as from brokers
// up to 0.9.0, it equals the client's own.

import type { Clock } from "@millrace/runtime";
import { jobClock } from "@millrace/runtime/internal";

/** A smaller difference is the rounding of two clocks. */
const SLACK_MS = 20;
/** The client's clock has jumped, or its machine has slept, if it leaves the monotonic one by this much. */
const JUMP_MS = 1_000;
/** While the clocks differ, the reading is renewed this often. */
const RENEWAL_MS = 60_000;
/** A timestamp from a clock that is further off would mislead retention, or be refused. */
const FAR_MS = 60_000;

interface Reading {
  /** The bounds of the brokers' time minus the monotonic time. They differ by the round trip. */
  readonly leastMs: number;
  readonly mostMs: number;
  /** The same for the client's own clock, when the reading was taken or last doubted. */
  ownMs: number;
  checkedAtMs: number;
}

export class BrokerClock {
  readonly #clock: Clock;
  readonly #renew: () => void;
  #reading: Reading | undefined;

  /** @param renew asks for metadata again */
  constructor(clock: Clock, renew: () => void) {
    this.#clock = jobClock(clock);
    this.#renew = renew;
  }

  /** Call it before a request. The returned function takes the time in its response. */
  startReading(): (timeMs: number | undefined) => void {
    const clock = this.#clock;
    const sentAtMs = clock.monotonicMs();
    return (timeMs) => {
      const atMs = clock.monotonicMs();
      if (timeMs !== undefined) {
        const bounds = { leastMs: timeMs - atMs, mostMs: timeMs - sentAtMs };
        this.#reading = { ...bounds, ownMs: clock.nowMs() - atMs, checkedAtMs: atMs };
      }
    };
  }

  /** Returns how far the brokers' clock is surely ahead of the client's; negative if it is behind. */
  aheadMs(): number {
    const reading = this.#reading;
    if (reading === undefined) {
      return 0;
    }
    const atMs = this.#clock.monotonicMs();
    const ownMs = this.#clock.nowMs() - atMs;
    const aheadMs = Math.min(Math.max(ownMs, reading.leastMs), reading.mostMs) - ownMs;
    if (Math.abs(aheadMs) <= SLACK_MS) {
      return 0;
    }
    if (Math.abs(ownMs - reading.ownMs) > JUMP_MS || atMs - reading.checkedAtMs > RENEWAL_MS) {
      Object.assign(reading, { ownMs, checkedAtMs: atMs });
      this.#renew();
    }
    return Math.round(aheadMs);
  }

  /** Returns a time of the client's clock as it is, or by the brokers' clock if that is far off. */
  timestampFor(ownMs: number): number {
    const aheadMs = this.aheadMs();
    return Math.abs(aheadMs) > FAR_MS ? ownMs + aheadMs : ownMs;
  }
}
