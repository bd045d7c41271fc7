// Counts, sizes and rates as users type them: `250k`, `1.5GiB`, `100/s`.

import { tryParseDuration } from "./duration.js";
import { InputError, quoteInput } from "./input-error.js";

/** No number is longer. The limit also bounds the work of the regular expressions. */
const TEXT_LENGTH_MAX = 100;
const QUANTITY = /^(\d[\d_]*)(?:\.(\d+))?\s*([a-z]*)$/i;
/** The form in which the CLI and the dashboard print a number. */
const WITH_COMMAS = /^[1-9]\d{0,2}(?:,\d{3})+$/;
/** In many countries this is a whole number, and in others a fraction. */
const WITH_POINTS = /^[1-9]\d{0,2}(?:\.\d{3})+$/;

/** The number `digits / scale`, which is exact where `1.1 * 1000` is not. */
interface Quantity {
  readonly digits: number;
  readonly scale: number;
  /** In lower case; empty for none. */
  readonly unit: string;
}

/** Splits a number from its unit. Returns undefined for any other text. @throws InputError */
function quantityOf(typed: string): Quantity | undefined {
  const text = typed.trim();
  if (text.length > TEXT_LENGTH_MAX) {
    return undefined;
  }
  if (WITH_POINTS.test(text)) {
    throw new InputError(
      "ambiguous",
      `The point in ${text} can mark thousands or a fraction. Write ${text.replaceAll(".", "")} for thousands.`,
    );
  }
  const plain = WITH_COMMAS.test(text) ? text.replaceAll(",", "") : text;
  const [, whole, fraction = "", unit = ""] = QUANTITY.exec(plain) ?? [];
  if (whole === undefined) {
    return undefined;
  }
  const digits = Number(whole.replaceAll("_", "") + fraction);
  return { digits, scale: 10 ** fraction.length, unit: unit.toLowerCase() };
}

const malformed = (expected: string, text: string): InputError =>
  new InputError("malformed", `Expected ${expected}, got ${quoteInput(text)}.`);

function whole(text: string, value: number): number {
  if (!Number.isSafeInteger(value)) {
    throw malformed(value > Number.MAX_SAFE_INTEGER ? "a smaller number" : "a whole number", text);
  }
  return value;
}

const countUnits = new Map(Object.entries({ "": 1, k: 1e3, m: 1e6, g: 1e9 }));

/** Returns the numerator and the denominator of a count. @throws InputError */
function fractionOf(text: string): readonly [number, number] {
  const quantity = quantityOf(text);
  const factor = quantity && countUnits.get(quantity.unit);
  if (quantity === undefined || factor === undefined) {
    throw malformed("a whole number such as 100000, 100_000 or 100k", text);
  }
  return [quantity.digits * factor, quantity.scale];
}

/** Reads a whole number from 0: `250000`, `250_000`, `250,000`, `250k`, `1.5m`. @throws InputError */
export function parseCount(text: string): number {
  const [numerator, denominator] = fractionOf(text);
  return whole(text, numerator / denominator);
}

/** As `parseCount`, for a place in a log, where `10m` could be a time. @throws InputError */
export function parseOffset(text: string): number {
  if (quantityOf(text)?.unit === "m") {
    throw new InputError(
      "ambiguous",
      `${quoteInput(text)} can mean minutes or millions. Write a number in digits, or minutes as in 10min where a time is allowed.`,
    );
  }
  return parseCount(text);
}

/** A number of bytes. */
export interface Size {
  readonly bytes: number;
  /** The unit that leaves no doubt, if tools disagree about the typed one: `MiB` for `M` and `MB`. */
  readonly clearUnit: string | undefined;
}

/**
 * Reads `1024`, `64KiB` and `64k` (in 1024s), and `64kB` (in 1000s). Returns undefined for any other
 * text.
 * @throws InputError
 */
export function tryParseSize(text: string): Size | undefined {
  const quantity = quantityOf(text);
  const match = quantity && /^(?:b?|([kmgt])(ib?|b)?)$/.exec(quantity.unit);
  if (quantity === undefined || !match) {
    return undefined;
  }
  const [, prefix, suffix = ""] = match;
  const amount = quantity.digits / quantity.scale;
  if (prefix === undefined) {
    return { bytes: whole(text, amount), clearUnit: undefined };
  }
  const factor = (suffix === "b" ? 1000 : 1024) ** ("kmgt".indexOf(prefix) + 1);
  return {
    bytes: whole(text, Math.round(amount * factor)),
    clearUnit: suffix.startsWith("i") ? undefined : `${prefix.toUpperCase()}iB`,
  };
}

/** Returns the size in a bandwidth such as `50 MiB/s`, and any other text as it is. */
export const sizePerSecond = (text: string): string => text.replace(/\/ ?s(?:ec|econd)? ?$/i, "");

/** At most `max` in `perMs` milliseconds. */
export interface Rate {
  readonly max: number;
  readonly perMs: number;
}

const greatestDivisor = (one: number, other: number): number =>
  other === 0 ? one : greatestDivisor(other, one % other);

/**
 * Reads `100/s` and `500/15m`. A fraction lengthens the period: `0.5/s` is `1/2s`.
 * @throws InputError
 */
export function parseRate(text: string): Rate {
  const [count = "", period = "", more] = text.split("/").map((part) => part.trim());
  const periodMs = tryParseDuration(period) ?? tryParseDuration(period.replace(/^(?=[a-z])/i, "1"));
  if (periodMs === undefined || more !== undefined) {
    throw malformed("a count per period, such as 100/s or 500/15m", text);
  }
  const [numerator, denominator] = fractionOf(count);
  if (numerator === 0) {
    throw new InputError("impossible", `Expected a rate above 0, got ${quoteInput(text)}.`);
  }
  const divisor = greatestDivisor(whole(count, numerator), denominator);
  return { max: numerator / divisor, perMs: whole(text, periodMs * (denominator / divisor)) };
}
