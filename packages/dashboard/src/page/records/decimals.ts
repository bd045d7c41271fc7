// Compares decimal numbers by their digits, so that 64-bit ids and prices are never rounded.

/** The number `sign` × 0.`digits` × 10^`exponent`. The digits have no zeros at either end. */
export interface Decimal {
  readonly sign: -1 | 0 | 1;
  readonly digits: string;
  readonly exponent: number;
}

const decimalShape = /^([+-]?)(\d*)(?:\.(\d*))?(?:e([+-]?\d{1,9}))?$/i;

/** Returns undefined when the text is not a decimal number. */
export function decimalOf(text: string): Decimal | undefined {
  const [, sign, whole = "", fraction = "", exponent = "0"] = decimalShape.exec(text) ?? [];
  const all = whole + fraction;
  if (all === "") {
    return undefined;
  }
  const first = all.search(/[1-9]/);
  if (first < 0) {
    return { sign: 0, digits: "", exponent: 0 };
  }
  let end = all.length;
  while (all[end - 1] === "0") {
    end -= 1;
  }
  return {
    sign: sign === "-" ? -1 : 1,
    digits: all.slice(first, end),
    exponent: whole.length - first + Number(exponent),
  };
}

export const compareTexts = (one: string, other: string): number =>
  one === other ? 0 : one < other ? -1 : 1;

/** Returns a negative number, zero or a positive number, like a comparator of `sort`. */
export function compareDecimals(one: Decimal, other: Decimal): number {
  if (one.sign !== other.sign) {
    return one.sign - other.sign;
  }
  return one.sign * (one.exponent - other.exponent || compareTexts(one.digits, other.digits));
}
