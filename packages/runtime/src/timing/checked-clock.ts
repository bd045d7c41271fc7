// A broker's clock is checked against the other brokers' clocks, and so has more than one reading.
// On any other clock, all of them are its `nowMs`.

import type { Clock } from "../clock.js";

export interface CheckedClock extends Clock {
  /** Returns this machine's own time, even if it is known to be wrong. */
  machineMs(): number;
  /** Returns the time without any unconfirmed jump forward. No other machine can set it back far. */
  steadyMs(): number;
  /** Returns the time by which data may be deleted; 0 while that is unknown. */
  deletionMs(): number;
}

type AnyClock = Pick<Clock, "nowMs"> & Partial<CheckedClock>;

export const machineTime = (clock: AnyClock): number => clock.machineMs?.() ?? clock.nowMs();

export const steadyTime = (clock: AnyClock): number => clock.steadyMs?.() ?? clock.nowMs();

export const deletionTime = (clock: AnyClock): number => clock.deletionMs?.() ?? clock.nowMs();

const UNITS = [
  ["days", 86_400_000],
  ["hours", 3_600_000],
  ["minutes", 60_000],
] as const;

/** Describes the difference between two clocks, such as "3 days ahead of". */
export function describeSkew(aheadMs: number): string {
  const ms = Math.abs(aheadMs);
  const [unit, unitMs] = UNITS.find(([, each]) => ms >= 1.99 * each) ?? ["seconds", 1_000];
  return `${Math.round(ms / unitMs)} ${unit} ${aheadMs > 0 ? "ahead of" : "behind"}`;
}
