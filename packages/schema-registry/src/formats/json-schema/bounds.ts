// Compares the keywords that limit a value without describing its members.

import { JsonNumber } from "@millrace/schema-formats";
import { type Kind, nothing, type Rules } from "./constraint.js";
import type { Shape } from "./shape.js";

const numeric = ["minimum", "maximum", "exclusiveMinimum", "exclusiveMaximum", "multipleOf"];

const keywordsOf: Readonly<Record<Kind, readonly string[]>> = {
  null: [],
  boolean: [],
  integer: [...numeric, "format"],
  fraction: [...numeric, "format"],
  string: ["minLength", "maxLength", "pattern", "format"],
  array: ["minItems", "maxItems", "uniqueItems"],
  object: ["minProperties", "maxProperties"],
};

/** Returns the values that the shape's schemas and its constant give a keyword. */
function known({ constant, of }: Shape, keyword: string): number[] {
  const values = of.rules.flatMap(({ numbers }) => numbers.get(keyword) ?? []);
  const value = constant?.value;
  if (value instanceof JsonNumber && ["minimum", "maximum", "multipleOf"].includes(keyword)) {
    values.push(value.value);
  } else if (typeof value === "string") {
    values.push(Array.from(value).length);
  } else if (keyword === "maxItems") {
    const closed = of.rules.filter(({ items }) => items === nothing);
    return [...values, ...closed.map(({ prefixItems }) => prefixItems.length)];
  } else if (keyword === "minProperties") {
    return [...values, ...of.rules.map(({ required }) => required.size)];
  }
  return values;
}

/** Compares as lower bounds; `sign` -1 mirrors upper bounds. */
function isWithin(shape: Shape, side: "Minimum" | "Maximum", bound: number, isOpen: boolean) {
  const sign = side === "Minimum" ? 1 : -1;
  const closed = known(shape, side.toLowerCase()).map((value) => sign * value);
  const open = known(shape, `exclusive${side}`).map((value) => sign * value);
  const least =
    shape.kind === "integer"
      ? [...closed.map(Math.ceil), ...open.map((value) => Math.floor(value) + 1)]
      : closed;
  return (
    open.some((value) => value >= sign * bound) ||
    least.some((value) => (isOpen ? value > sign * bound : value >= sign * bound))
  );
}

function isImplied(shape: Shape, keyword: string, bound: number): boolean {
  if (keyword === "multipleOf") {
    // Validators round differently, so only whole factors count as multiples.
    const own = shape.of.rules.map(({ numbers }) => numbers.get(keyword));
    const factors = [...known(shape, keyword), ...(shape.kind === "integer" ? [1] : [])];
    return (
      own.includes(bound) ||
      (Number.isInteger(bound) && factors.some((factor) => factor % bound === 0))
    );
  }
  if (numeric.includes(keyword)) {
    const side = keyword.endsWith("inimum") ? "Minimum" : "Maximum";
    return isWithin(shape, side, bound, keyword.startsWith("exclusive"));
  }
  return keyword.startsWith("min")
    ? bound <= 0 || known(shape, keyword).some((value) => value >= bound)
    : known(shape, keyword).some((value) => value <= bound);
}

/** Returns the reader's first limit that a value of the shape may break, as `keyword value`. */
export function brokenBound(shape: Shape, reader: Rules): string | undefined {
  for (const keyword of keywordsOf[shape.kind]) {
    const bound = reader.numbers.get(keyword);
    if (bound !== undefined && !isImplied(shape, keyword, bound)) {
      return `${keyword} ${bound}`;
    }
    // The text of a bound decides only between bounds that are equal as doubles.
    const isDecided = bound !== undefined && !known(shape, keyword).includes(bound);
    const text = isDecided ? undefined : reader.exact.get(keyword);
    if (text !== undefined && !shape.of.rules.some(({ exact }) => exact.get(keyword) === text)) {
      return `${keyword} ${text}`;
    }
  }
  return undefined;
}
