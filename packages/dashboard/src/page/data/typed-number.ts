// The one rule for a number that a user types.

import { parseOffset } from "@millrace/client-core";

/** Reads a count with an optional sign, as the command line does. Returns undefined for any other text. */
export function typedInteger(text: string): number | undefined {
  const [, sign, count = ""] = /^([+-]?)(.*)$/s.exec(text.trim()) ?? [];
  try {
    return (sign === "-" ? -1 : 1) * parseOffset(count);
  } catch {
    return undefined;
  }
}

export interface NumberRule {
  readonly least: number;
  /** Whether the number may have a decimal point. */
  readonly hasFraction?: boolean;
}

/** Returns undefined for a text that is no such number, or that could mean two, such as `0,5`. */
export function typedNumber(text: string, { hasFraction, least }: NumberRule): number | undefined {
  const fraction = /^\s*\d*\.?\d+\s*$/.test(text) ? Number(text) : undefined;
  const number = hasFraction ? fraction : typedInteger(text);
  return number !== undefined && number >= least ? number : undefined;
}
