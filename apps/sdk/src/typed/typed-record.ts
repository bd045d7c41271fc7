// Records of a typed topic: what is sent, what is read, and the error for what does not fit.

import type { ConsumerRecord } from "@millrace/client-consumer";
import { type AsJson, copyOptions, describeCauses, readArgument } from "@millrace/client-core";
import type { ProducerRecord } from "@millrace/client-producer";
import type { SchemaRegistry } from "@millrace/client-schemas";
import {
  isMillraceError,
  MillraceError,
  type Offset,
  type RecordHeader,
  reasonOf,
  type TimestampMs,
} from "@millrace/protocol";
import { fieldOrdersOf, type KeyOrders } from "./key-orders.js";
import { InvalidDataError, type Serde } from "./serde.js";
import { shownBytes } from "./shown-bytes.js";
import type { Issue } from "./standard-schema.js";

/** A serde that also sees the record, whose headers may name the schema. */
export interface PartSerde<In, Out> extends Pick<Serde<In, Out>, "serialize"> {
  deserialize(bytes: Uint8Array | null, record: Pick<ConsumerRecord, "headers">): Out;
}

/** The serdes of a topic. */
export interface TopicSerdes<KeyIn, KeyOut, ValueIn, ValueOut> {
  readonly key: PartSerde<KeyIn, KeyOut>;
  readonly value: PartSerde<ValueIn, ValueOut>;
  /** The registry that has the schemas of the records that are read. */
  readonly registry: SchemaRegistry;
  /** Present if the order of a key's fields changes its bytes. */
  readonly keyOrders?: KeyOrders | undefined;
}

type WithKey<Key> = null extends Key ? { readonly key?: Key | undefined } : { readonly key: Key };

/** A record to send to a typed topic. The key may be left out where it may be null. */
export type TypedProducerRecord<Key, Value> = Omit<ProducerRecord, "topic" | "key" | "value"> &
  WithKey<Key> & { readonly value: Value };

/** A record read from a typed topic. */
export interface TypedRecord<Key, Value>
  extends Pick<ConsumerRecord, "header" | "json" | "keyText" | "text" | "toJSON"> {
  /** The topic's name. */
  readonly topic: string;
  /** The partition's number, from 0. */
  readonly partition: number;
  /** The record's position in its partition. */
  readonly offset: Offset;
  /** Milliseconds since 1970; -1 for none. */
  readonly timestamp: TimestampMs;
  /** The end of its `ttlMs`, in milliseconds since 1970. */
  readonly expiresAt: ConsumerRecord["expiresAt"];
  /** The headers, in the sender's order. */
  readonly headers: readonly RecordHeader[];
  /** The decoded key. */
  readonly key: Key;
  /** The decoded value. */
  readonly value: Value;
  /** The `recordId` of its `send`; undefined if it has none. */
  readonly recordId?: string | undefined;
  /** The record with its bytes. */
  readonly untyped: ConsumerRecord;
  /** Returns the record with its own copy of the bytes. */
  copy(): TypedRecord<Key, Value>;
}

