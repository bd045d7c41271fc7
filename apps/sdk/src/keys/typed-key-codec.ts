// The codec for a key of a typed topic.

import type { Duration } from "@millrace/client-core";
import { readTyped } from "../typed/typed-consumer.js";
import { serializedKey, type TypedParts } from "../typed/typed-key.js";
import { serialize, type TypedProducerRecord, type TypedRecord } from "../typed/typed-record.js";
import type { KeyCodec } from "./key-codec.js";

export function typedCodec<KeyIn, KeyOut, ValueIn, ValueOut>(
  parts: TypedParts<KeyIn, KeyOut, ValueIn, ValueOut>,
  given: KeyIn,
): KeyCodec<TypedRecord<KeyOut, ValueOut>> {
  const { ids, name: topic, serdes } = parts;
  const key = serializedKey(parts, given);
  const withKey = { ...serdes, key: { ...serdes.key, serialize: () => key } };
  return {
    topic,
    key,
    ids,
    encode: (record) =>
      serialize(
        topic,
        withKey,
        record as unknown as TypedProducerRecord<unknown, ValueIn, Duration>,
      ),
    decode: async (record) =>
      (await readTyped(record, { serdes, onInvalid: "fail" })) as TypedRecord<KeyOut, ValueOut>,
  };
}
