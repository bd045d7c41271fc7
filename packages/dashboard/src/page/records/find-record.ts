// Reads one record by its offset.

import type { ConsumerRecord } from "millrace";
import { admin, LEADER_TIMEOUT_MS } from "../data/cluster.js";
import { client } from "../data/records.js";
import { loadSchemas } from "../schemas/decoded-records.js";
import { failureTexts } from "./coverage.js";
import { readRanges } from "./read-ranges.js";

type Found = { readonly record: ConsumerRecord } | { readonly start: number; readonly end: number };

/** Returns the record, or where the partition begins and ends now. */
export async function findRecord(topic: string, partition: number, offset: number): Promise<Found> {
  const partitions = [partition];
  const timeoutMs = 2 * LEADER_TIMEOUT_MS;
  const [[start], [end]] = await Promise.all([
    admin.listOffsets(topic, "earliest", { partitions, timeoutMs }),
    admin.listOffsets(topic, "latest", { partitions, timeoutMs }),
  ]);
  const range = { start: start?.offset ?? 0, end: end?.offset ?? 0 };
  if (offset < range.start || offset >= range.end) {
    return range;
  }
  let found: Found = range;
  const { corruptRecords, failures } = await readRanges({
    client,
    topic,
    ranges: [{ partition, from: offset, to: offset + 1 }],
    prepare: loadSchemas,
    onBatch: ([record]) => {
      found = record ? { record: record.copy() } : found;
    },
  });
  if (failures.length > 0) {
    throw new Error(failureTexts(failures).join(" "));
  }
  if (corruptRecords > 0) {
    throw new Error(`Could not read offset ${offset}: its record batch is corrupt.`);
  }
  return found;
}
