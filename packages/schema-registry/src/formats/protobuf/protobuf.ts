// The Protobuf format: a .proto text, or a file descriptor in base64.

import { type LinkedFile, linkProto, parseProto, type Work } from "@millrace/schema-formats";
import type { Format, ParsedSchema } from "../format.js";
import { ProtoComparison } from "./compare-proto.js";
import { decodeDescriptor, encodeDescriptor, isDescriptor } from "./descriptor.js";
import { fromDescriptor } from "./from-descriptor.js";
import { hasCountedEntries, withMaps } from "./map-entries.js";
import { printProto } from "./print-proto.js";
import { toDescriptor } from "./to-descriptor.js";

interface ProtobufSchema extends ParsedSchema {
  readonly linked: LinkedFile;
}

function* textOf(descriptor: string): Work<string> {
  const decoded = decodeDescriptor(descriptor);
  yield;
  const file = withMaps(fromDescriptor(decoded), true);
  yield;
  return printProto(file);
}

export const protobuf: Format<ProtobufSchema> = {
  *parse(text, references) {
    const descriptor = isDescriptor(text) ? text : undefined;
    const file = yield* parseProto(descriptor === undefined ? text : yield* textOf(descriptor));
    yield;
    const imports = new Map([...references].map(([name, each]) => [name, each.linked]));
    const linked = linkProto(file, imports);
    yield;
    return {
      linked,
      descriptor,
      canonical: printProto(file),
      withoutMapEntries: () =>
        hasCountedEntries(file) ? printProto(withMaps(file, false)) : undefined,
      *normalized() {
        yield;
        return printProto(linked.qualified, true);
      },
      *serialized() {
        const fields = toDescriptor(linked);
        yield;
        return encodeDescriptor(fields);
      },
    };
  },

  *compare(reader, writer, budget) {
    const comparison = new ProtoComparison(budget);
    yield* comparison.compare(reader.linked, writer.linked);
    return comparison.found;
  },
};
