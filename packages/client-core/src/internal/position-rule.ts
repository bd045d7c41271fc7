// Start positions as values, for the SDK's options and arguments.

import { type Rule, refusal } from "../options/option-rules.js";
import { kindOf, mismatch } from "../options/wording.js";
import { searchedMoment } from "./moment-rule.js";
import { parseOffsetOrPosition, type StartPosition } from "./start-position.js";

const FORMS =
  '"earliest", "latest", { offset }, { timestamp } or { last } with an integer of at least 0';
/** The first of these fields that has a value decides. */
const FIELDS = ["offset", "timestamp", "last"] as const;

/** Returns how to write a position that is given as on the command line or over HTTP. */
function translationOf(value: unknown): string | undefined {
  if (kindOf(value) === "a Date") {
    return "{ timestamp: date }";
  }
  if (typeof value !== "string" && typeof value !== "number") {
    return undefined;
  }
  try {
    const position = parseOffsetOrPosition(String(value), 0);
    if (typeof position === "string") {
      return `"${position}"`;
    }
    if ("timestamp" in position) {
      return "{ timestamp: date }";
    }
    return "last" in position ? `{ last: ${position.last} }` : `{ offset: ${position.offset} }`;
  } catch {
    return undefined;
  }
}

function problemWith(value: unknown, name: string): string {
  const fields = Object(value);
  const empty = FIELDS.find((field) => field in fields);
  if (empty !== undefined) {
    return `${name}.${empty} is ${fields[empty]}; give it a value, or write "earliest" or "latest"`;
  }
  const translation = translationOf(value);
  return `${mismatch(name, FORMS, value)}${translation === undefined ? "" : `; write ${translation}`}`;
}

/** The rule for a position in one partition. Its result has only the fields that count. */
export const partitionPosition: Rule<StartPosition> = (value, name) => {
  if (value === "earliest" || value === "latest") {
    return value;
  }
  const fields = Object(value);
  const [field, ...others] = FIELDS.filter((each) => (fields[each] ?? undefined) !== undefined);
  if (field === undefined) {
    throw refusal(problemWith(value, name));
  }
  // A record, or the result of a send, has a timestamp beside its partition and offset.
  if (fields.partition === undefined && others.length > 0) {
    throw refusal(`${name}.${others[0]}: ${field} is given too; keep one of them`);
  }
  if (field === "timestamp") {
    return { timestamp: searchedMoment(fields.timestamp, `${name}.timestamp`) };
  }
  const number = fields[field];
  if (!Number.isSafeInteger(number) || number < 0) {
    throw refusal(`${mismatch(name, FORMS, number)} as its ${field}`);
  }
  const { leaderEpoch, stamp, topicId } = fields;
  return field === "last" ? { last: number } : { offset: number, leaderEpoch, stamp, topicId };
};

/** The rule for a position that holds for every partition. */
export const commonPosition: Rule<StartPosition> = (value, name) => {
  const position = partitionPosition(value, name);
  if (Object(value).partition !== undefined) {
    throw refusal(
      `${name}.partition: ${name} holds for every partition; for a single one, write partitions: [{ topic, partition, offset }]`,
    );
  }
  return position;
};
