/**
 * `millrace/protobuf`: Protobuf keys and values for typed topics.
 * @packageDocumentation
 */
export { type ProtobufOptions, protobuf } from "@millrace/client-schemas/protobuf";
