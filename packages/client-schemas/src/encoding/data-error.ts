// The error for data that does not match its schema.

import { kindOf } from "@millrace/client-core";
import { JsonNumber, SchemaError } from "@millrace/schema-formats/json";

/** A longer path is shown without its middle. */
const SHOWN_STEPS_MAX = 20;

export class DataError extends Error {
  override readonly name = "DataError";
  /** The field names and indexes from the record to the faulty value. */
  readonly path: (string | number)[] = [];

  /** Returns the message behind the path. */
  describe(): string {
    const { message, path } = this;
    const half = SHOWN_STEPS_MAX / 2;
    const parts = path.length > SHOWN_STEPS_MAX ? [path.slice(0, half), path.slice(-half)] : [path];
    const shown = parts.map((steps) => steps.join(".")).join("...");
    return path.length === 0 ? message : `${shown}: ${message}`;
  }
}

/** Adds a step to the path of an error on its way up, and returns the error. */
export function at(step: string | number, error: unknown): unknown {
  if (error instanceof DataError) {
    error.path.unshift(step);
  }
  return error;
}

/** Runs a parser. A schema that cannot be parsed makes its data unreadable. */
export function parsing<T>(parse: () => T): T {
  try {
    return parse();
  } catch (cause) {
    throw cause instanceof SchemaError ? new DataError(cause.message, { cause }) : cause;
  }
}

export function mismatch(expected: string, value: unknown): DataError {
  const isShown = typeof value === "number" || typeof value === "bigint";
  const got = value instanceof JsonNumber ? value.text : isShown ? value : kindOf(value);
  return new DataError(`expected ${expected}, got ${got}`);
}

export const DEPTH_MAX = 500;

/** Returns the next nesting depth. The limit also ends cyclic values. */
export function deeper(depth: number): number {
  if (depth >= DEPTH_MAX) {
    throw new DataError(`the data is nested deeper than ${DEPTH_MAX} levels`);
  }
  return depth + 1;
}
