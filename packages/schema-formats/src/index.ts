/**
 * The parsers that Millrace's schema registry and clients share. Applications do not need them.
 * @packageDocumentation
 */

export {
  type AvroField,
  type AvroType,
  type EnumType,
  type LogicalType,
  promotions,
  type RecordType,
  typeName,
  type UnionType,
} from "./avro/avro-type.js";
export { type ParsedAvro, parseAvro } from "./avro/parse-avro.js";
export {
  alphabetically,
  type Json,
  JsonNumber,
  type JsonObject,
  parseJson,
  printJson,
  writeJson,
} from "./json/json-text.js";
export { DEPTH_MAX, NAME_LENGTH_MAX } from "./limits.js";
export { builtInFiles } from "./protobuf/built-in-files.js";
export { linkProto } from "./protobuf/link-proto.js";
export {
  asMap,
  type Definition,
  type LinkedExtension,
  type LinkedField,
  type LinkedFile,
} from "./protobuf/linked-file.js";
export { parseProto } from "./protobuf/parse-proto.js";
export {
  type Container,
  type Declaration,
  type Enum,
  type Extension,
  type Field,
  type Import,
  isMapEntry,
  type Message,
  type Method,
  type Option,
  type ProtoFile,
  type Range,
  type Reserving,
  scalarTypes,
} from "./protobuf/proto-file.js";
export { isString, Tokens } from "./protobuf/tokens.js";
export { SchemaError } from "./schema-error.js";
export { every, finish, inSlices, type Work } from "./work.js";
