// Keeps a partition's high watermark still while the cluster takes a cut. Appends, syncs and
// replication go on, but no reader sees a new record, and no writer gets an acknowledgement.

import type { Offset } from "@millrace/protocol";
import type { FlushWaiter } from "@millrace/storage";

export class WatermarkPause {
  /** The high watermark at which the pause began; undefined without a pause. */
  offset: Offset | undefined;
  /** The cuts of a backup and of mirrors may overlap. */
  #cuts = 0;
  #deferred: (() => void)[] = [];

  begin(highWatermark: Offset): void {
    this.offset ??= highWatermark;
    this.#cuts += 1;
  }

  end(): void {
    this.#cuts -= 1;
    if (this.#cuts === 0) {
      const deferred = this.#deferred;
      this.offset = undefined;
      this.#deferred = [];
      for (const notify of deferred) {
        notify();
      }
    }
  }

  /** Returns a waiter whose notification waits for the end of a pause. */
  gate(waiter: FlushWaiter): FlushWaiter {
    return new GatedWaiter(this, waiter);
  }

  defer(notify: () => void): void {
    this.#deferred.push(notify);
  }
}

class GatedWaiter implements FlushWaiter {
  readonly #pause: WatermarkPause;
  readonly #waiter: FlushWaiter;

  constructor(pause: WatermarkPause, waiter: FlushWaiter) {
    this.#pause = pause;
    this.#waiter = waiter;
  }

  flushed(isSynced: boolean): void {
    if (this.#pause.offset === undefined) {
      this.#waiter.flushed(isSynced);
    } else {
      this.#pause.defer(() => this.flushed(isSynced));
    }
  }

  /** A failure waits too, so that notifications keep their order. */
  failed(error: Error): void {
    if (this.#pause.offset === undefined) {
      this.#waiter.failed(error);
    } else {
      this.#pause.defer(() => this.failed(error));
    }
  }
}
