/**
 * The schema registry: Confluent's REST operations over a replicated state machine, for Avro, JSON
 * Schema and Protobuf. Pure: no I/O, and no clock of its own.
 * @packageDocumentation
 */

export { compilePattern } from "./formats/json-schema/compile-pattern.js";
export { loadJsonValidation } from "./formats/json-schema/load-validation.js";
export { isChange, type OperationName, operationNames } from "./operations/operations.js";
export {
  answerWithoutLog,
  Registry,
  type RegistryRequest,
  type RegistryResponse,
} from "./registry.js";
export { RegistryError } from "./registry-error.js";
export { SchemaImport } from "./schema-import.js";
export { SchemaMerge } from "./schema-merge.js";
export { contentOf } from "./state/fields.js";
export type { Fields, Version } from "./state/records.js";
export { contextPrefixOf, subjectName } from "./state/subject-names.js";
