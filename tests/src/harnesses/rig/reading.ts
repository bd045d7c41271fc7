// Reads whole topics for the checks of a long run.

import type { Millrace } from "millrace";
import { untilPasses } from "../../support/process/until.js";

/** It exceeds a queue's lock and a transaction's timeout. */
export const CHECK_TIMEOUT_MS = 60_000;
const POLL_MS = 1_000;

export interface TextRecord {
  readonly key: string;
  readonly value: string;
  readonly timestamp: number;
  /** The due time of a schedule's run; 0 for other records. */
  readonly runAtMs: number;
}

const textOf = (bytes: Uint8Array | null | undefined): string =>
  Buffer.from(bytes ?? []).toString();

export async function readRecords(client: Millrace, topic: string): Promise<TextRecord[]> {
  await using consumer = client.consumer({
    topics: topic,
    from: "earliest",
  });
  const signal = AbortSignal.timeout(CHECK_TIMEOUT_MS);
  const records: TextRecord[] = [];
  for await (const record of consumer.records({ until: "end", signal })) {
    records.push({
      key: textOf(record.key),
      value: textOf(record.value),
      timestamp: record.timestamp,
      runAtMs: Number(textOf(record.headers.find(({ key }) => key === "__schedule.at")?.value)),
    });
  }
  return records;
}

/** Returns how often the topic has each value. */
export async function readCounts(client: Millrace, topic: string): Promise<Map<string, number>> {
  const counts = new Map<string, number>();
  for (const { value } of await readRecords(client, topic)) {
    counts.set(value, (counts.get(value) ?? 0) + 1);
  }
  return counts;
}

/** Returns the sum of the partitions' ends, which counts the records of a plain, untrimmed topic. */
export async function countRecords(client: Millrace, topic: string): Promise<number> {
  const ends = await client.admin().listOffsets(topic, "latest");
  return ends.reduce((sum, { offset }) => sum + (offset ?? 0), 0);
}

/** Repeats a check until it passes, and throws its last error after `CHECK_TIMEOUT_MS`. */
export const eventually = (check: () => unknown): Promise<void> =>
  untilPasses(check, { timeoutMs: CHECK_TIMEOUT_MS, pollMs: POLL_MS });
