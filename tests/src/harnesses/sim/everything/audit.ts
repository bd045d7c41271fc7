// Reads topics with the SDK, as a user would, and puts them before the ledger.

import { Consumer } from "@millrace/client-consumer";
import type { Delivered } from "../ledger/entries.js";
import type { Reading } from "../ledger/judge.js";
import type { Ledger } from "../ledger/ledger.js";
import type { Site } from "../site.js";
import { demand, demandSoon } from "./guarantees.js";

const GUARANTEE = "Every record is accounted for";
const decoder = new TextDecoder();

export async function readTopic({ client }: Site, topic: string): Promise<Delivered[]> {
  await using consumer = new Consumer({
    client,
    topics: topic,
    from: "earliest",
    onExpired: "deliver",
  });
  const records: Delivered[] = [];
  for await (const record of consumer.records({ until: "end" })) {
    const { offset, partition, timestamp } = record;
    const run = record.header("__schedule.at");
    const runAt = run === null ? undefined : Number(run);
    records.push({
      partition,
      offset,
      timestamp,
      runAt,
      key: record.keyText(),
      value: record.text(),
    });
  }
  return records;
}

async function readingOf(site: Site, topic: string): Promise<Reading> {
  // A record that is delivered between the two calls is in both results, and not in neither.
  const { records: waiting } = await site.admin.scheduled.list({ topic, limit: 1_000 });
  return {
    waiting: waiting.map(({ value }) => value && decoder.decode(value)),
    records: await readTopic(site, topic),
  };
}

/** Judges the topics, and removes those without a discrepancy from the set. @throws Violation */
export async function auditOnce(ledger: Ledger, site: Site, open: Set<string>): Promise<void> {
  const existing = (await site.admin.listTopics()).map(({ name }) => name);
  const lines = { missing: [] as string[], surplus: [] as string[] };
  for (const topic of open) {
    const reading = existing.includes(topic) ? await readingOf(site, topic) : undefined;
    const found = ledger.judge(topic, reading ?? { records: [], waiting: [] });
    for (const { detail, kind } of found) {
      lines[kind].push(`${topic}: ${detail}`);
    }
    if (found.length === 0) {
      open.delete(topic);
    }
  }
  demand(GUARANTEE, lines.surplus.length === 0, lines.surplus.join("\n    "));
  demandSoon(GUARANTEE, lines.missing.length === 0, lines.missing.join("\n    "));
}
