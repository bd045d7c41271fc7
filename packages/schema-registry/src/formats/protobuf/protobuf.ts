// The Protobuf format: a .proto text, or a file descriptor in base64.

import type { Format, ParsedSchema } from "../format.js";
import { ProtoComparison } from "./compare-proto.js";
import { decodeDescriptor, encodeDescriptor, isDescriptor } from "./descriptor.js";
import { fromDescriptor } from "./from-descriptor.js";
import { type LinkedFile, linkProto } from "./link-proto.js";
import { parseProto } from "./parse-proto.js";
import { printProto } from "./print-proto.js";
import { toDescriptor } from "./to-descriptor.js";

interface ProtobufSchema extends ParsedSchema {
  readonly linked: LinkedFile;
}

export const protobuf: Format<ProtobufSchema> = {
  parse(text, references) {
    const descriptor = isDescriptor(text) ? text : undefined;
    const file = parseProto(
      descriptor === undefined ? text : printProto(fromDescriptor(decodeDescriptor(descriptor))),
    );
    const imports = new Map([...references].map(([name, each]) => [name, each.linked]));
    const linked = linkProto(file, imports);
    return {
      linked,
      descriptor,
      canonical: printProto(file),
      normalized: () => printProto(linked.qualified, true),
      serialized: () => encodeDescriptor(toDescriptor(linked)),
    };
  },

  compare(reader, writer, budget) {
    const comparison = new ProtoComparison(budget);
    comparison.compare(reader.linked, writer.linked);
    return comparison.found;
  },
};
