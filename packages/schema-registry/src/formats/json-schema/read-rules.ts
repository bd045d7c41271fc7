// Reads the keywords of a schema object that has passed its meta-schema.

import { type Json, JsonNumber, type JsonObject, printJson } from "@millrace/schema-formats";
import {
  type Constraint,
  type Kind,
  kinds,
  nextId,
  type Opaque,
  type Rules,
  valueKey,
} from "./constraint.js";
import { readPattern } from "./name-patterns.js";

export type Compile = (schema: Json) => Constraint;

const numberKeywords = [
  ...["minimum", "maximum", "exclusiveMinimum", "exclusiveMaximum", "multipleOf"],
  ...["minLength", "maxLength", "minItems", "maxItems", "minProperties", "maxProperties"],
];
const exactKeywords = ["pattern", "format", "uniqueItems"];

const noEntries: ReadonlyMap<string, never> = new Map<string, never>();
const listOf = (value: Json | undefined): Json[] => (Array.isArray(value) ? value : []);
const membersOf = (value: Json | undefined): ReadonlyMap<string, Json> =>
  value instanceof Map ? value : noEntries;

/** Above 2^53 different integers share one double, so such a bound also keeps its text. */
const isRounded = (value: Json | undefined): boolean =>
  value instanceof JsonNumber && Math.abs(value.value) > Number.MAX_SAFE_INTEGER;

function kindsIn(schema: JsonObject): readonly Kind[] {
  const type = schema.get("type");
  // `nullable` comes from OpenAPI, and Ajv honours it.
  const names = [type, schema.get("nullable") === true ? "null" : []].flat();
  const isNumeric = (kind: Kind): boolean => kind === "integer" || kind === "fraction";
  return type === undefined
    ? kinds
    : kinds.filter((kind) => names.includes(kind) || (isNumeric(kind) && names.includes("number")));
}

function valuesIn(schema: JsonObject): Rules["values"] {
  const constant = schema.get("const");
  const values = constant === undefined ? schema.get("enum") : [constant];
  if (!Array.isArray(values)) {
    return undefined;
  }
  const listed = schema.has("enum") && constant !== undefined && listOf(schema.get("enum"));
  return listed && !listed.map(valueKey).includes(valueKey(constant))
    ? noEntries
    : new Map(values.map((value) => [valueKey(value), value]));
}

function numbersIn(schema: JsonObject): Rules["numbers"] {
  const numbers = new Map<string, number>();
  for (const keyword of numberKeywords) {
    const value = schema.get(keyword);
    // Draft 4 writes `minimum: 0, exclusiveMinimum: true`.
    const bound = value === true ? schema.get(keyword.replace("exclusiveM", "m")) : value;
    if (bound instanceof JsonNumber) {
      numbers.set(keyword, bound.value);
    }
  }
  return numbers;
}

/** The keywords through which other subschemas evaluate properties and items of the same value. */
const inPlaceKeywords = [
  ...["$ref", "$dynamicRef", "$recursiveRef", "allOf", "anyOf", "oneOf", "if"],
  ...["dependencies", "dependentSchemas", "contains"],
];

/** Replaces `unevaluated*` by the simple keyword that means the same without other subschemas. */
export function withoutUnevaluated(schema: JsonObject): JsonObject {
  const replacements = [
    ["unevaluatedProperties", "additionalProperties"],
    ["unevaluatedItems", Array.isArray(schema.get("items")) ? "additionalItems" : "items"],
  ] as const;
  const present = replacements.filter(([keyword]) => schema.has(keyword));
  if (present.length === 0 || inPlaceKeywords.some((keyword) => schema.has(keyword))) {
    return schema;
  }
  const simple = new Map(schema);
  for (const [keyword, replacement] of present) {
    simple.set(replacement, schema.get(replacement) ?? schema.get(keyword) ?? true);
    simple.delete(keyword);
  }
  return simple;
}

