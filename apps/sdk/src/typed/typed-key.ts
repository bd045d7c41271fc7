// The stored bytes of a typed key, by which a broker finds its records.

import { keyRule } from "@millrace/client-consumer";
import { readArgument, refusal } from "@millrace/client-core";
import type { SchemaIds } from "./schema-ids.js";
import { serialize, type TopicSerdes, type TypedProducerRecord } from "./typed-record.js";

/** The parts of a typed topic or of a table. */
export interface TypedParts<KeyIn, KeyOut, ValueIn, ValueOut> {
  readonly name: string;
  readonly serdes: TopicSerdes<KeyIn, KeyOut, ValueIn, ValueOut>;
  readonly ids: SchemaIds;
}

/** Returns the option `keys` of a typed consumer or of a table as bytes. */
export function serializedKeys<KeyIn>(
  parts: TypedParts<KeyIn, unknown, never, unknown>,
  keys: unknown,
): Uint8Array[] | undefined {
  return keys === undefined
    ? undefined
    : (Array.isArray(keys) ? keys : [keys]).map((key) => serializedKey(parts, key as KeyIn));
}

export function serializedKey<KeyIn>(
  { ids, name, serdes }: TypedParts<KeyIn, unknown, never, unknown>,
  key: KeyIn,
): Uint8Array {
  if (ids.prefixesKeys) {
    throw refusal(
      `key: the keys of ${name} begin with a schema id, so a new schema would make them other keys; use text() for the key, or idIn: "header"`,
    );
  }
  const withoutValue = { ...serdes, value: { ...serdes.value, serialize: () => null } };
  const record = { key, value: null } as TypedProducerRecord<KeyIn, unknown>;
  return readArgument(serialize(name, withoutValue, record).key, "key", keyRule);
}
