// JSON output: one line per object where objects stream (`consume`, `bench`), indented where one
// result is read by people as well. Bytes that are not UTF-8 text become `{ "base64": ... }`.

import { escapeJson } from "./text.js";

/** One object, one line. */
export function jsonLine(value: unknown): string {
  return escapeJson(JSON.stringify(value));
}

/** One object, indented. */
export function jsonText(value: unknown): string {
  return escapeJson(JSON.stringify(value, null, 2));
}

export { type JsonBytes, jsonBytes } from "@millrace/client-core/internal";
