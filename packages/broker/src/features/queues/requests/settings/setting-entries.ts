// Checks a request's map of settings, and turns it into entries of the group's configuration.

import { type QueueSetting, queueSettings, rateLimitText } from "@millrace/controller";
import { MillraceError, type QueueSettingsChange } from "@millrace/protocol";

export interface SettingEntry {
  readonly name: keyof QueueSettingsChange;
  readonly setting: QueueSetting;
  /** The text to store. */
  readonly value: string;
}

const { pausedKeys: _, ...changeable } = queueSettings;
const SHOWN_MAX = 100;

/** Returns the text that stores a setting's value. */
export const storedText = (setting: QueueSetting, value: unknown = null): string =>
  value === null
    ? setting.off
    : typeof value === "object"
      ? rateLimitText(value as { max: number; perMs: number })
      : String(value);

/** Returns the entries of the settings that this broker knows. */
export const entriesOf = (change: QueueSettingsChange): SettingEntry[] =>
  Object.entries(changeable).flatMap(([known, setting]) => {
    const name = known as SettingEntry["name"];
    return change[name] === undefined
      ? []
      : { name, setting, value: storedText(setting, change[name]) };
  });

/** @throws MillraceError `INVALID_CONFIG` for an unknown setting, or a value that it does not take */
export function checkedEntries(change: QueueSettingsChange): SettingEntry[] {
  const unknown = Object.keys(change).find((name) => !Object.hasOwn(changeable, name));
  if (unknown !== undefined) {
    const message = `unknown queue setting ${unknown}; there are ${Object.keys(changeable).join(", ")}`;
    throw new MillraceError("INVALID_CONFIG", message);
  }
  const entries = entriesOf(change);
  const wrong = entries.find(
    ({ name, setting, value }) =>
      change[name] !== null && (typeof change[name] === "string" || !setting.accepts(value)),
  );
  if (wrong !== undefined) {
    const { name, setting, value } = wrong;
    // A setting describes its stored text, but a request has an object for a rate.
    const isRate = name === "rateLimit" || name === "limitPerKey";
    const hasWrongForm = typeof change[name] !== "object" || !/^\d+\/\d+$/.test(value);
    const expected =
      isRate && hasWrongForm ? "null, or { max, perMs } with whole numbers" : setting.expected;
    const message = `${name}: expected ${expected}, not ${JSON.stringify(change[name]).slice(0, SHOWN_MAX)}`;
    throw new MillraceError("INVALID_CONFIG", message);
  }
  return entries;
}
