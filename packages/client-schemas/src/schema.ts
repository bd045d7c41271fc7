// Schemas as the registry stores them.

/** The formats that the registry knows. `JSON` is JSON Schema. */
export type SchemaType = "AVRO" | "JSON" | "PROTOBUF";

export const compatibilityLevels = [
  "BACKWARD",
  "BACKWARD_TRANSITIVE",
  "FORWARD",
  "FORWARD_TRANSITIVE",
  "FULL",
  "FULL_TRANSITIVE",
  "NONE",
] as const;

/** The rule that a subject's next version must meet. */
export type CompatibilityLevel = (typeof compatibilityLevels)[number];

/** A registered schema that another schema uses. */
export interface SchemaReference {
  /** Avro: the type's full name. Protobuf: the imported path. JSON Schema: the `$ref`. */
  readonly name: string;
  readonly subject: string;
  readonly version: number;
}

/** A schema's text, with its format and its references. */
export interface Schema {
  readonly schemaType: SchemaType;
  readonly schema: string;
  readonly references?: readonly SchemaReference[] | undefined;
}

/** One version of a subject. */
export interface SchemaVersion extends Schema {
  readonly subject: string;
  readonly version: number;
  /** The id that records carry in front of their data. */
  readonly id: number;
  /** The id that records carry in a header. */
  readonly guid: string;
}

/** The result of a compatibility check. */
export interface CompatibilityResult {
  readonly isCompatible: boolean;
  /** The reasons for an incompatibility. */
  readonly messages: readonly string[];
}
