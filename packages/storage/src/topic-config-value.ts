// Parses the value of a topic configuration key with the grammar of Kafka's `ConfigDef`: white
// space around a value or a list item is ignored, booleans ignore case, and numbers are written as
// in Java.

import type { IntegerKey, ListKey, NumberKey, TopicConfigKey } from "./topic-config-keys.js";

/** The canonical spelling of a valid value, or the reason why it is invalid. */
export type ParsedValue = { readonly value: string } | { readonly expected: string };

export function parseValue(key: TopicConfigKey, text: string): ParsedValue {
  const value = text.trim();
  switch (key.type) {
    case "boolean":
      return /^(true|false)$/i.test(value)
        ? { value: value.toLowerCase() }
        : { expected: "true or false" };
    case "choice":
      return key.choices.includes(value)
        ? { value }
        : { expected: `one of ${key.choices.join(", ")}` };
    case "integer":
      return parseInteger(key, value);
    case "number":
      return parseNumber(key, value);
    case "list":
      return parseList(key, value);
  }
}

function parseInteger({ min, max }: IntegerKey, value: string): ParsedValue {
  if (!/^[+-]?0{0,100}\d{1,19}$/.test(value)) {
    return { expected: "a whole number" };
  }
  const integer = BigInt(value);
  // Kafka's largest and smallest 64-bit numbers mean the same as the safe integers' bounds.
  const limit = Number.MAX_SAFE_INTEGER;
  const number = Math.max(-limit, Math.min(Number(integer), limit));
  return number >= min && number <= max
    ? { value: String(integer) }
    : { expected: `${min} to ${max}` };
}

function parseNumber({ min, max }: NumberKey, value: string): ParsedValue {
  const digits = /^([+-]?(?:\d{1,400}(?:\.\d{0,400})?|\.\d{1,400})(?:e[+-]?\d{1,4})?)[df]?$/i.exec(
    value,
  );
  if (digits === null) {
    return { expected: "a number" };
  }
  const number = Number(digits[1]);
  if (number < min || number > max) {
    return { expected: `${min} to ${max}` };
  }
  return { value: /^\d+(\.\d+)?$/.test(value) ? value : String(number) };
}

function parseList({ pattern, expected }: ListKey, value: string): ParsedValue {
  const items = listItems(value);
  return items.every((item) => pattern.test(item))
    ? { value: [...new Set(items)].join(",") }
    : { expected };
}

/** Splits a comma-separated list. An empty text is the empty list. */
export const listItems = (value: string): string[] =>
  value.trim() === "" ? [] : value.split(",").map((item) => item.trim());
