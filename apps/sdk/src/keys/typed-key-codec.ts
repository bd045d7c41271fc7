// The codec for a key of a typed topic.

import type { ConsumerRecord } from "@millrace/client-consumer";
import type { Warn } from "@millrace/client-core";
import { quoteInput } from "@millrace/client-core";
import { isMillraceError, MillraceError } from "@millrace/protocol";
import { fieldOrdersOf } from "../typed/key-orders.js";
import { type SerdeLike, toSerde } from "../typed/serde.js";
import { readTyped } from "../typed/typed-consumer.js";
import { serializedKey, type TypedParts } from "../typed/typed-key.js";
import {
  issuesOf,
  serialize,
  type TypedProducerRecord,
  type TypedRecord,
} from "../typed/typed-record.js";
import type { KeyCodec } from "./key-codec.js";

export function typedCodec<KeyIn, KeyOut, ValueIn, ValueOut>(
  parts: TypedParts<KeyIn, KeyOut, ValueIn, ValueOut>,
  given: KeyIn,
): KeyCodec<TypedRecord<KeyOut, ValueOut>> {
  const { ids, name: topic, serdes } = parts;
  const key = serializedKey(parts, given);
  const withKey = { ...serdes, key: { ...serdes.key, serialize: () => key } };
  const orders = serdes.keyOrders ? fieldOrdersOf(given) : [];
  return {
    topic,
    key,
    ids,
    encode(record) {
      const typed = record as unknown as TypedProducerRecord<unknown, ValueIn>;
      const encoded = serialize(topic, withKey, typed);
      // A tombstone may delete a key that is stored with the wrong order.
      if (encoded.value !== null) {
        serdes.keyOrders?.demand(topic, orders);
      }
      return encoded;
    },
    decode: (record, onInvalid) =>
      readTyped(record, { serdes, onInvalid }).catch((error: unknown) => {
        throw onInvalid === "fail" ? namingKey(error, record) : error;
      }),
  };
}

/** @param key one that its codec has accepted */
export function warnOfFieldOrder(
  codec: SerdeLike<never, unknown> | undefined,
  key: unknown,
  warn: Warn,
): void {
  if (
    typeof key === "object" &&
    codec &&
    toSerde(codec).encoding === "json" &&
    fieldOrdersOf(key).length > 0
  ) {
    warn(
      "key: an object as a JSON key is another key if its fields come in another order; for a new topic, join the fields to a text() key, or use an array",
      "the stored keys stay as they are",
    );
  }
}

function namingKey(error: unknown, record: ConsumerRecord): unknown {
  if (!isMillraceError(error) || issuesOf(error) === undefined) {
    return error;
  }
  const key = record.keyText() ?? "";
  const message = `${error.reason}. The record has the key ${quoteInput(key)}; a key's read, latest and watch pass over it with onInvalid: "skip"`;
  const { cause, details } = error;
  return new MillraceError("INVALID_RECORD", message, {
    cause,
    details: { ...details, key },
    fatal: false,
    retriable: false,
  });
}
