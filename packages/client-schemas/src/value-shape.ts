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
  /** The integer counts days since 1970, as Avro's logical type `date` does. */
  readonly isDate?: boolean | undefined;
}

export interface ValueShape {
  readonly forms: readonly ValueForm[];
  /** The properties that the schema names. */
  readonly names: readonly string[];
  /** Returns the shape of a property or an item; undefined if the schema does not describe it. */
  member(key: string | number): ValueShape | undefined;
}
