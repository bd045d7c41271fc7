// Reads the spellings of Protobuf's own JSON form (ProtoJSON): fields by their JSON names, and the
// well-known types that it writes as one scalar.

import { DataError, mismatch } from "../encoding/data-error.js";
import { type Fields, fieldsOf, isFields } from "../encoding/scalars.js";
import type { ProtoMessage } from "./proto-messages.js";

const TIMESTAMP = /^(\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d)(?:\.(\d{1,9}))?(Z|[+-]\d\d:\d\d)$/;
const DURATION = /^(-?)(\d{1,12})(?:\.(\d{1,9}))?s$/;
const WRAPPER = /^google\.protobuf\.(Double|Float|U?Int(32|64)|Bool|String|Bytes)Value$/;

const nanosOf = (fraction = ""): number => Number(fraction.padEnd(9, "0"));

function timestampOf(text: string): Fields {
  const [, time = "", fraction, zone] = TIMESTAMP.exec(text) ?? [];
  const ms = Date.parse(`${time}${zone}`);
  // `Date.parse` turns February 30 into a day of March.
  if (Number.isNaN(ms) || !new Date(`${time}Z`).toISOString().startsWith(time)) {
    throw mismatch("a time such as 2026-01-31T12:00:00Z", text);
  }
  return { seconds: ms / 1000, nanos: nanosOf(fraction) };
}

function durationOf(text: string): Fields {
  const [, minus, seconds, fraction] = DURATION.exec(text) ?? [];
  if (seconds === undefined) {
    throw mismatch("a duration such as 1.5s", text);
  }
  const sign = minus === "" ? 1 : -1;
  return { seconds: sign * Number(seconds), nanos: sign * nanosOf(fraction) };
}

function expanded({ fullName }: ProtoMessage, value: unknown): unknown {
  if (fullName === "google.protobuf.Timestamp" && typeof value === "string") {
    return timestampOf(value);
  }
  if (fullName === "google.protobuf.Duration" && typeof value === "string") {
    return durationOf(value);
  }
  return !isFields(value) && WRAPPER.test(fullName) ? { value } : value;
}

/**
 * Returns a JSON value's fields under their declared names.
 * @throws DataError
 */
export function declaredFieldsOf(message: ProtoMessage, value: unknown): Fields {
  const fields = fieldsOf(expanded(message, value));
  const declaredName = (name: string): string =>
    message.fields.has(name) ? name : (message.byJsonName.get(name)?.name ?? name);
  if (Object.keys(fields).every((name) => declaredName(name) === name)) {
    return fields;
  }
  return Object.fromEntries(
    Object.entries(fields).map(([name, member]) => {
      const declared = declaredName(name);
      if (declared !== name && Object.hasOwn(fields, declared)) {
        throw new DataError(`${JSON.stringify(name)} and "${declared}" name the same field`);
      }
      return [declared, member];
    }),
  );
}
