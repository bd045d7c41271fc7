// JSON in which numbers keep all their digits.

import { base64Of, isBytes } from "@millrace/client-core";
import { finish, type Json, JsonNumber, parseJson } from "@millrace/schema-formats/json";
import { DEPTH_MAX, parsing } from "./data-error.js";

/** A double holds any 15 digits, unless the exponent is extreme. */
const MAY_BE_ROUNDED = /\d[\d.]{15}|\de-\d{3}/i;

/** An integer of 64 bits above 2^53 becomes a bigint. Any other long number stays a `JsonNumber`. */
export function plainOf(json: Json | undefined): unknown {
  if (json instanceof JsonNumber) {
    const digits = /^(-?\d{1,20})(?:\.0+)?$/.exec(json.text)?.[1];
    if (digits !== undefined) {
      return Number.isSafeInteger(json.value) ? json.value : BigInt(digits);
    }
    return MAY_BE_ROUNDED.test(json.text) && String(json.value) !== json.text ? json : json.value;
  }
  if (json instanceof Map) {
    return Object.fromEntries(Array.from(json, ([name, member]) => [name, plainOf(member)]));
  }
  return Array.isArray(json) ? json.map(plainOf) : json;
}

/** Parses JSON, with numbers as {@link plainOf} gives them. @throws SyntaxError, DataError */
export function parseExactJson(text: string): unknown {
  const rounded: unknown = JSON.parse(text);
  return MAY_BE_ROUNDED.test(text)
    ? plainOf(parsing(() => finish(parseJson(text, 2 * DEPTH_MAX))))
    : rounded;
}

/** Returns the number with the fewest digits that is the same 32-bit float, such as 0.1. */
export function shortFloat(float: number): number {
  for (let digits = 6; digits <= 9 && float !== 0; digits++) {
    const short = Number(float.toPrecision(digits));
    if (Math.fround(short) === float) {
      return short;
    }
  }
  return float;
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
  return Object.is(value, -0) ? "-0.0" : JSON.stringify(value);
}
