// The Protobuf codec of one message.

import { DataError } from "../encoding/data-error.js";
import type { Origin } from "../encoding/scalars.js";
import type { PayloadReader, SchemaCodec, SchemaSource } from "../schema-serde.js";
import { type ProtoMessage, ProtoMessages } from "./proto-messages.js";
import { ProtoTypes } from "./proto-types.js";
import { readProtobuf } from "./read-protobuf.js";
import { writeProtobuf } from "./write-protobuf.js";

export { protoShape } from "./proto-shape.js";

/** `name` defaults to the file's first message. */
export function protobufCodec<In, Out>(
  source: SchemaSource,
  name: string | undefined,
  origin: Origin,
): SchemaCodec<In, Out> & { readonly message: ProtoMessage } {
  const types = new ProtoTypes(source);
  const indexes = name === undefined ? [0] : types.indexesOf(name);
  const message = new ProtoMessages(types, origin).at(indexes);
  return {
    source,
    indexes,
    message,
    write: (value) => writeProtobuf(message, value, { origin, depth: 0 }),
    readerOf(writer) {
      const writerTypes = new ProtoTypes(writer);
      return (payload, path) => {
        // Field numbers alone would let one message pass for another.
        const written = writerTypes.messageAt(path).declaration.name;
        if (written !== message.name) {
          throw new DataError(`the record holds the message ${written}, not ${message.name}`);
        }
        return readProtobuf(message, payload) as Out;
      };
    },
  };
}

/** Returns a reader for every message of a file. */
export function anyMessageReader(source: SchemaSource): PayloadReader<unknown> {
  const messages = new ProtoMessages(new ProtoTypes(source), "json");
  return (payload, path) => readProtobuf(messages.at(path), payload);
}
