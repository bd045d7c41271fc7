// The registered keys and values of records, as JSON.

import { type DecodedPart, RecordDecoder, type RecordPart } from "@millrace/client-schemas";
import type { ConsumerRecord } from "millrace";
import { cluster } from "../data/cluster.js";
import type { PrintableRecord } from "../data/shared.js";
import type { SearchedRecord } from "../records/search.js";
import { callOptions, registry } from "./registry.js";

/** One for each login. */
const decoders = new WeakMap<object, RecordDecoder>();
const encoder = new TextEncoder();

function decoder(): RecordDecoder {
  const client = cluster();
  const known =
    decoders.get(client) ?? new RecordDecoder(registry(), client.runtime.clock, callOptions);
  decoders.set(client, known);
  return known;
}

/** Fetches the schemas that the functions below need for these records. */
export const loadSchemas = (records: Iterable<ConsumerRecord>): Promise<void> =>
  decoder().prepare(records);

export const decodedPart = (record: ConsumerRecord, part: RecordPart): DecodedPart | undefined =>
  decoder().decode(record, part);

/** Resolves to the parts of a listed job that have a schema's id. A list has no headers. */
export async function decodedParts(
  job: Pick<ConsumerRecord, "key" | "topic" | "value">,
): Promise<DecodedPart[]> {
  const record = { ...job, headers: [] };
  await decoder().prepare([record]);
  return (["key", "value"] as const).flatMap((part) => decoder().decode(record, part) ?? []);
}

/** Returns the JSON of a registered key or value, and the stored bytes of any other. */
export function shownBytes(record: ConsumerRecord, part: RecordPart): Uint8Array | null {
  const decoded = decodedPart(record, part);
  return decoded !== undefined && "json" in decoded ? encoder.encode(decoded.json) : record[part];
}

/** Returns the record as `millrace consume --json` prints it. */
export function printableRecord(record: ConsumerRecord): PrintableRecord {
  const [decodedKey, decodedValue] = (["key", "value"] as const).map((part) => {
    const decoded = decodedPart(record, part);
    return decoded !== undefined && "json" in decoded ? decoded.json : undefined;
  });
  const { topic, partition, offset, timestamp, key, value, headers } = record;
  return {
    topic,
    partition,
    offset,
    timestamp,
    key,
    value,
    headers,
    decoded: { key: decodedKey, value: decodedValue },
  };
}

/** Returns the record as the page shows it. A part is decoded when a search first reads it. */
export function shownRecord(record: ConsumerRecord): SearchedRecord {
  const shown: Partial<Record<RecordPart, Uint8Array | null>> = {};
  return {
    partition: record.partition,
    offset: record.offset,
    get headers() {
      return record.headers;
    },
    get key() {
      shown.key ??= shownBytes(record, "key");
      return shown.key;
    },
    get value() {
      shown.value ??= shownBytes(record, "value");
      return shown.value;
    },
  };
}
