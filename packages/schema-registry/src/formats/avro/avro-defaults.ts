// Whether a field's default is a value of its type. A reader cannot use any other default.

import type { Budget } from "../format.js";
import { type Json, JsonNumber } from "../json-text.js";
import { every, type Work } from "../work.js";
import type { AvroType } from "./avro-type.js";

const isInteger = (value: Json | undefined, bits: number): boolean =>
  value instanceof JsonNumber &&
  /^-?\d{1,19}$/.test(value.text) &&
  BigInt.asIntN(bits, BigInt(value.text)) === BigInt(value.text);

export function* isValueOf(type: AvroType, value: Json | undefined, budget: Budget): Work<boolean> {
  const fits = (inner: AvroType, item: Json | undefined): Work<boolean> =>
    budget.descend(isValueOf(inner, item, budget));
  switch (type.kind) {
    case "null":
      return value === null;
    case "boolean":
      return typeof value === "boolean";
    case "int":
      return isInteger(value, 32);
    case "long":
      return isInteger(value, 64);
    case "float":
    case "double":
      return value instanceof JsonNumber;
    case "bytes":
    case "string":
      return typeof value === "string";
    case "fixed":
      return typeof value === "string" && value.length === type.size;
    case "enum":
      return typeof value === "string" && type.symbols.has(value);
    case "array":
      return Array.isArray(value) && (yield* every(value, (item) => fits(type.element, item)));
    case "map":
      return (
        value instanceof Map && (yield* every(value.values(), (item) => fits(type.element, item)))
      );
    case "union":
      // Avro 1.12 allows any branch, but earlier readers accept only the first.
      return type.branches[0] !== undefined && (yield* fits(type.branches[0], value));
    case "record":
      return (
        value instanceof Map &&
        (yield* every(type.fields.values(), (field) =>
          fits(field.type, value.has(field.name) ? value.get(field.name) : field.default),
        ))
      );
  }
}
