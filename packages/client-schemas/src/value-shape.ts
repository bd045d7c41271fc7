// The JSON types that a schema allows at one place, for converting untyped text such as CSV.

/** `symbol` is a string that cannot be empty, such as the name of an enum's value. */
export type ValueKind =
  | "null"
  | "boolean"
  | "integer"
  | "number"
  | "string"
  | "symbol"
  | "array"
  | "object";

export interface ValueForm {
  readonly kind: ValueKind;
  /** The value is written as `{ [tag]: value }`, as in an Avro union of similar branches. */
  readonly tag?: string | undefined;
}

export interface ValueShape {
  readonly forms: readonly ValueForm[];
  /** Returns the shape of a property or an item; undefined if the schema does not describe it. */
  member(key: string | number): ValueShape | undefined;
}
