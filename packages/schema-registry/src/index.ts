/**
 * The schema registry: Confluent's REST operations over a replicated state machine, for Avro, JSON
 * Schema and Protobuf. Pure: no I/O, and no clock of its own.
 * @packageDocumentation
 */

export { isChange, type OperationName, operationNames } from "./operations/operations.js";
export {
  answerWithoutLog,
  Registry,
  type RegistryRequest,
  type RegistryResponse,
  type RegistryRuntime,
} from "./registry.js";
export { RegistryError } from "./registry-error.js";
export { SchemaImport } from "./schema-import.js";
export { subjectName } from "./state/subject-names.js";
