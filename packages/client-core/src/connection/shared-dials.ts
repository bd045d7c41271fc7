// A client has a channel for each of its workers and members, and they all lose their broker together.
// While an address is down, one dial finds that out for all of them. When it is back they dial a few at a
// time, so that the broker can serve its first requests in between.

import type { AbortSignalLike, Clock } from "@millrace/runtime";

/** The dials of one address that may be under way, unless it is down. */
export const DIALS_AT_ONCE = 32;

interface Waiter {
  /** Makes the waiter's dial, and settles the waiter. Rejects if the dial fails. */
  dial(): Promise<void>;
  reject(error: unknown): void;
}

interface Address {
  waiters: Waiter[];
  running: number;
  /** The last dial has failed. */
  isDown: boolean;
  /** The end of the backoff after that dial. */
  notBeforeMs: number | undefined;
  /** The monotonic time at which a dial last succeeded. */
  answeredAtMs: number;
}

export class SharedDials {
  readonly #clock: Clock;
  readonly #closing: AbortSignalLike;
  readonly #addresses = new Map<string, Address>();

  constructor(clock: Clock, closing: AbortSignalLike) {
    this.#clock = clock;
    this.#closing = closing;
  }

  /**
   * Calls `dial` in its turn.
   * @param isUrgent the dial passes those that wait
   * @throws what `dial` throws, or the error of another channel's dial while the address is down
   */
  open<Connection>(
    url: string,
    isUrgent: boolean,
    dial: () => Promise<Connection>,
  ): Promise<Connection> {
    const address = this.#addresses.get(url) ?? {
      waiters: [],
      running: 0,
      isDown: false,
      notBeforeMs: undefined,
      answeredAtMs: Number.NEGATIVE_INFINITY,
    };
    this.#addresses.set(url, address);
    return new Promise((resolve, reject) => {
      const waiter = { dial: () => dial().then(resolve), reject };
      address.waiters.splice(isUrgent ? 0 : address.waiters.length, 0, waiter);
      this.#advance(url, address);
    });
  }

  /** Whether another of the dials that are under way has succeeded within this time. */
  hasAnswered(url: string, withinMs: number): boolean {
    const answeredAtMs = this.#addresses.get(url)?.answeredAtMs ?? Number.NEGATIVE_INFINITY;
    return this.#clock.monotonicMs() - answeredAtMs < withinMs;
  }

  /** Makes a channel's backoff that of the address, unless another channel has set one since the failure. */
  backOff(url: string, untilMs: number): void {
    const address = this.#addresses.get(url);
    if (address?.isDown === true) {
      address.notBeforeMs ??= untilMs;
    }
  }

  #advance(url: string, address: Address): void {
    while (address.waiters.length > 0 && address.running < (address.isDown ? 1 : DIALS_AT_ONCE)) {
      address.running++;
      void this.#dialNext(address).then(() => {
        address.running--;
        this.#advance(url, address);
      });
    }
    if (address.running === 0 && !address.isDown) {
      this.#addresses.delete(url);
    }
  }

  /** Never rejects. */
  async #dialNext(address: Address): Promise<void> {
    const isProbe = address.isDown;
    const waiter = address.waiters.shift() as Waiter;
    try {
      const waitMs = isProbe ? (address.notBeforeMs ?? 0) - this.#clock.monotonicMs() : 0;
      if (waitMs > 0) {
        await this.#clock.sleep(waitMs, this.#closing);
      }
      await waiter.dial();
      address.isDown = false;
      address.answeredAtMs = this.#clock.monotonicMs();
    } catch (error) {
      address.isDown = true;
      address.notBeforeMs = undefined;
      // One failure among several dials may be bad luck, so the others wait for a second one.
      for (const each of [waiter, ...(isProbe ? address.waiters.splice(0) : [])]) {
        each.reject(error);
      }
    }
  }
}