/** The fields are own properties, so that `{ ...record }` keeps them. */
class DecodedRecord<Key, Value> implements TypedRecord<Key, Value> {
  static readonly #headers: PropertyDescriptor = {
    enumerable: true,
    configurable: true,
    get(this: TypedRecord<unknown, unknown>) {
      return this.untyped.headers;
    },
  };

  readonly topic: string;
  readonly partition: number;
  readonly offset: Offset;
  readonly timestamp: TimestampMs;
  declare readonly headers: readonly RecordHeader[];
  readonly key: Key;
  readonly value: Value;
  readonly untyped: ConsumerRecord;
  readonly #serdes: TopicSerdes<never, Key, never, Value>;

  constructor(serdes: TopicSerdes<never, Key, never, Value>, record: ConsumerRecord) {
    this.topic = record.topic;
    this.partition = record.partition;
    this.offset = record.offset;
    this.timestamp = record.timestamp;
    this.key = fitting(record, "key", () => serdes.key.deserialize(record.key, record));
    this.value = fitting(record, "value", () => serdes.value.deserialize(record.value, record));
    this.untyped = record;
    this.#serdes = serdes;
    Object.defineProperty(this, "headers", DecodedRecord.#headers);
  }

  get expiresAt(): TimestampMs | undefined {
    return this.untyped.expiresAt;
  }

  get recordId(): string | undefined {
    return this.untyped.recordId;
  }

  header(name: string): string | null {
    return this.untyped.header(name);
  }

  text(): string | null {
    return this.untyped.text();
  }

  json<T = unknown>(): AsJson<T> | null {
    return this.untyped.json<T>();
  }

  keyText(): string | null {
    return this.untyped.keyText();
  }

  /** The stored form is left out, because it can have fields that the validator has removed. */
  toJSON(): object {
    const { headers, untyped, ...rest } = this;
    const fields = Object.entries(rest).filter(([, field]) => typeof field !== "function");
    return {
      ...Object.fromEntries(fields),
      ...(this.key instanceof Uint8Array && { key: shownBytes(untyped.key) }),
      headers: headers.map(({ key, value }) => ({ key, value: shownBytes(value) })),
    };
  }

  [Symbol.for("nodejs.util.inspect.custom")](): object {
    return this.toJSON();
  }

  copy(): TypedRecord<Key, Value> {
    return new DecodedRecord(this.#serdes, this.untyped.copy());
  }
}

/** @throws MillraceError `INVALID_RECORD`, `INVALID_ARGUMENT`: nothing was sent */
export function serialize<KeyIn, ValueIn>(
  topic: string,
  serdes: TopicSerdes<KeyIn, unknown, ValueIn, unknown>,
  record: TypedProducerRecord<KeyIn, ValueIn>,
): ProducerRecord {
  const { key, value, ...rest } = readArgument(record, "record", copyOptions);
  // A literal that begins with a spread would give each record a hidden class of its own in V8.
  const serialized = Object.assign(rest, {
    topic,
    key: written(topic, "key", () => serdes.key.serialize((key ?? null) as KeyIn)),
    value: written(topic, "value", () => serdes.value.serialize(value)),
  });
  if (serdes.keyOrders !== undefined && typeof key === "object" && serialized.value !== null) {
    serdes.keyOrders.note(topic, fieldOrdersOf(key));
  }
  return serialized;
}

/** Nothing was sent: whatever a serde throws here means that the record does not fit. */
function written<T>(topic: string, part: "key" | "value", work: () => T): T {
  try {
    const bytes = work();
    if (bytes instanceof Promise) {
      // Its failure would otherwise end the process.
      bytes.catch(() => undefined);
      throw new Error(
        "serialize has returned a Promise, and a serde must be synchronous; await its inputs before the send",
      );
    }
    return bytes;
  } catch (error) {
    const issues = [{ message: [reasonOf(error), ...describeCauses(error)].join("; caused by ") }];
    const known = error instanceof InvalidDataError;
    throw misfit({ topic }, part, known ? error : new InvalidDataError(issues, { cause: error }));
  }
}

/** @throws MillraceError `INVALID_RECORD`; SchemaNeeded */
export function deserialize<KeyOut, ValueOut>(
  serdes: TopicSerdes<never, KeyOut, never, ValueOut>,
  record: ConsumerRecord,
): TypedRecord<KeyOut, ValueOut> {
  return new DecodedRecord(serdes, record);
}

/**
 * Returns the validation issues of a record that `deserialize` refused; undefined for any other
 * error.
 */
export function issuesOf(error: unknown): readonly Issue[] | undefined {
  const cause = isMillraceError(error) ? error.cause : undefined;
  return cause instanceof InvalidDataError ? cause.issues : undefined;
}

interface RecordOrigin {
  readonly topic: string;
  readonly partition?: number;
  readonly offset?: Offset;
}

function fitting<T>(place: RecordOrigin, part: "key" | "value", work: () => T): T {
  try {
    return work();
  } catch (error) {
    throw error instanceof InvalidDataError ? misfit(place, part, error) : error;
  }
}

function misfit(
  place: RecordOrigin,
  part: "key" | "value",
  error: InvalidDataError,
): MillraceError {
  const { topic, partition, offset } = place;
  const name = offset === undefined ? topic : `${topic}-${partition}@${offset}`;
  return new MillraceError(
    "INVALID_RECORD",
    `${name}: the ${part} does not fit: ${error.message}`,
    {
      cause: error,
      fatal: false,
      retriable: false,
      details: {
        topic,
        ...(offset === undefined ? {} : { partition, offset }),
        part,
        issues: error.issues,
        definite: true,
      },
    },
  );
}
