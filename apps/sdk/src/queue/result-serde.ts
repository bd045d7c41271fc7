// A handler may return nothing, which JSON cannot express. Such a result is stored as an empty value.

import {
  innerOfNullable,
  json,
  type Serde,
  type SerdeLike,
  toSerde,
  validate,
} from "../typed/serde.js";

/** A validator decides whether the result may be missing. Serdes of other formats stay as they are. */
export function resultSerde<In, Out>(like: SerdeLike<In, Out>): Serde<In, Out> {
  const serde = toSerde(like);
  const inner = innerOfNullable(like) ?? like;
  const isPlainJson = "serialize" in inner && inner.serialize === json().serialize;
  if (!(isPlainJson || "~standard" in inner)) {
    return serde;
  }
  const nothing = (): Out => ("~standard" in inner ? validate(inner, undefined) : undefined) as Out;
  return {
    serialize(data) {
      if (data !== undefined) {
        return serde.serialize(data);
      }
      nothing();
      return "";
    },
    deserialize: (bytes) => (bytes?.length === 0 ? nothing() : serde.deserialize(bytes)),
  };
}
