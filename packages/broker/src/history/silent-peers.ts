// A Kafka client's heartbeats wait behind its commits. So of many commits, only the first may wait for a
// peer that does not respond.

import { MillraceError } from "@millrace/protocol";
import type { Clock } from "@millrace/runtime";

/** A failure that comes sooner holds nothing up. */
const SLOW_MS = 500;
/** A peer counts as silent for this long after its last slow failure. */
const SILENT_MS = 10_000;

export class SilentPeers<Peer> {
  readonly #clock: Clock;
  readonly #failedAtMs = new Map<Peer, number>();
  readonly #probed = new Set<Peer>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Rejects at once while the peer is silent. One question at a time still finds out if it is back. */
  ask<T>(peer: Peer, question: () => Promise<T>): Promise<T> {
    const failedAtMs = this.#failedAtMs.get(peer) ?? Number.NEGATIVE_INFINITY;
    if (this.#clock.monotonicMs() - failedAtMs >= SILENT_MS) {
      return this.#observe(peer, question);
    }
    if (!this.#probed.has(peer)) {
      this.#probed.add(peer);
      const end = (): boolean => this.#probed.delete(peer);
      void this.#observe(peer, question).then(end, end);
    }
    return Promise.reject(new MillraceError("REQUEST_TIMED_OUT"));
  }

  async #observe<T>(peer: Peer, question: () => Promise<T>): Promise<T> {
    const startMs = this.#clock.monotonicMs();
    try {
      const answer = await question();
      this.#failedAtMs.delete(peer);
      return answer;
    } catch (error) {
      const nowMs = this.#clock.monotonicMs();
      if (nowMs - startMs >= SLOW_MS) {
        this.#failedAtMs.set(peer, nowMs);
      }
      throw error;
    }
  }
}
