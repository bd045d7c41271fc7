/**
 * Protobuf for typed topics.
 * @packageDocumentation
 */

import { optional, readArgument, textOf } from "@millrace/client-core";
import type { ReferencedSchema, SchemaSerde } from "../schema-serde.js";
import { createSerde, readSerdeOptions } from "../serde-options.js";
import { protobufCodec } from "./protobuf-codec.js";

/** Options of {@link protobuf}. */
export interface ProtobufOptions {
  /** The message's name. Default: the file's first message. */
  readonly message?: string | undefined;
  /** The imported files, except the registry's built-in files. */
  readonly references?: readonly ReferencedSchema[] | undefined;
}

/**
 * Protobuf in Confluent's wire format. The schema is the text of a `.proto` file, and fields have
 * the names that it gives them. A 64-bit integer is read as a `bigint`, and an enum as its name.
 * @throws MillraceError `INVALID_ARGUMENT` for an invalid schema
 */
export function protobuf<In = unknown, Out = In>(
  schema: string,
  options: ProtobufOptions = {},
): SchemaSerde<In, Out> {
  const text = readArgument(schema, "schema", textOf("the text of a .proto file"));
  const { message, references } = readSerdeOptions(options, {
    message: optional(textOf("a message's name")),
  });
  return createSerde("protobuf", () =>
    protobufCodec({ schemaType: "PROTOBUF", schema: text, references }, message),
  );
}
