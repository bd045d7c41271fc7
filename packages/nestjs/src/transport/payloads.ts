// Converts between events and records, by the conventions of NestJS' Kafka transport.

import { KafkaParser } from "@nestjs/microservices";
import { type ConsumerRecord, json, type ProducerRecord } from "millrace";

type HeaderValue = string | Uint8Array | undefined;

/** A message as kafkajs takes it. */
export interface Message {
  readonly key?: unknown;
  readonly value?: unknown;
  readonly headers?: Readonly<Record<string, HeaderValue | HeaderValue[]>>;
  readonly partition?: number;
  readonly timestamp?: string;
}

const MESSAGE_FIELDS = new Set(["key", "value", "headers", "partition", "timestamp"]);

const bufferOf = (bytes: Uint8Array | null): Buffer | null => bytes && Buffer.from(bytes);

/** Returns the record as kafkajs hands it to NestJS' parser. */
export function messageOf(record: ConsumerRecord): object {
  const headers = new Map<string, (Buffer | null)[]>();
  for (const { key, value } of record.headers) {
    const values = headers.get(key) ?? [];
    values.push(bufferOf(value));
    headers.set(key, values);
  }
  return {
    topic: record.topic,
    partition: record.partition,
    offset: String(record.offset),
    timestamp: String(record.timestamp),
    key: bufferOf(record.key),
    value: bufferOf(record.value),
    headers: Object.fromEntries(
      [...headers].map(([name, values]) => [name, values.length === 1 ? values[0] : values]),
    ),
  };
}

const anyJson = json();

/** NestJS' parser, which reads JSON by Millrace's rule, so that no integer is rounded. */
export class ExactParser extends KafkaParser {
  override decode(value: Buffer): ReturnType<KafkaParser["decode"]> {
    const decoded = super.decode(value);
    const isJson = typeof decoded === "object" && decoded !== null && decoded !== value;
    const text = isJson ? value.toString() : "";
    return /\d{16}/.test(text) ? (anyJson.deserialize(Buffer.from(text)) as object) : decoded;
  }
}

function encode(part: unknown): string | Uint8Array | null {
  if (part === undefined || part === null || part instanceof Uint8Array) {
    return part ?? null;
  }
  const { toString: own } = part as { toString?: () => string };
  const isData =
    Array.isArray(part) || typeof own !== "function" || own === Object.prototype.toString;
  return isData ? anyJson.serialize(part) : own.call(part);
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
export const serialize = (event: unknown): Message => (isMessage(event) ? event : { value: event });

/** Returns the record of a serializer's message. The message's headers override `metadata`. */
export function recordOf(
  topic: string,
  message: Message,
  metadata?: Message["headers"],
): ProducerRecord {
  if (
    typeof message !== "object" ||
    message === null ||
    !("key" in message || "value" in message)
  ) {
    throw new TypeError("a serializer must return a message, such as { value }");
  }
  const { headers, key, partition, timestamp, value } = message;
  return {
    topic,
    key: encode(key),
    value: encode(value),
    headers: Object.entries({ ...metadata, ...headers }).flatMap(([name, values]) =>
      [values].flat().map((each) => ({ key: name, value: each ?? null })),
    ),
    ...(partition !== undefined && { partition }),
    ...(timestamp !== undefined && { timestamp: Number(timestamp) }),
  };
}
