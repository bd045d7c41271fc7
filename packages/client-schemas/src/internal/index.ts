/**
 * Names that only Millrace's own packages use. They may change in any release.
 * @packageDocumentation
 */
export { DataError } from "../encoding/data-error.js";
export { compatibilityLevels } from "../schema.js";
export {
  idHeaderName,
  type RecordPart,
  readSchemaId,
  type SchemaId,
  SchemaStamp,
  withoutPrefix,
  withPrefix,
} from "../schema-id.js";
export { SchemaLease } from "../schema-lease.js";
export { isNotFound } from "../schema-registry.js";
export {
  type PayloadReader,
  referencesInOrder,
  type SchemaCodec,
  type SchemaSource,
} from "../schema-serde.js";
export { fetchSource, findVersion, schemaWarner } from "../schema-sources.js";
export type { ValueForm, ValueKind, ValueShape } from "../value-shape.js";
export { jsonProblem } from "./json-problem.js";
export { latestVersion, loadPartEncoder, type PartEncoder } from "./part-encoder.js";
export { type DecodedPart, RecordDecoder, subjectOf } from "./record-decoder.js";
export { schemaText } from "./schema-text.js";
