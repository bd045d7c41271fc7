// The latest times in which the process was frozen, which a producer's default timeouts leave out.
// Pure.

import { FROZEN_FROM_MS } from "@millrace/client-core";

/** Older freezes count as waiting, so that timeouts end even where every timer is late. */
const KEPT_MAX = 64;

export class Freezes {
  #spans: readonly { readonly fromMs: number; readonly toMs: number }[] = [];

  /** Takes the times at which a timer was due and at which it fired. */
  noteTimer(dueMs: number, nowMs: number): void {
    const fromMs = Math.max(dueMs, this.#spans.at(-1)?.toMs ?? dueMs);
    if (nowMs - fromMs > FROZEN_FROM_MS) {
      this.#spans = [...this.#spans, { fromMs, toMs: nowMs }].slice(-KEPT_MAX);
    }
  }

  /** Returns the start of a wait, moved forward by the frozen time since then. */
  shift(startMs: number): number {
    let frozenMs = 0;
    for (const { fromMs, toMs } of this.#spans) {
      frozenMs += Math.max(0, toMs - Math.max(fromMs, startMs));
    }
    return startMs + frozenMs;
  }
}
