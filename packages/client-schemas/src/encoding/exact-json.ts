// JSON in which 64-bit integers keep all their digits.

import { base64Of, isBytes, parseJson } from "@millrace/client-core";

/** Parses JSON; an integer above 2^53 becomes a bigint. @throws SyntaxError */
export const parseExactJson = (text: string): unknown =>
  // Longer digits fit no 64-bit type, so they are those of a double.
  parseJson(text, (digits) => (/\d{21}/.test(digits) ? Number(digits) : BigInt(digits)));

/** Writes a bigint as a number, bytes as base64, and `NaN` and the infinities as strings. */
export function exactJson(value: unknown): string {
  if (typeof value === "bigint") {
    return String(value);
  }
  if (typeof value === "number" && !Number.isFinite(value)) {
    return `"${value}"`;
  }
  if (isBytes(value)) {
    return `"${base64Of(value)}"`;
  }
  if (Array.isArray(value)) {
    return `[${value.map(exactJson).join(",")}]`;
  }
  if (typeof value === "object" && value !== null) {
    const members = Object.entries(value)
      .filter(([, member]) => member !== undefined)
      .map(([key, member]) => `${JSON.stringify(key)}:${exactJson(member)}`);
    return `{${members.join(",")}}`;
  }
  return JSON.stringify(value);
}
