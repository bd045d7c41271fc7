// A worker whose fetch has waited for long may be busy computing. So the fetch ends without jobs, and
// the worker is invited to ask again. The jobs wait for it for a moment, so that one job wakes one worker.

import type { Clock, Timer } from "@millrace/runtime";
import type { QueueHolder } from "../jobs/queue-holder.js";

/** After this time without a fetch, the next worker is woken. */
const INVITATION_MS = 250;

export class Invitations {
  readonly #clock: Pick<Clock, "setTimer">;
  readonly #onExpired: () => void;
  readonly #open = new Map<QueueHolder, { readonly jobCount: number; readonly timer: Timer }>();
  #jobCount = 0;

  constructor(clock: Pick<Clock, "setTimer">, onExpired: () => void) {
    this.#clock = clock;
    this.#onExpired = onExpired;
  }

  /** The number of jobs for which the invited workers have room. */
  get jobCount(): number {
    return this.#jobCount;
  }

  add(holder: QueueHolder, jobCount: number): void {
    this.end(holder);
    const timer = this.#clock.setTimer(INVITATION_MS, () => {
      this.end(holder);
      this.#onExpired();
    });
    this.#open.set(holder, { jobCount, timer });
    this.#jobCount += jobCount;
  }

  end(holder: QueueHolder): void {
    const invitation = this.#open.get(holder);
    if (invitation !== undefined) {
      invitation.timer.cancel();
      this.#open.delete(holder);
      this.#jobCount -= invitation.jobCount;
    }
  }

  close(): void {
    for (const holder of this.#open.keys()) {
      this.end(holder);
    }
  }
}
