// A handler may return nothing, which JSON cannot express. Such a result is stored as an empty value.

import {
  innerOfNullable,
  type Serde,
  type SerdeLike,
  toOutcomeSerde,
  validate,
} from "../typed/serde.js";

/** Only a validator can allow a missing result. With `json<T>()`, a forgotten `return` must fail. */
export function resultSerde<In, Out>(like: SerdeLike<In, Out>): Serde<In, Out> {
  const serde = toOutcomeSerde(like);
  const inner = innerOfNullable(like) ?? like;
  if (!("~standard" in inner)) {
    return serde;
  }
  const nothing = (): Out => validate(inner, undefined) as Out;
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
