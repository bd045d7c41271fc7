/**
 * The client of Millrace's schema registry.
 * @packageDocumentation
 */

export { DataError } from "./encoding/data-error.js";
export { jsonProblem } from "./internal/json-problem.js";
export { latestVersion, loadPartEncoder, type PartEncoder } from "./internal/part-encoder.js";
export {
  type DecodedPart,
  messagePathOf,
  RecordDecoder,
  subjectOf,
} from "./internal/record-decoder.js";
export { schemaText } from "./internal/schema-text.js";
export type {
  CompatibilityLevel,
  CompatibilityResult,
  Schema,
  SchemaReference,
  SchemaType,
  SchemaVersion,
} from "./schema.js";
export { compatibilityLevels } from "./schema.js";
export {
  idHeaderName,
  type RecordPart,
  readSchemaId,
  SchemaStamp,
  withoutPrefix,
  withPrefix,
} from "./schema-id.js";
export { SchemaLease } from "./schema-lease.js";
export { isNotFound, type RegistryCallOptions, SchemaRegistry } from "./schema-registry.js";
export type { IdPlace, ReferencedSchema, SchemaSerde } from "./schema-serde.js";
export {
  type PayloadReader,
  referencesInOrder,
  type SchemaCodec,
  type SchemaSource,
} from "./schema-serde.js";
export { fetchSource, findVersion, schemaWarner } from "./schema-sources.js";
export type { ValueForm, ValueKind, ValueShape } from "./value-shape.js";
