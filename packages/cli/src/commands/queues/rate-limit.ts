// A rate limit as the command line writes it: `100/s`, `5000/1h`.

import type { RateLimit } from "@millrace/client-admin";
import { parseRate } from "@millrace/client-core";
import { RATE_PERIOD_MS_MIN } from "@millrace/protocol";
import { InvalidArgumentError } from "commander";
import { asArgument } from "../../parse.js";

const units = Object.entries({ d: 86_400_000, h: 3_600_000, m: 60_000, s: 1_000 });

export function parseRateLimit(text: string): Record<keyof RateLimit, number> | "none" {
  if (text.trim().toLowerCase() === "none") {
    return "none";
  }
  const { max, perMs } = asArgument(() => parseRate(text));
  if (perMs < RATE_PERIOD_MS_MIN) {
    throw new InvalidArgumentError(`Expected a period of at least ${RATE_PERIOD_MS_MIN}ms.`);
  }
  return { max, perMs };
}

export function formatRateLimit({ max, perMs }: Record<keyof RateLimit, number>): string {
  const [unit, unitMs] = units.find(([, ms]) => perMs % ms === 0) ?? ["ms", 1];
  return `${max}/${perMs === unitMs ? "" : perMs / unitMs}${unit}`;
}
