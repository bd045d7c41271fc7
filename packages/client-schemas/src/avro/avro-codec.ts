// The Avro codec of one schema.

import { type AvroType, finish, type ParsedAvro, parseAvro } from "@millrace/schema-formats";
import { parsing } from "../encoding/data-error.js";
import type { Origin } from "../encoding/scalars.js";
import {
  type PayloadReader,
  parseWithReferences,
  type SchemaCodec,
  type SchemaSource,
} from "../schema-serde.js";
import { avroReader } from "./read-avro.js";
import { avroWriter } from "./write-avro.js";

export { avroShape } from "./avro-shape.js";

/** @throws DataError */
function avroTypeOf(source: SchemaSource): AvroType {
  // A program may list references side by side, each using those before it.
  let earlier: ParsedAvro[] = [];
  return parsing(() =>
    parseWithReferences<ParsedAvro>(source, (text, references) => {
      const parsed = finish(parseAvro(text, [...earlier, ...references.values()], true));
      earlier = [parsed];
      return parsed;
    }),
  ).root;
}

export function avroCodec<In, Out>(
  source: SchemaSource,
  origin: Origin,
): SchemaCodec<In, Out> & { readonly type: AvroType } {
  const type = avroTypeOf(source);
  return {
    source,
    type,
    write: avroWriter(type, origin),
    readerOf: (writer) =>
      avroReader({ writer: avroTypeOf(writer), reader: type }, origin) as PayloadReader<Out>,
  };
}
