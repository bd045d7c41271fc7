// The JavaScript values of Avro's unions and defaults.

import {
  type AvroType,
  type Json,
  JsonNumber,
  typeName,
  type UnionType,
} from "@millrace/schema-formats";
import { DataError, deeper } from "../encoding/data-error.js";
import { plainOf } from "../encoding/exact-json.js";

/** Types with the same appearance cannot be told apart in JSON. */
const appearances: Partial<Record<AvroType["kind"], string>> = {
  int: "number",
  long: "number",
  float: "number",
  double: "number",
  bytes: "string",
  fixed: "string",
  enum: "string",
  map: "record",
};

export const appearanceOf = ({ kind }: AvroType): string => appearances[kind] ?? kind;

const wrappedUnions = new WeakMap<UnionType, boolean>();

/** Returns whether values are `{ branchName: value }`, because two branches look alike. */
export function isWrapped(union: UnionType): boolean {
  let known = wrappedUnions.get(union);
  if (known === undefined) {
    known = new Set(union.branches.map(appearanceOf)).size < union.branches.length;
    wrappedUnions.set(union, known);
  }
  return known;
}

const wrap = (union: UnionType, branch: AvroType, value: unknown): unknown =>
  branch.kind !== "null" && isWrapped(union) ? { [typeName(branch)]: value } : value;

function unfit(type: AvroType): never {
  throw new DataError(`the schema's default is no ${typeName(type)}`);
}

function longOf(type: AvroType, json: Json | undefined): bigint {
  try {
    return BigInt(plainOf(json) as number | bigint);
  } catch {
    return unfit(type);
  }
}

/**
 * Converts a default from Avro's JSON form. Each call returns a new value.
 * @throws DataError, since the registry checks only the defaults that compatibility depends on
 */
export function defaultOf(type: AvroType, json: Json | undefined, depth = 0): unknown {
  const inner = (member: AvroType, value: Json | undefined): unknown =>
    defaultOf(member, value, deeper(depth));
  switch (type.kind) {
    case "long":
      return longOf(type, json);
    case "float":
    case "double":
      return json instanceof JsonNumber ? json.value : Number(json);
    case "bytes":
    case "fixed":
      return typeof json === "string"
        ? Uint8Array.from(json, (character) => character.charCodeAt(0))
        : unfit(type);
    case "array":
      return Array.isArray(json) ? json.map((item) => inner(type.element, item)) : unfit(type);
    case "map":
      return json instanceof Map
        ? Object.fromEntries([...json].map(([key, item]) => [key, inner(type.element, item)]))
        : unfit(type);
    case "record": {
      const given = json instanceof Map ? json : unfit(type);
      return Object.fromEntries(
        [...type.fields].map(([name, field]) => [
          name,
          inner(field.type, given.has(name) ? given.get(name) : field.default),
        ]),
      );
    }
    case "union": {
      const appearance = appearanceOfValue(plainOf(json));
      const branch =
        type.branches.find((each) => appearanceOf(each) === appearance) ??
        // JSON spells NaN and the infinities as strings.
        type.branches.find(({ kind }) => appearance === "string" && /float|double/.test(kind));
      return branch === undefined ? plainOf(json) : wrap(type, branch, inner(branch, json));
    }
    default:
      return plainOf(json);
  }
}

/** Returns the appearance of the types that could hold a value. */
export function appearanceOfValue(value: unknown): string {
  if (value === null || value === undefined) {
    return "null";
  }
  if (typeof value === "object" && !(value instanceof JsonNumber)) {
    return Array.isArray(value) ? "array" : ArrayBuffer.isView(value) ? "string" : "record";
  }
  return typeof value === "bigint" || typeof value === "object" ? "number" : typeof value;
}
