// The Protobuf codec of one message.

import { DataError } from "../encoding/data-error.js";
import type { PayloadReader, SchemaCodec, SchemaSource, Warn } from "../schema-serde.js";
import { type JsonMapping, type ProtoMessage, ProtoMessages } from "./proto-messages.js";
import { ProtoTypes } from "./proto-types.js";
import { readProtobuf } from "./read-protobuf.js";
import { writeProtobuf } from "./write-protobuf.js";

export { protoJson } from "./proto-json.js";
export { protoShape } from "./proto-shape.js";

const sameItems = (one: readonly number[], other: readonly number[]): boolean =>
  one.length === other.length && one.every((item, index) => item === other[index]);

/** `name` defaults to the file's first message. */
export function protobufCodec<In, Out>(
  source: SchemaSource,
  name: string | readonly number[] | undefined,
  json?: JsonMapping,
): SchemaCodec<In, Out> & { readonly message: ProtoMessage } {
  const types = new ProtoTypes(source);
  const indexes = typeof name === "string" ? types.indexesOf(name) : (name ?? [0]);
  const message = new ProtoMessages(types, json).at(indexes);
  return {
    source,
    indexes,
    message,
    write: (value) => writeProtobuf(message, value),
    readerOf(writer, warn) {
      const writerTypes = new ProtoTypes(writer);
      const checkPath = pathCheck(writerTypes, warn);
      let checked: readonly number[] = [];
      return (payload, path) => {
        if (checked.length === 0 || !sameItems(path, checked)) {
          // Field numbers alone would let one message pass for another.
          const written = writerTypes.messageAt(path).declaration.name;
          if (written !== message.name) {
            throw new DataError(`the record holds the message ${written}, not ${message.name}`);
          }
          checkPath(path);
          checked = path;
        }
        return readProtobuf(message, payload) as Out;
      };
    },
  };
}

/** Returns a reader for every message of a file. */
export function anyMessageReader(
  source: SchemaSource,
  json: JsonMapping,
  warn?: Warn,
): PayloadReader<unknown> {
  const types = new ProtoTypes(source);
  const messages = new ProtoMessages(types, json);
  const checkPath = pathCheck(types, warn);
  return (payload, path) => {
    const message = messages.at(path);
    checkPath(path);
    return readProtobuf(message, payload);
  };
}

/** Returns the function that warns of the first ambiguous path. The record cannot tell its writer. */
function pathCheck(types: ProtoTypes, warn: Warn | undefined): (path: readonly number[]) => void {
  let hasWarned = false;
  return (path) => {
    if (!hasWarned && path.length > 1 && types.isAmbiguous(path)) {
      hasWarned = true;
      warn?.(
        `a record is read as ${types.messageAt(path).fullName}, which is nested beside a map. That is wrong if Confluent's Python or Java serializer wrote it, because they count the map as a message: let such a producer register its own schema`,
      );
    }
  };
}
