// The table of errors, which clients in other languages read as JSON.

import { wireErrors } from "../errors.js";

const errors = Object.entries(wireErrors)
  .map(([name, { code, retriable, refreshMetadata, summary }]) => {
    const otherwise = retriable ? "retry" : "never";
    return { code, name, action: refreshMetadata ? "refresh" : otherwise, summary };
  })
  .sort((one, other) => one.code - other.code);

/** `vectors/errors.json`. */
export function errorVectors(): string {
  return `[\n${errors.map((error) => `  ${JSON.stringify(error)}`).join(",\n")}\n]\n`;
}
