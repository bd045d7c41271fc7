// A queue's limits of running jobs, as the command line reads and writes them.

import type { QueueSettings } from "@millrace/client-admin";
import { RUNNING_LIMIT_MAX } from "@millrace/protocol";
import { counted } from "@millrace/runtime";
import { InvalidArgumentError } from "commander";
import { parseCount } from "../../parse.js";
import { formatRateLimit } from "./rate-limit.js";

export function parseRunningLimit(text: string): number | "none" {
  if (text.trim().toLowerCase() === "none") {
    return "none";
  }
  const limit = parseCount(text);
  if (limit < 1 || limit > RUNNING_LIMIT_MAX) {
    throw new InvalidArgumentError(`Expected a number from 1 to ${RUNNING_LIMIT_MAX}, or none.`);
  }
  return limit;
}

/** Returns a phrase for each limit that is set. */
export const runningLimitTexts = ({ maxRunning, maxRunningPerKey }: QueueSettings) => ({
  maxRunning: maxRunning && `${maxRunning} at once`,
  maxRunningPerKey: maxRunningPerKey && `${maxRunningPerKey} per key`,
});

/** The same for the rate of keys, the paused keys and the lock. */
export const furtherLimitTexts = ({ limitPerKey, lockMs, pausedKeys }: QueueSettings) => ({
  limitPerKey: limitPerKey && `${formatRateLimit(limitPerKey)} per key`,
  pausedKeys: pausedKeys && counted(pausedKeys.length, "paused key"),
  lockMs: lockMs && `locks of ${lockMs / 1_000} s`,
});

/** Returns the settings as `--json` prints them. */
export const settingsJson = <Settings extends QueueSettings>(settings: Settings): object => ({
  ...settings,
  pausedKeys: settings.pausedKeys?.map((key) => Buffer.from(key).toString()),
});
