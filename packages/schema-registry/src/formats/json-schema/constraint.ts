// A JSON Schema as a graph of constraints, without its annotations and with `$ref` resolved.

import { alphabetically, type Json, JsonNumber, printJson } from "@millrace/schema-formats";
import type { NamePattern } from "./name-patterns.js";

/** The disjoint kinds of JSON values. A `number` is an integer or a fraction. */
export const kinds = [
  "null",
  "boolean",
  "integer",
  "fraction",
  "string",
  "array",
  "object",
] as const;
export type Kind = (typeof kinds)[number];

interface Base {
  /** Unique within the process. */
  readonly id: number;
  /** Equal labels and equal children mean equal constraints. */
  readonly label: string;
  readonly children: Constraint[];
}

export interface PatternProperty {
  readonly pattern: NamePattern;
  readonly constraint: Constraint;
}

/** The keywords of one schema object that apply to the value itself or to its members. */
export interface Rules extends Base {
  readonly type: "rules";
  readonly kinds: readonly Kind[];
  /** The values of `enum` and `const`, by `valueKey`. */
  readonly values: ReadonlyMap<string, Json> | undefined;
  /** Numeric keywords, such as `minimum` and `maxLength`. */
  readonly numbers: ReadonlyMap<string, number>;
  /** Keywords that only the same keyword implies, such as `pattern`, with their JSON. */
  readonly exact: ReadonlyMap<string, string>;
  readonly required: ReadonlySet<string>;
  readonly properties: ReadonlyMap<string, Constraint>;
  readonly patternProperties: ReadonlyMap<string, PatternProperty>;
  readonly additionalProperties: Constraint | undefined;
  readonly propertyNames: Constraint | undefined;
  readonly prefixItems: readonly Constraint[];
  readonly items: Constraint | undefined;
}

/** An `anyOf` without children accepts nothing, and an `allOf` without children everything. */
export interface Combination extends Base {
  readonly type: "allOf" | "anyOf" | "oneOf";
}

/** A keyword that is comparable only with an unchanged copy of itself, such as `not`. */
export interface Opaque extends Base {
  readonly type: "opaque";
  readonly keyword: string;
}

export type Constraint = Rules | Combination | Opaque;

let lastId = 0;
export const nextId = (): number => ++lastId;

export const combination = (type: Combination["type"], children: Constraint[]): Combination => ({
  id: nextId(),
  type,
  label: type,
  children,
});

export const anything = combination("allOf", []);
export const nothing = combination("anyOf", []);

export const valueKey = (value: Json): string =>
  value instanceof JsonNumber && Math.abs(value.value) <= Number.MAX_SAFE_INTEGER
    ? String(value.value)
    : printJson(value, alphabetically);

export function kindOf(value: Json): Kind {
  if (value instanceof JsonNumber) {
    return Number.isInteger(value.value) ? "integer" : "fraction";
  }
  if (typeof value !== "object") {
    return typeof value === "string" ? "string" : "boolean";
  }
  if (value === null) {
    return "null";
  }
  return Array.isArray(value) ? "array" : "object";
}
