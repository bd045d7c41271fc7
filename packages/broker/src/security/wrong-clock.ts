// Tokens and links expire by the clock of the broker's own machine, even if the other brokers overrule it.

import type { Clock } from "@millrace/runtime";
import { describeSkew, machineTime } from "@millrace/runtime";

/** Returns the end of a refusal's message, if only this machine's clock says that the time is over. */
export function blameClock(clock: Pick<Clock, "nowMs">, expiresAtMs: number): string {
  const nowMs = clock.nowMs();
  return expiresAtMs > nowMs + 1
    ? `; this broker's clock is ${describeSkew(machineTime(clock) - nowMs)} the other brokers', so correct that clock`
    : "";
}
