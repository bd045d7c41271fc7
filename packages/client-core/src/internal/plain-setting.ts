// Configuration values with units. Brokers take plain numbers, as Kafka's do, so the tools that
// users type into convert `retention.ms=7d` and `retention.bytes=1GiB` first.

import { MillraceError } from "@millrace/protocol";
import { tryParseDuration } from "./duration.js";
import { InputError } from "./input-error.js";
import { parseRate, sizePerSecond, tryParseSize } from "./quantity.js";

const BANDWIDTH_KEY = /\.(bytes\.per\.second|throttled\.rate)$/;

function plainDuration(value: string, unit: string, unitMs: number): string {
  const milliseconds = tryParseDuration(value);
  if (milliseconds !== undefined && milliseconds % unitMs !== 0) {
    throw new InputError("impossible", `Expected whole ${unit}, got ${value}.`);
  }
  return milliseconds === undefined ? value : String(milliseconds / unitMs);
}

function plainSize(value: string): string {
  // Digits stay a text: Kafka's "no limit", 9223372036854775807, is not a safe integer.
  const size = /^\d+$/.test(value) ? undefined : tryParseSize(value);
  if (size?.clearUnit !== undefined) {
    const clear = value.trim().replace(/\s*[a-z]+$/i, size.clearUnit);
    throw new InputError(
      "ambiguous",
      `${value} can count in 1000s or 1024s. Write ${clear}, or the number of bytes.`,
    );
  }
  return size === undefined ? value : String(size.bytes);
}

/** The broker's own form, `100/60000`, has no unit. */
function plainRate(value: string): string {
  if (!/\/.*[a-z]/i.test(value)) {
    return value;
  }
  const { max, perMs } = parseRate(value);
  return `${max}/${perMs}`;
}

function unitOf(key: string): string {
  if (key === "share.rate.limit") {
    return "jobs/ms";
  }
  return BANDWIDTH_KEY.test(key) ? "bytes/s" : key.slice(key.lastIndexOf(".") + 1);
}

/** A key names its unit in its last word. */
const converters = new Map<string, (value: string) => string>([
  ["ms", (value) => plainDuration(value, "ms", 1)],
  ["minutes", (value) => plainDuration(value, "minutes", 60_000)],
  ["bytes", plainSize],
  ["bytes/s", (value) => plainSize(sizePerSecond(value))],
  ["jobs/ms", plainRate],
]);

/**
 * Converts a duration such as `7d`, a size such as `1GiB` or a rate such as `100/s` to the unit of its key.
 * Other keys and values stay as they are.
 * @throws InputError that names the key
 */
export function plainSetting(key: string, value: string): string {
  const convert = converters.get(unitOf(key));
  try {
    return convert === undefined || typeof value !== "string" ? value : convert(value);
  } catch (error) {
    throw error instanceof InputError
      ? new InputError(error.reason, `${key}: ${error.message}`)
      : error;
  }
}

/**
 * Converts durations such as `7d` and sizes such as `1GiB` to numbers.
 * @param prefix goes before the key in an error message
 * @throws MillraceError `INVALID_CONFIG_VALUE`
 */
export function plainConfig(
  config: Readonly<Record<string, string>>,
  prefix = "",
): Record<string, string> {
  try {
    return Object.fromEntries(
      Object.entries(config).map(([key, value]) => [key, plainSetting(key, value)]),
    );
  } catch (error) {
    throw error instanceof InputError
      ? new MillraceError("INVALID_CONFIG_VALUE", `${prefix}${error.message}`)
      : error;
  }
}
