// The stored forms of a step's value and error. The first delivery gets them in the same form as later ones.

import { errorFields, readArgument, rule } from "@millrace/client-core";
import { reasonOf } from "@millrace/protocol";
import { createTextEncoder } from "@millrace/runtime";
import { json, type Serde, toOutcomeSerde } from "../../typed/serde.js";
import { failure, VALUE_BYTES_MAX } from "./run-log.js";
import type { StepError } from "./step-types.js";

/** A child's id has the name, and at most 256 bytes. */
const NAME_BYTES_MAX = 150;
const MESSAGE_LENGTH_MAX = 4_096;
const NAME_LENGTH_MAX = 256;
const CAUSE_LENGTH_MAX = 1_024;
const FIELD_BYTES_MAX = 4_096;
const OWN_FIELDS = ["cause", "code", "message", "name", "stack"];

const sent = json<unknown>();
const outcomes = toOutcomeSerde(sent);
const encoder = createTextEncoder();

export const stepName = rule<string>(
  `a text of 1 to ${NAME_BYTES_MAX} bytes`,
  (name) =>
    typeof name === "string" &&
    name !== "" &&
    !/\p{Surrogate}/u.test(name) &&
    encoder.encode(name).length <= NAME_BYTES_MAX,
);

export const bytesOf = (value: string | Uint8Array | null): Uint8Array | null =>
  typeof value === "string" ? encoder.encode(value) : value;

/** @throws MillraceError `INVALID_RECORD` */
export function encodeValue(
  value: unknown,
  subject: string,
  serde: Serde<unknown> = outcomes,
): Uint8Array | null {
  let bytes: Uint8Array | null;
  try {
    bytes = value === undefined ? null : bytesOf(serde.serialize(value));
  } catch (error) {
    // Steps have no other codec.
    const reason = reasonOf(error).replace(", or use cbor()", "");
    throw failure("INVALID_RECORD", `${subject} cannot be stored as JSON: ${reason}`);
  }
  if (bytes !== null && bytes.length > VALUE_BYTES_MAX) {
    throw failure(
      "INVALID_RECORD",
      `${subject} has ${bytes.length} bytes, and the limit is 1 MiB; store it elsewhere, and use its address`,
    );
  }
  return bytes;
}

/** Checks the arguments of a notification. */
export const noteOf = (
  name: string,
  value: unknown,
): { name: string; value: Uint8Array | null } => ({
  name: readArgument(name, "name", stepName),
  value: encodeValue(value, "the notification's value", sent),
});

export const decodeValue = (bytes: Uint8Array | null): unknown =>
  bytes === null ? undefined : sent.deserialize(bytes);

function briefError(error: unknown, messageLength: number): StepError {
  const { code, message, name } = errorFields(error);
  return {
    name: name.slice(0, NAME_LENGTH_MAX),
    message: message.slice(0, messageLength),
    ...(code !== undefined && {
      code: typeof code === "string" ? code.slice(0, NAME_LENGTH_MAX) : code,
    }),
  };
}

const isPlain = (value: unknown): boolean =>
  typeof value === "string" || typeof value === "boolean" || Number.isFinite(value);

/** Nested objects stay out, because a failed request holds its credentials there. */
export function storedError(error: unknown): StepError {
  const thrown: { readonly cause?: unknown } = typeof error === "object" ? (error ?? {}) : {};
  const { cause } = thrown;
  const fields: [string, unknown][] = Object.entries(thrown).filter(
    ([name, value]) => isPlain(value) && !OWN_FIELDS.includes(name),
  );
  if (cause !== undefined && cause !== null) {
    fields.push(["cause", briefError(cause, CAUSE_LENGTH_MAX)]);
  }
  let room = FIELD_BYTES_MAX;
  // A long field, such as a response's body, must not displace a short one.
  const kept = fields
    .map((field) => ({ field, bytes: encoder.encode(JSON.stringify(field)).length }))
    .sort((one, other) => one.bytes - other.bytes)
    .filter(({ bytes }) => {
      room -= bytes;
      return room >= 0;
    });
  return {
    ...briefError(error, MESSAGE_LENGTH_MAX),
    ...Object.fromEntries(kept.map(({ field }) => field)),
  };
}

/** @param original gives the error its stack, in the delivery in which it was thrown */
export function thrownError({ cause, message, ...fields }: StepError, original?: unknown): Error {
  const error = Object.assign(new Error(message, cause && { cause: thrownError(cause) }), fields);
  const { stack } = Object(original);
  return typeof stack === "string" ? Object.assign(error, { stack }) : error;
}
