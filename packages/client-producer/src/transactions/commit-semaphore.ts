// A semaphore that limits the number and the bytes of concurrent commits. The others wait in order.

import { abortedError, CreditQueue, onAbort } from "@millrace/client-core";
import type { AbortSignalLike } from "@millrace/runtime";
import { nothingCommitted } from "./transaction-errors.js";

/** More at a time are hardly faster, and on a busy broker the last of them would time out. */
export const CONCURRENT_COMMITS_MAX = 64;
const LIMITS = { maxRequests: CONCURRENT_COMMITS_MAX, maxBytes: 32 * 1024 * 1024 };

interface Waiting {
  readonly sizeBytes: number;
  begin(): void;
}

/** One commit's right to run. It can be released, and acquired again. */
export interface Permit {
  readonly isHeld: boolean;
  /** Resolves when there is room. @throws MillraceError `ABORTED` */
  acquire(): Promise<void>;
  /** Makes room for others, when the commit has ended or has to wait. Calling it again is harmless. */
  release(): void;
}

export class CommitSemaphore {
  readonly #queue = new CreditQueue<Waiting>();

  constructor() {
    this.#queue.open(LIMITS);
  }

  create(sizeBytes: number, signal: AbortSignalLike | undefined, onReleased?: () => void): Permit {
    const permit = {
      isHeld: false,
      acquire: async (): Promise<void> => {
        await this.#whenFree(sizeBytes, signal);
        permit.isHeld = true;
      },
      release: (): void => {
        if (permit.isHeld) {
          permit.isHeld = false;
          this.#queue.release(sizeBytes);
          this.#beginNext();
        }
        onReleased?.();
      },
    };
    return permit;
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
