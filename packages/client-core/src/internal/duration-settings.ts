// Configuration values that are durations. Brokers take plain numbers, as Kafka's do, so the tools
// that users type into convert `retention.ms=7d` first.

import { tryParseDuration } from "./duration.js";
import { InputError } from "./input-error.js";

/** A key names its unit in its last word. */
const unitsMs: ReadonlyMap<string, number> = new Map([
  ["ms", 1],
  ["minutes", 60_000],
]);

/**
 * Converts a duration such as `7d` to the unit of its key. Other keys and values stay as they are.
 * @throws InputError that names the key
 */
export function plainSetting(key: string, value: string): string {
  const unit = key.slice(key.lastIndexOf(".") + 1);
  const unitMs = unitsMs.get(unit);
  if (unitMs === undefined) {
    return value;
  }
  let milliseconds: number | undefined;
  try {
    milliseconds = tryParseDuration(String(value));
  } catch (error) {
    throw error instanceof InputError
      ? new InputError(error.reason, `${key}: ${error.message}`)
      : error;
  }
  if (milliseconds !== undefined && milliseconds % unitMs !== 0) {
    throw new InputError("impossible", `${key}: Expected whole ${unit}, got ${value}.`);
  }
  return milliseconds === undefined ? value : String(milliseconds / unitMs);
}
