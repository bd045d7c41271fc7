// The JSON types that a schema allows at one place, for converting untyped text such as CSV.

/** `symbol` is a string that cannot be empty, such as the name of an enum's value. */
export type ValueKind =
  "null" | "boolean" | "integer" | "number" | "string" | "symbol" | "array" | "object";

/** Describes an integer that counts time, as Avro's logical types `date` and `timestamp-millis` do. */
export interface TimeForm {
  /** Describes the text that `countOf` takes. */
  readonly expected: string;
  /** The integer counts days since 1970. */
  readonly isDate: boolean;
  /** Returns undefined for any other text. */
  countOf(text: string): bigint | undefined;
}

export interface ValueForm {
  readonly kind: ValueKind;
  /** The value is written as `{ [tag]: value }`, as in an Avro union of similar branches. */
  readonly tag?: string | undefined;
  /** The number is exact, and is written as a string. */
  readonly isDecimal?: boolean | undefined;
  readonly time?: TimeForm | undefined;
}

export interface ValueShape {
  readonly forms: readonly ValueForm[];
  /** The properties that the schema names. */
  readonly names: readonly string[];
  /** Returns the shape of a property or an item; undefined if the schema does not describe it. */
  member(key: string | number): ValueShape | undefined;
}
