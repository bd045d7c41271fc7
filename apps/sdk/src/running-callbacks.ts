// The running functions of `transaction` and `table.update`. A shutdown treats them as one more
// reader's handlers, so they keep every call of the client, and the readers that they have opened.

import { Supervisor } from "@millrace/client-consumer";
import { isThenable } from "@millrace/client-core";
import type { CloseOptions } from "@millrace/client-producer";
import type { ClientRuntime } from "@millrace/runtime";
import { PendingWork } from "./pending-work.js";

export class RunningCallbacks {
  readonly #supervisor: Supervisor;
  readonly #pending: PendingWork;

  constructor(runtime: ClientRuntime) {
    this.#supervisor = new Supervisor(runtime, { reader: this, isMember: false });
    this.#pending = new PendingWork(runtime.clock);
  }

  get isBusy(): boolean {
    return !this.#pending.isIdle;
  }

  call<T>(callback: () => T | Promise<T>): T | Promise<T> {
    const cohort = this.#supervisor.work.beginHandler();
    let end!: () => void;
    // The callback itself may begin the shutdown, before it returns its promise.
    this.#pending.add(
      new Promise((resolve) => {
        end = () => {
          cohort.count -= 1;
          resolve();
        };
      }),
    );
    let running: Promise<T> | undefined;
    try {
      const result = callback();
      running = isThenable(result) ? Promise.resolve(result) : undefined;
      return running ?? result;
    } finally {
      if (running === undefined) {
        end();
      } else {
        running.then(end, end);
      }
    }
  }

  /** Waits for the callbacks that run now. */
  async close(options: CloseOptions): Promise<void> {
    await this.#pending.beforeClose(options);
    this.#supervisor.work.close();
  }
}
