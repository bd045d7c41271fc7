// The JSON types of an Avro type's values.

import { type AvroType, typeName } from "@millrace/schema-formats";
import type { ValueKind, ValueShape } from "../value-shape.js";
import { isWrapped } from "./avro-values.js";
import { logicalJsonOf } from "./logical-types.js";

const kinds: Readonly<Record<AvroType["kind"], ValueKind>> = {
  null: "null",
  boolean: "boolean",
  int: "integer",
  long: "integer",
  float: "number",
  double: "number",
  bytes: "string",
  string: "string",
  fixed: "symbol",
  enum: "symbol",
  array: "array",
  map: "object",
  record: "object",
  // A union cannot contain a union.
  union: "null",
};

function memberOf(type: AvroType, key: string | number): AvroType | undefined {
  if (type.kind === "record") {
    return type.fields.get(String(key))?.type;
  }
  return "element" in type ? type.element : undefined;
}

export function avroShape(type: AvroType): ValueShape {
  const branches = type.kind === "union" ? type.branches : [type];
  const hasTags = type.kind === "union" && isWrapped(type);
  return {
    forms: branches.map((branch) => {
      const { isDecimal, time } = logicalJsonOf(branch) ?? {};
      const isUuid = branch.kind === "string" && branch.logical?.name === "uuid";
      return {
        kind: isDecimal ? "number" : isUuid ? "symbol" : kinds[branch.kind],
        isDecimal,
        time,
        tag: hasTags && branch.kind !== "null" ? typeName(branch) : undefined,
      };
    }),
    names: branches.flatMap((branch) =>
      branch.kind === "record" ? [...branch.fields.keys()] : [],
    ),
    member(key) {
      const member = branches.map((branch) => memberOf(branch, key)).find(Boolean);
      return member && avroShape(member);
    },
  };
}
