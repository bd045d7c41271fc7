// JSON Schema defines `multipleOf` on decimals. Ajv divides doubles, so it refuses 19.99 for 0.01.

import type { FuncKeywordDefinition } from "ajv";

/** Ajv's own limit for a result by division. */
const QUOTIENT_LIMIT = 1e21;

/** Returns the shortest decimal of a finite number, as `digits` times ten to the `exponent`. */
function decimalOf(value: number): { readonly digits: bigint; readonly exponent: number } {
  const [mantissa = "", power] = Math.abs(value).toExponential().split("e");
  const digits = mantissa.replace(".", "");
  return { digits: BigInt(digits), exponent: Number(power) - (digits.length - 1) };
}

function isMultiple(factor: number, value: number): boolean {
  // A program that computes with doubles writes 0.7000000000000001 for 7 * 0.1.
  const quotient = Math.abs(value / factor);
  if (Number.isInteger(quotient) && quotient < QUOTIENT_LIMIT) {
    return true;
  }
  if (factor === 0 || !Number.isFinite(factor) || !Number.isFinite(value)) {
    return false;
  }
  const dividend = decimalOf(value);
  const divisor = decimalOf(factor);
  const least = Math.min(dividend.exponent, divisor.exponent);
  const scaled = ({ digits, exponent }: typeof divisor): bigint =>
    digits * 10n ** BigInt(exponent - least);
  return scaled(dividend) % scaled(divisor) === 0n;
}

export const multipleOf: FuncKeywordDefinition = {
  keyword: "multipleOf",
  type: "number",
  schemaType: "number",
  errors: false,
  error: { message: ({ schema }) => `must be multiple of ${schema}` },
  validate: isMultiple,
};
