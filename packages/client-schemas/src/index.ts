/**
 * The client of Millrace's schema registry.
 * @packageDocumentation
 */
export type {
  CompatibilityLevel,
  CompatibilityResult,
  Schema,
  SchemaReference,
  SchemaType,
  SchemaVersion,
} from "./schema.js";
export { type RegistryCallOptions, SchemaRegistry } from "./schema-registry.js";
export type { IdPlace, ReferencedSchema, SchemaSerde } from "./schema-serde.js";
