// Brokers do only so much at a time: what goes beyond that waits here, first come, first served.

import { abortedError, CreditQueue, onAbort } from "@millrace/client-core";
import type { AbortSignalLike } from "@millrace/runtime";
import { nothingCommitted } from "./transaction-errors.js";

/** More at a time are hardly faster, and on a busy broker the last of them would time out. */
export const TURNS_MAX = 64;
const LIMITS = { maxRequests: TURNS_MAX, maxBytes: 32 * 1024 * 1024 };

interface Waiting {
  readonly sizeBytes: number;
  begin(): void;
}

/** One commit's place among those that are under way. */
export interface Turn {
  readonly isHeld: boolean;
  /** Resolves when there is room. @throws MillraceError `ABORTED` */
  take(): Promise<void>;
  /** Makes room for others, when the commit has ended or has to wait. Calling it again is harmless. */
  leave(): void;
}

export class Turns {
  readonly #queue = new CreditQueue<Waiting>();

  constructor() {
    this.#queue.open(LIMITS);
  }

  create(sizeBytes: number, signal: AbortSignalLike | undefined, onLeft?: () => void): Turn {
    const turn = {
      isHeld: false,
      take: async (): Promise<void> => {
        await this.#whenFree(sizeBytes, signal);
        turn.isHeld = true;
      },
      leave: (): void => {
        if (turn.isHeld) {
          turn.isHeld = false;
          this.#queue.release(sizeBytes);
          this.#beginNext();
        }
        onLeft?.();
      },
    };
    return turn;
  }

  #whenFree(sizeBytes: number, signal: AbortSignalLike | undefined): Promise<void> {
    return new Promise((resolve, reject) => {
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
  }

  #beginNext(): void {
    for (let next = this.#queue.takeNext(); next; next = this.#queue.takeNext()) {
      next.begin();
    }
  }
}
