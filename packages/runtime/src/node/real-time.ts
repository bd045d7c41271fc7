// Node's timers and clocks, unaffected by a test's fake timers. Sockets and files work in real
// time, so a client or broker whose timers are frozen would wait forever.
//
// Jest and Vitest replace the globals, and node:test also replaces the members of `node:timers`.
// Each function is therefore taken from its module, once, when this module loads.

import { performance } from "node:perf_hooks";
import timers from "node:timers";

export const { clearInterval, clearTimeout, setImmediate, setInterval, setTimeout } = timers;

/**
 * Set if node:test had replaced timers before this module loaded. Its replacements are bound private
 * methods, and it offers no way to the originals.
 */
export const timerProblem: string | undefined = [setImmediate, setTimeout].some(({ name }) =>
  name.startsWith("bound #"),
)
  ? "the mock timers of node:test were enabled before Millrace was loaded, so its timers stand still; import Millrace first, then call mock.timers.enable()"
  : undefined;

if (timerProblem !== undefined) {
  process.emitWarning(timerProblem, "MillraceWarning");
}

/**
 * Jest and Vitest mark each replacement with `clock`. They may be active before this module loads.
 */
const isFake = (replaceable: object): boolean => "clock" in replaceable;

export const monotonicMs = (): number => performance.now();

export const nowMs: () => number = isFake(Date)
  ? () => Math.floor(performance.timeOrigin + performance.now())
  : Date.now;

export const nextTick: (callback: () => void) => void = isFake(process.nextTick)
  ? setImmediate
  : process.nextTick;
