// Values of configurations as people read them: `604800000 (7 days)`, and "for ever" where a number
// stands for it. Pure.

import {
  type ConfigKeyMeaning,
  isTopicConfigKey,
  type TopicConfigKey,
  topicConfigKeys,
} from "@millrace/storage";
import { formatBytes } from "./numbers.js";

const spans = [
  ["day", 86_400_000],
  ["hour", 3_600_000],
  ["minute", 60_000],
  ["second", 1000],
] as const;

/**
 * The largest unit that leaves a whole number: `90000` -> `90 seconds`. Undefined below a second or
 * between two.
 */
function wholeSpan(milliseconds: number): string | undefined {
  const found = spans.find(([, length]) => milliseconds >= length && milliseconds % length === 0);
  if (found === undefined) {
    return undefined;
  }
  const [name, length] = found;
  const count = milliseconds / length;
  return `${count} ${name}${count === 1 ? "" : "s"}`;
}

function inUnit(value: number, unit: ConfigKeyMeaning["unit"]): string | undefined {
  if (unit === "ms") {
    return wholeSpan(value);
  }
  if (unit === undefined || value < 1024) {
    return undefined;
  }
  return `${formatBytes(value).replace(".0 ", " ")}${unit === "bytes/s" ? "/s" : ""}`;
}

type Meaning = Pick<ConfigKeyMeaning, "unit" | "unlimited">;

/**
 * A value as it is written, with its meaning behind it. The largest number is only named: its
 * digits say nothing.
 */
export function configText(value: string, meaning: Meaning): string {
  const number = Number(value);
  const unlimited = meaning.unlimited ?? "no limit";
  if (number >= Number.MAX_SAFE_INTEGER) {
    return unlimited;
  }
  const readable = number === -1 ? unlimited : inUnit(number, meaning.unit);
  return readable === undefined ? value : `${value} (${readable})`;
}

/** Formats a topic's configuration value. Unknown keys of newer brokers stay as they are. */
export function topicConfigText(name: string, value: string): string {
  const key: TopicConfigKey | undefined = isTopicConfigKey(name)
    ? topicConfigKeys[name]
    : undefined;
  return key === undefined ? value : configText(value, key);
}
