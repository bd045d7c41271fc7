// Whether a field's default is a value of its type. A reader cannot use any other default.

import { type AvroType, every, type Json, JsonNumber, type Work } from "@millrace/schema-formats";
import type { Budget } from "../format.js";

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
      // JSON has no literal for these numbers.
      return (
        value instanceof JsonNumber ||
        (typeof value === "string" && /^(NaN|-?Infinity)$/.test(value))
      );
    case "bytes":
    case "string":
      return typeof value === "string";
    case "fixed":
      return typeof value === "string" && value.length === type.size;
    case "enum":
      budget.spend(type.symbols.length >> 6);
      return typeof value === "string" && type.symbols.includes(value);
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
