// JSON in which 64-bit integers keep all their digits.

import { isBytes } from "@millrace/client-core";
import { base64Of } from "@millrace/client-core/internal";

const BIGINT_KEY = "\u0000bigint";
/** Escapes, quotes and numbers. A pattern for whole strings would need stack for each escape. */
const tokens = /\\.|"|-?\d[\d.eE+-]*/g;

/** Parses JSON; an integer above 2^53 becomes a bigint. @throws SyntaxError */
export function parseExactJson(text: string): unknown {
  const plain: unknown = JSON.parse(text);
  if (!/\d{16}/.test(text)) {
    return plain;
  }
  let isInString = false;
  const marked = text.replace(tokens, (token) => {
    isInString = isInString !== (token === '"');
    const digits = isInString ? undefined : /^(-?\d{16,20})(?:\.0+)?$/.exec(token)?.[1];
    return digits === undefined || Number.isSafeInteger(Number(digits))
      ? token
      : JSON.stringify({ [BIGINT_KEY]: digits });
  });
  return JSON.parse(marked, (_, value) =>
    typeof value?.[BIGINT_KEY] === "string" ? BigInt(value[BIGINT_KEY]) : value,
  );
}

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
