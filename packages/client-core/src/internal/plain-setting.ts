// Configuration values with units. Brokers take plain numbers, as Kafka's do, so the tools that
// users type into convert `retention.ms=7d` and `retention.bytes=1GiB` first.

import { tryParseDuration } from "./duration.js";
import { InputError } from "./input-error.js";

const SIZE = /^(\d+(?:\.\d+)?)\s*([kmgt])(ib?|b)?$/i;
const BANDWIDTH_KEY = /\.(bytes\.per\.second|throttled\.rate)$/;

function plainDuration(value: string, unit: string, unitMs: number): string {
  const milliseconds = tryParseDuration(value);
  if (milliseconds !== undefined && milliseconds % unitMs !== 0) {
    throw new InputError("impossible", `Expected whole ${unit}, got ${value}.`);
  }
  return milliseconds === undefined ? value : String(milliseconds / unitMs);
}

function plainSize(value: string): string {
  const [, amount, letter = "", suffix = ""] = SIZE.exec(value.trim()) ?? [];
  if (amount === undefined) {
    return value;
  }
  const prefix = letter.toUpperCase();
  if (!/^i/i.test(suffix)) {
    throw new InputError(
      "ambiguous",
      `${value} can count in 1000s or 1024s. Write ${amount}${prefix}iB, or the number of bytes.`,
    );
  }
  const bytes = Math.round(Number(amount) * 1024 ** ("KMGT".indexOf(prefix) + 1));
  if (!Number.isSafeInteger(bytes)) {
    throw new InputError("impossible", `The size ${value} is too large.`);
  }
  return String(bytes);
}

/** A key names its unit in its last word. */
const converters = new Map<string, (value: string) => string>([
  ["ms", (value) => plainDuration(value, "ms", 1)],
  ["minutes", (value) => plainDuration(value, "minutes", 60_000)],
  ["bytes", plainSize],
]);

/**
 * Converts a duration such as `7d` or a size such as `1GiB` to the unit of its key. Other keys and
 * values stay as they are.
 * @throws InputError that names the key
 */
export function plainSetting(key: string, value: string): string {
  const unit = BANDWIDTH_KEY.test(key) ? "bytes" : key.slice(key.lastIndexOf(".") + 1);
  const convert = converters.get(unit);
  try {
    return convert === undefined || typeof value !== "string" ? value : convert(value);
  } catch (error) {
    throw error instanceof InputError
      ? new InputError(error.reason, `${key}: ${error.message}`)
      : error;
  }
}
