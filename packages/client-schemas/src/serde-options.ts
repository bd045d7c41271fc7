// The checks that `avro()` and `protobuf()` share.

import { type ConfigOf, listOf, readOptions, rule, withDefault } from "@millrace/client-core";
import { MillraceError, reasonOf } from "@millrace/protocol";
import type { ReferencedSchema, SchemaCodec, SchemaSerde } from "./schema-serde.js";

const reference = rule<ReferencedSchema>("{ name, schema } with the schema's text", (value) => {
  const { name, schema } = Object(value);
  return typeof name === "string" && typeof schema === "string";
});
const shared = { references: withDefault<readonly ReferencedSchema[]>(listOf(reference), []) };

export function readSerdeOptions<Table extends Parameters<typeof readOptions>[1]>(
  options: object,
  table: Table,
): ConfigOf<Table & typeof shared> {
  return readOptions(options, { ...table, ...shared });
}

export function createSerde<In, Out>(
  name: string,
  compile: () => SchemaCodec<In, Out>,
): SchemaSerde<In, Out> {
  try {
    return { "~codec": compile() };
  } catch (cause) {
    const message = `${name}(): the schema is invalid: ${reasonOf(cause)}`;
    throw new MillraceError("INVALID_ARGUMENT", message, { cause });
  }
}
