// Reads query parameters strictly, so that a misspelt one is never ignored.

import { nearestOf, quoteInput } from "@millrace/client-core";
import { MillraceError } from "@millrace/protocol";

type Query = ReadonlyMap<string, string>;

export const invalid = (reason: string): MillraceError =>
  new MillraceError("INVALID_REQUEST", reason);

export function refuseUnknown(query: Query, known: readonly string[]): void {
  for (const name of query.keys()) {
    if (!known.includes(name)) {
      const nearest = nearestOf(name, known);
      const hint = nearest === undefined ? `use ${known.join(", ")}` : `did you mean ${nearest}?`;
      throw invalid(`the parameter ${quoteInput(name)} is unknown: ${hint}`);
    }
  }
}

export function wholeNumber(name: string, text: string, min = 0, max = 0x7fffffff): number {
  const value = /^\d{1,16}$/.test(text) ? Number(text) : Number.NaN;
  if (!(value >= min && value <= max)) {
    throw invalid(`${name} must be a whole number from ${min} to ${max}, got ${quoteInput(text)}`);
  }
  return value;
}

export function numberIn(query: Query, name: string, min = 0, max?: number): number | undefined {
  const text = query.get(name);
  return text === undefined ? undefined : wholeNumber(name, text, min, max);
}

export function choiceIn<const Choice extends string>(
  query: Query,
  name: string,
  choices: readonly Choice[],
): Choice | undefined {
  const text = query.get(name);
  const choice = choices.find((each) => each === text);
  if (text !== undefined && choice === undefined) {
    throw invalid(`${name} must be ${choices.join(" or ")}, got ${quoteInput(text)}`);
  }
  return choice;
}
