// Pings the quiet connections to one node in turn. One ping shows whether the node lives, so a client
// with 300 waiting workers pings as often as a client with one.

import type { Clock, Timer } from "@millrace/runtime";
import { YoungSet } from "@millrace/runtime";
import { IDLE_QUIET_MS } from "./silence-watch.js";

export interface QuietChannel {
  /** Returns whether a ping was sent. */
  pingIfQuiet(): boolean;
}

export class QuietPings {
  readonly #clock: Clock;
  /** The channel that has been quiet longest comes first. */
  readonly #waiting = new YoungSet<QuietChannel>();
  #pause: Timer | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  add(channel: QuietChannel): void {
    this.#waiting.add(channel);
    if (this.#pause === undefined) {
      this.#pingNext();
    }
  }

  /** Pings all waiting channels at once. The cause of one silent connection often affects the others. */
  flush(): void {
    for (const channel of this.#waiting.toArray()) {
      this.#waiting.delete(channel);
      channel.pingIfQuiet();
    }
  }

  close(): void {
    this.#pause?.cancel();
  }

  readonly #pingNext = (): void => {
    this.#pause = undefined;
    for (const channel of this.#waiting) {
      this.#waiting.delete(channel);
      if (channel.pingIfQuiet()) {
        this.#pause = this.#clock.setTimer(IDLE_QUIET_MS, this.#pingNext);
        return;
      }
    }
  };
}
