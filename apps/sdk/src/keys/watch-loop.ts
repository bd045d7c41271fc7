// One loop over a key's watch, as a client's shutdown sees it. The shutdown waits for its body.

import type { ReaderCloseOptions } from "@millrace/client-consumer";
import { Supervisor } from "@millrace/client-consumer";
import { AbortSource, linkSignals, underSignal } from "@millrace/client-core";
import type { AbortSignalLike, ClientRuntime } from "@millrace/runtime";

export class WatchLoop {
  /** It never begins reading, so an idle watch stays open for all running work, which may depend on it. */
  readonly #supervisor: Supervisor;
  readonly #stop = new AbortSource();
  #onBodyEnded: (() => void) | undefined;
  #closed: Promise<void> | undefined;

  constructor(runtime: ClientRuntime) {
    this.#supervisor = new Supervisor(runtime, { reader: this, isMember: false });
  }

  /** Aborts when the loop must get no further record. */
  get signal(): AbortSignalLike {
    return this.#stop.signal;
  }

  beginBody(): void {
    this.#supervisor.work.beginBody();
  }

  endBody(): void {
    this.#supervisor.work.endBody();
    this.#onBodyEnded?.();
  }

  /**
   * Await it before the loop ends. Work that has opened it can store nothing after that.
   * @param own the signals with which the caller ends the loop, and this wait
   */
  async confirmEnd(own: readonly (AbortSignalLike | undefined)[]): Promise<void> {
    const { cutOff } = this.#supervisor.work;
    if (cutOff !== undefined) {
      const { signal, unlink } = linkSignals(own);
      await underSignal(cutOff.whenOver(), signal).then(unlink, unlink);
    }
  }

  close(options: ReaderCloseOptions): Promise<void> {
    const { closing, work } = this.#supervisor;
    closing.begin(options);
    this.#stop.abort("the client is closing");
    this.#closed ??= this.#supervisor.awaitLoop(
      new Promise<void>((resolve) => {
        this.#onBodyEnded = resolve;
        if (!work.isBusy) {
          resolve();
        }
      }),
    );
    return this.#closed;
  }
}
