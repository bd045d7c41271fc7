// Brokers do only so much at a time: what goes beyond that waits here, first come, first served.

import { abortedError, CreditQueue, onAbort } from "@millrace/client-core";
import type { AbortSignalLike } from "@millrace/runtime";
import { nothingCommitted } from "./transaction-store.js";

/** More at a time are hardly faster, and on a busy broker the last of them would time out. */
export const TURNS_MAX = 64;
const LIMITS = { maxRequests: TURNS_MAX, maxBytes: 32 * 1024 * 1024 };

interface Waiting {
  readonly sizeBytes: number;
  begin(): void;
}

export class Turns {
  readonly #queue = new CreditQueue<Waiting>();

  constructor() {
    this.#queue.open(LIMITS);
  }

  /**
   * Does `work` as soon as there is room for it.
   * @throws what `work` throws; MillraceError `ABORTED` when `signal` aborts before
   */
  async take(
    sizeBytes: number,
    signal: AbortSignalLike | undefined,
    work: () => Promise<unknown>,
  ): Promise<void> {
    await new Promise<void>((resolve, reject) => {
      const waiting: Waiting = {
        sizeBytes,
        begin: () => {
          stopListening();
          resolve();
        },
      };
      const stopListening = onAbort(signal, () => {
        this.#queue.remove(waiting);
        reject(nothingCommitted(abortedError(signal as AbortSignalLike)));
        this.#beginNext();
      });
      this.#queue.add(waiting);
      this.#beginNext();
    });
    try {
      await work();
    } finally {
      this.#queue.release(sizeBytes);
      this.#beginNext();
    }
  }

  #beginNext(): void {
    for (let next = this.#queue.takeNext(); next; next = this.#queue.takeNext()) {
      next.begin();
    }
  }
}
