// Converts between JSON text and a schema's encoding, for tools that know no schema in advance.
// Each format's code is loaded on first use.

import { textBytes } from "@millrace/client-core";
import { ByteReader } from "../encoding/byte-reader.js";
import { exactJson, parseExactJson } from "../encoding/exact-json.js";
import { wellFormed } from "../encoding/scalars.js";
import type { PayloadReader, SchemaSource, Warn } from "../schema-serde.js";
import type { ValueShape } from "../value-shape.js";

export interface JsonCodec {
  readonly indexes?: readonly number[] | undefined;
  /** The types that `fromJson` takes. Undefined for a JSON Schema. */
  readonly shape?: ValueShape | undefined;
  /** Does not validate against a JSON Schema. @throws DataError, SyntaxError */
  readonly fromJson: (text: string) => Uint8Array;
  /** @throws DataError, SyntaxError */
  readonly toJson: PayloadReader<string>;
}

/** `message` names the Protobuf message that `fromJson` writes. */
export async function loadJsonCodec(
  source: SchemaSource,
  message?: string | readonly number[],
  warn?: Warn,
): Promise<JsonCodec> {
  if (source.schemaType === "AVRO") {
    const { avroCodec, avroShape } = await import("../avro/avro-codec.js");
    const codec = avroCodec(source, "json");
    const read = codec.readerOf(source);
    return {
      shape: avroShape(codec.type),
      fromJson: (text) => codec.write(parseExactJson(text)),
      toJson: (payload, indexes) => exactJson(read(payload, indexes)),
    };
  }
  if (source.schemaType === "PROTOBUF") {
    const { anyMessageReader, protobufCodec, protoJson, protoShape } = await import(
      "../protobuf/protobuf-codec.js"
    );
    const codec = protobufCodec(source, message, protoJson);
    const read = anyMessageReader(source, protoJson, warn);
    return {
      indexes: codec.indexes,
      shape: protoShape(codec.message),
      fromJson: (text) => codec.write(parseExactJson(text)),
      toJson: (payload, indexes) => exactJson(read(payload, indexes)),
    };
  }
  return {
    fromJson: (text) => textBytes(wellFormed(text)),
    toJson(payload) {
      const text = new ByteReader(payload).text(payload.length);
      JSON.parse(text);
      return text;
    },
  };
}
