// Seals the secrets that an earlier release stored, and those under a former cluster secret. Every
// broker tries, because the controller may lack the former key.

import { AbortSource } from "@millrace/client-core";
import { mirrorsOf } from "@millrace/controller";
import { Mutex, retry, stallReport } from "@millrace/runtime";
import type { MirrorServices } from "./workers/worker.js";

export class Resealer {
  readonly #services: MirrorServices;
  readonly #stopping = new AbortSource();
  readonly #mutex = new Mutex();
  #isQueued = false;

  constructor(services: MirrorServices) {
    this.#services = services;
  }

  /** Checks all mirrors, after the check that is running. */
  check(): void {
    if (this.#isQueued) {
      return;
    }
    const { clock, stalls } = this.#services.broker.runtime;
    const { signal } = this.#stopping;
    const report = stallReport(stalls, { operation: "encrypting the logins of mirrors" });
    this.#isQueued = true;
    void this.#mutex.run(() => {
      this.#isQueued = false;
      return retry({ clock, report, signal, isOver: () => signal.aborted }, () => this.#reseal());
    });
  }

  stop(): Promise<void> {
    this.#stopping.abort(new Error("the mirrors have stopped"));
    return this.#mutex.idle();
  }

  async #reseal(): Promise<void> {
    const { broker, own, secrets } = this.#services;
    for (const mirror of mirrorsOf(broker.controller.image).values()) {
      const sealed = await secrets.resealed(mirror);
      if (sealed !== undefined) {
        await own.store(sealed);
        broker.runtime.logger.info({ mirror: mirror.name }, "a mirror's login was encrypted");
      }
    }
  }
}
