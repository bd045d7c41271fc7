import { roundsOf } from "@millrace/controller";
import type { BrokerServices } from "../../broker-services.js";

/** Returns the age of the last complete backup; without one, the time since `startedMs`. */
export function backupAgeMs(
  { controller, runtime }: Pick<BrokerServices, "controller" | "runtime">,
  startedMs: number,
): number {
  const { completeMs } = roundsOf(controller.image);
  return Math.max(0, runtime.clock.nowMs() - (completeMs < 0 ? startedMs : completeMs));
}
