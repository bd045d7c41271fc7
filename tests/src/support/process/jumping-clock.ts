// Lets a process skip time: its wall clock and its monotonic clock jump forward together. Millrace
// takes both when it loads, so a program imports this module first, and a broker gets `withJumpingClock`.
// Timers that a jump has made due fire with the process's next alarm.

import { performance } from "node:perf_hooks";

export const withJumpingClock = `--import=${import.meta.url}`;

export const realNowMs: () => number = Date.now;
const realMonotonicMs = performance.now.bind(performance);

let jump = { atMs: 0, fromMs: 0, toMs: 0 };

/**
 * Puts both clocks `aheadMs` ahead of the real time, from the real time `atMs` on. Processes that
 * are given the same time jump together. In a broker, it is the global function `setClockAhead`.
 */
export function setClockAhead(aheadMs: number, atMs: number): void {
  jump = { atMs, fromMs: jump.toMs, toMs: aheadMs };
}

const offsetMs = (): number => (realNowMs() < jump.atMs ? jump.fromMs : jump.toMs);

Date.now = () => realNowMs() + offsetMs();
performance.now = () => realMonotonicMs() + offsetMs();
Object.assign(globalThis, { setClockAhead });
