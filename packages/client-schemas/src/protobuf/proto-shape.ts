// The JSON types of a Protobuf message's fields.

import type { ValueKind, ValueShape } from "../value-shape.js";
import type { ProtoField, ProtoMessage } from "./proto-messages.js";

function kindsOf({ isRepeated, keyType, oneof, type }: ProtoField): readonly ValueKind[] {
  if (isRepeated || keyType !== undefined) {
    return [isRepeated ? "array" : "object"];
  }
  if ("fields" in type) {
    return type.wellKnown?.kinds ?? ["object"];
  }
  // An empty string would choose its branch of a oneof.
  return type.kinds.map((kind) => (kind === "string" && oneof !== undefined ? "symbol" : kind));
}

export const protoShape = ({ byJsonName, fields, wellKnown }: ProtoMessage): ValueShape => ({
  forms: (wellKnown?.kinds ?? (["object"] as const)).map((kind) => ({ kind })),
  names: wellKnown ? [] : [...fields.keys()],
  member(key) {
    const field = fields.get(String(key)) ?? byJsonName.get(String(key));
    return (
      field && {
        forms: kindsOf(field).map((kind) => ({ kind })),
        names: [],
        member: () => undefined,
      }
    );
  },
});
