// Converts between events and records, by the conventions of NestJS' Kafka transport.

import type { ConsumerRecord, ProducerRecord } from "millrace";

type HeaderValue = string | Uint8Array | undefined;

/** A message as kafkajs takes it. */
interface Message {
  readonly key?: unknown;
  readonly value?: unknown;
  readonly headers?: Readonly<Record<string, HeaderValue | HeaderValue[]>>;
  readonly partition?: number;
  readonly timestamp?: string;
}

const MESSAGE_FIELDS = new Set(["key", "value", "headers", "partition", "timestamp"]);
/** The first byte of a value that a schema registry's serializer wrote. */
const SCHEMA_MAGIC = 0;

/** Returns an object or an array for its JSON, bytes for a value with a schema, and text otherwise. */
export function payloadOf({ value }: ConsumerRecord): unknown {
  const bytes = value && Buffer.from(value);
  if (bytes === null || bytes[0] === SCHEMA_MAGIC) {
    return bytes;
  }
  const text = bytes.toString();
  try {
    return /^[[{]/.test(text) ? JSON.parse(text) : text;
  } catch {
    return text;
  }
}

function encode(part: unknown): string | Uint8Array | null {
  if (part === undefined || part === null || part instanceof Uint8Array) {
    return part ?? null;
  }
  const { toString: own } = part as { toString?: () => string };
  const isData =
    Array.isArray(part) || typeof own !== "function" || own === Object.prototype.toString;
  return isData ? JSON.stringify(part) : own.call(part);
}

function isMessage(event: unknown): event is Message {
  return (
    typeof event === "object" &&
    event !== null &&
    ("key" in event || "value" in event) &&
    Object.keys(event).every((field) => MESSAGE_FIELDS.has(field))
  );
}

/** An event is the record's value, unless it has only the fields of a message, such as `key` and `value`. */
export function recordOf(topic: string, event: unknown): ProducerRecord {
  if (!isMessage(event)) {
    return { topic, value: encode(event) };
  }
  const { headers, key, partition, timestamp, value } = event;
  return {
    topic,
    key: encode(key),
    value: encode(value),
    headers: Object.entries(headers ?? {}).flatMap(([name, values]) =>
      [values].flat().map((each) => ({ key: name, value: each ?? null })),
    ),
    ...(partition !== undefined && { partition }),
    ...(timestamp !== undefined && { timestamp: Number(timestamp) }),
  };
}
