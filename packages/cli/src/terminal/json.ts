// JSON output: one line per object where objects stream (`consume`, `bench`), indented where one
// result is read by people as well. Bytes that are not UTF-8 text become `{ "base64": ... }`.

import { stringifyJson } from "@millrace/client-core";
import { escapeJson } from "./text.js";

/** One object, one line. */
export function jsonLine(value: unknown): string {
  try {
    return escapeJson(JSON.stringify(value));
  } catch {
    // Only a value with a `bigint` takes the slower way.
    return escapeJson(stringifyJson(value));
  }
}

/** One object, indented. */
export function jsonText(value: unknown): string {
  return escapeJson(stringifyJson(value, 2));
}

export { type JsonBytes, jsonBytes } from "@millrace/client-core";
