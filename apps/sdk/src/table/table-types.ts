// Derives a table's serdes from the types of its keys and values.

import type { SchemaRegistry } from "@millrace/client-schemas";
import { withoutPrefix } from "@millrace/client-schemas";
import { keyOrdersFor } from "../typed/key-orders.js";
import { type PartSchema, topicPart } from "../typed/registered-serde.js";
import { type RegistryOptions, schemasOf } from "../typed/schema-ids.js";
import {
  InvalidDataError,
  json,
  present,
  type Serde,
  type SerdeLike,
  text,
} from "../typed/serde.js";
import type { TopicSerdes, TypedRecord } from "../typed/typed-record.js";
import { idOf } from "./rows.js";

export interface TableTypes<KeyIn, KeyOut, ValueIn, ValueOut> {
  /** A null value is a tombstone. */
  readonly serdes: TopicSerdes<KeyIn, KeyOut, ValueIn | null, ValueOut | null>;
  readonly schemas: readonly PartSchema[];
  /** Returns the id of a record's row: that of its serialized key, without a schema id. */
  idOfRecord(record: TypedRecord<KeyOut, unknown>): string;
}

export function tableTypes<KeyIn, KeyOut, ValueIn, ValueOut>(
  options: RegistryOptions & {
    readonly key?: SerdeLike<KeyIn, KeyOut> | undefined;
    readonly value?: SerdeLike<ValueIn, ValueOut> | undefined;
  },
  registry: SchemaRegistry,
): TableTypes<KeyIn, KeyOut, ValueIn, ValueOut> {
  const { key = text() as unknown as Serde<KeyIn, KeyOut>, value, register = false } = options;
  const keys = topicPart(key, { part: "key", register });
  const values = topicPart(value ?? (anyJson as Serde<ValueIn, ValueOut>), {
    part: "value",
    register,
  });
  return {
    schemas: schemasOf([keys, values], options),
    // Fetched bytes are views of a whole response, which a stored key or value must not keep alive.
    serdes: {
      registry,
      keyOrders: keyOrdersFor(key, registry),
      key: {
        serialize(data) {
          const content = keys.serde.serialize(data);
          if (content === null) {
            throw new InvalidDataError([{ message: "a table's key cannot be null" }]);
          }
          return content;
        },
        deserialize: (bytes, record) =>
          keys.serde.deserialize(new Uint8Array(present(bytes)), record),
      },
      value: {
        serialize: (data) => (data === null ? null : values.serde.serialize(data)),
        deserialize: (bytes, record) =>
          bytes && values.serde.deserialize(new Uint8Array(bytes), record),
      },
    },
    idOfRecord(record) {
      if (keys.bare !== undefined) {
        return idOf(keys.bare.serialize(record.key as unknown as KeyIn) ?? "");
      }
      const bytes = present(record.untyped.key);
      return idOf("~standard" in key ? withoutPrefix(bytes) : bytes);
    },
  };
}

const plainJson = json();

/** The default value: JSON, with or without a schema id in front. */
const anyJson: Serde<unknown> = {
  serialize: plainJson.serialize,
  deserialize: (bytes) => plainJson.deserialize(withoutPrefix(present(bytes))),
};
