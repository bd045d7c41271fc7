// Decimal numbers, converted between text and digits without rounding.

import { JsonNumber } from "@millrace/schema-formats/json";
import { DataError } from "./data-error.js";

/** The number `unscaled` × 10^-`scale`. */
export interface Decimal {
  readonly unscaled: bigint;
  readonly scale: number;
}

/** Converting digits takes quadratic time, and a short exponent can ask for any number of them. */
export const DIGITS_MAX = 10_000;
const DECIMAL = /^([+-]?)(?=\.?\d)(\d*)(?:\.(\d*))?(?:e([+-]?\d+))?$/i;

export function checkDigits(count: number): void {
  if (Math.abs(count) > DIGITS_MAX) {
    throw new DataError(`the number has more than ${DIGITS_MAX} digits`);
  }
}

/** Returns undefined unless the value is a number of JSON, or the text of one. */
export function decimalOf(value: unknown): Decimal | undefined {
  const text =
    value instanceof JsonNumber ? value.text : typeof value === "object" ? "" : String(value);
  const [, sign, whole, fraction = "", exponent = "0"] = DECIMAL.exec(text) ?? [];
  if (whole === undefined) {
    return undefined;
  }
  const scale = fraction.length - Number(exponent);
  checkDigits(whole.length + fraction.length);
  checkDigits(scale);
  return { unscaled: BigInt(`${sign}${whole}${fraction}`), scale };
}

/** Returns the digits at another scale; undefined if that would drop one that is not zero. */
export function rescaled({ scale, unscaled }: Decimal, wanted: number): bigint | undefined {
  checkDigits(wanted);
  const factor = 10n ** BigInt(Math.abs(wanted - scale));
  if (wanted >= scale) {
    return unscaled * factor;
  }
  return unscaled % factor === 0n ? unscaled / factor : undefined;
}

export const digitsOf = (integer: bigint): string => String(integer).replace("-", "");

export function decimalText({ scale, unscaled }: Decimal): string {
  if (scale <= 0) {
    return scale === 0 ? String(unscaled) : `${unscaled}e${-scale}`;
  }
  checkDigits(scale);
  const digits = digitsOf(unscaled).padStart(scale + 1, "0");
  return `${unscaled < 0n ? "-" : ""}${digits.slice(0, -scale)}.${digits.slice(-scale)}`;
}