export function readRules(schema: JsonObject, compile: Compile): Rules {
  const optional = (value: Json | undefined): Constraint | undefined =>
    value === undefined ? undefined : compile(value);
  const byName = (keyword: string): ReadonlyMap<string, Constraint> =>
    schema.has(keyword)
      ? new Map([...membersOf(schema.get(keyword))].map(([key, each]) => [key, compile(each)]))
      : noEntries;
  const items = schema.get("items");
  const isTuple = Array.isArray(items);
  const own = {
    kinds: kindsIn(schema),
    values: valuesIn(schema),
    numbers: numbersIn(schema),
    exact: new Map(
      [...exactKeywords, ...numberKeywords.filter((keyword) => isRounded(schema.get(keyword)))]
        .filter((keyword) => (schema.get(keyword) ?? false) !== false)
        .map((keyword) => [keyword, printJson(schema.get(keyword) as Json)]),
    ),
    required: new Set(listOf(schema.get("required")) as string[]),
    properties: byName("properties"),
    patternProperties: new Map(
      [...byName("patternProperties")].map(([source, constraint]) => [
        source,
        { pattern: readPattern(source), constraint },
      ]),
    ),
    additionalProperties: optional(schema.get("additionalProperties")),
    propertyNames: optional(schema.get("propertyNames")),
    prefixItems: listOf(isTuple ? items : schema.get("prefixItems")).map(compile),
    items: optional(isTuple ? schema.get("additionalItems") : items),
  };
  const single = [own.additionalProperties, own.propertyNames, own.items];
  const children = [
    ...own.properties.values(),
    ...[...own.patternProperties.values()].map(({ constraint }) => constraint),
    ...own.prefixItems,
    ...single.filter((each) => each !== undefined),
  ];
  const label = JSON.stringify([
    own.kinds,
    own.values && [...own.values.keys()],
    [...own.numbers, ...own.exact],
    [...own.required],
    [...own.properties.keys()],
    [...own.patternProperties.keys()],
    single.map((each) => each !== undefined),
  ]);
  return { type: "rules", id: nextId(), label, children, ...own };
}

const opaque = (keyword: string, detail: unknown, children: Constraint[]): Opaque => ({
  type: "opaque",
  id: nextId(),
  keyword,
  label: JSON.stringify([keyword, detail]),
  children,
});

/** @param siblings the other constraints of the schema object, on which `unevaluated*` depends */
export function readOpaque(
  schema: JsonObject,
  siblings: readonly Constraint[],
  compile: Compile,
): Opaque[] {
  const sub = (keyword: string): Constraint => compile(schema.get(keyword) ?? true);
  const text = (keyword: string): string => printJson(schema.get(keyword) ?? null);
  const found: Opaque[] = [];
  const add = (keyword: string, read: () => [detail: unknown, children: Constraint[]]): void => {
    if (schema.has(keyword)) {
      found.push(opaque(keyword, ...read()));
    }
  };
  add("not", () => [null, [sub("not")]]);
  add("if", () => [null, ["if", "then", "else"].map(sub)]);
  add("contains", () => [["minContains", "maxContains"].map(text), [sub("contains")]]);
  for (const keyword of ["dependencies", "dependentRequired", "dependentSchemas"]) {
    // Each dependency is a constraint of its own, so that a new version can drop it.
    for (const [name, each] of membersOf(schema.get(keyword))) {
      if (Array.isArray(each)) {
        for (const needed of each) {
          found.push(opaque(keyword, [name, needed], []));
        }
      } else {
        found.push(opaque(keyword, name, [compile(each)]));
      }
    }
  }
  for (const keyword of ["$dynamicRef", "$recursiveRef"]) {
    // The target depends on the path of evaluation, so no two of these are known to be equal.
    add(keyword, () => [nextId(), []]);
  }
  for (const keyword of ["unevaluatedProperties", "unevaluatedItems"]) {
    add(keyword, () => [null, [sub(keyword), ...siblings, ...found]]);
  }
  return found;
}
