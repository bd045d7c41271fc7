// The Protobuf codec of one message.

import { DataError } from "../encoding/data-error.js";
import type { Origin } from "../encoding/scalars.js";
import type { PayloadReader, SchemaCodec, SchemaSource } from "../schema-serde.js";
import { ProtoFile } from "./proto-file.js";
import { readProtobuf } from "./read-protobuf.js";
import { writeProtobuf } from "./write-protobuf.js";

/** `name` defaults to the file's first message. */
export function protobufCodec<In, Out>(
  source: SchemaSource,
  name: string | undefined,
  origin: Origin,
): SchemaCodec<In, Out> {
  const file = new ProtoFile(source);
  const indexes = name === undefined ? [0] : file.indexesOf(name);
  const message = file.messageAt(indexes);
  return {
    source,
    indexes,
    write: (value) => writeProtobuf(message, value, { origin, depth: 0 }),
    readerOf(writer) {
      const writerFile = new ProtoFile(writer);
      return (payload, path) => {
        // Field numbers alone would let one message pass for another.
        const written = writerFile.messageAt(path).name;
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
  const file = new ProtoFile(source);
  return (payload, path) => readProtobuf(file.messageAt(path), payload);
}
