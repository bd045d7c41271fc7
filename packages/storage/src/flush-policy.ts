// Describes the effect of a topic's flush, flush.ms and flush.messages in words. Pure.

import type { LogConfig } from "./log-config.js";
import { storageConfigDefaults } from "./storage-config.js";

const thousands = (count: number): string => count.toString().replace(/\B(?=(\d{3})+$)/g, ",");

/** When a record is acknowledged, and when it is on the disk at the latest if that is later. */
export function flushPolicyText(
  config: Pick<LogConfig, "flush" | "flushMs" | "flushMessages">,
): string {
  if (config.flush === "sync") {
    return "acknowledged after fsync";
  }
  // A checkpoint syncs what flush.ms does not.
  const bounds = [
    `${thousands(Math.min(config.flushMs, storageConfigDefaults.checkpointIntervalMs))} ms`,
  ];
  if (config.flushMessages < Number.MAX_SAFE_INTEGER) {
    bounds.push(`${thousands(config.flushMessages)} records`);
  }
  return `acknowledged after write; synced every ${bounds.join(" or ")}`;
}
