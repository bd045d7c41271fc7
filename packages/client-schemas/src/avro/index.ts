/**
 * Avro for typed topics.
 * @packageDocumentation
 */

import { exactJson } from "../encoding/exact-json.js";
import type { ReferencedSchema, SchemaSerde } from "../schema-serde.js";
import { createSerde, readSerdeOptions } from "../serde-options.js";
import { avroCodec } from "./avro-codec.js";

/** Options of {@link avro}. */
export interface AvroOptions {
  /** The named types that the schema uses and does not define. */
  readonly references?: readonly ReferencedSchema[] | undefined;
}

/**
 * Avro in Confluent's wire format. The schema is an object or its JSON text. Records of other
 * schema versions are resolved to this one. A `long` is read as a `bigint`.
 * @throws MillraceError `INVALID_ARGUMENT` for an invalid schema
 */
export function avro<In = unknown, Out = In>(
  schema: string | object,
  options: AvroOptions = {},
): SchemaSerde<In, Out> {
  const { references } = readSerdeOptions(options, {});
  // A bare name such as "string" is a schema, too.
  const isJsonText = typeof schema === "string" && /^\s*["[{/]/.test(schema);
  const text = isJsonText ? schema.trim() : exactJson(schema);
  return createSerde("avro", () =>
    avroCodec({ schemaType: "AVRO", schema: text, references }, "program"),
  );
}
