// The Avro codec of one schema.

import type { Origin } from "../encoding/scalars.js";
import type { SchemaCodec, SchemaSource } from "../schema-serde.js";
import { parseAvro } from "./avro-type.js";
import { readAvro } from "./read-avro.js";
import { writeAvro } from "./write-avro.js";

export function avroCodec<In, Out>(source: SchemaSource, origin: Origin): SchemaCodec<In, Out> {
  const type = parseAvro(source);
  return {
    source,
    write: (value) => writeAvro(type, value, origin),
    readerOf(writer) {
      const writerType = parseAvro(writer);
      return (payload) => readAvro(payload, writerType, type) as Out;
    },
  };
}
