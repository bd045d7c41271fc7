// The time to read a key's 20 records, and the broker's memory, at one million records and at more.
// The 20 are spread evenly over the log. Nearly all other records have a key of their own.

import { randomInt } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import { peakBytes, resetPeak } from "@millrace/tests/proc";
import { Medians } from "../medians.js";
import { eventTable, indexedBroker, rateOf, type Setting, TOPIC, VALUE } from "./setting.js";

const MILLION = 1_000_000;
const HISTORIES = 2_000;
const HISTORY_RECORDS = 20;
/** One list gives each partition a batch of about 10 kB. */
const LIST_RECORDS = 1_000;
/** Merges of the index end within this time. */
const SETTLE_MS = 3_000;

/** Returns the key of the record at this place. The keys `h0-*` end within the first million. */
function keyAt(place: number, sizes: readonly number[]): string {
  for (const [stage, size] of sizes.entries()) {
    const step = size / (HISTORIES * HISTORY_RECORDS);
    if (place < size && place % step === stage) {
      return `h${stage}-${Math.floor(place / step) % HISTORIES}`;
    }
  }
  return `k${place}`;
}

async function microsecondsOf(
  seconds: number,
  stage: number,
  read: (key: string) => Promise<readonly unknown[]>,
): Promise<number> {
  const rate = await rateOf(1, seconds, async () => {
    const { length } = await read(`h${stage}-${randomInt(HISTORIES)}`);
    if (length !== HISTORY_RECORDS) {
      throw new Error(`a read has returned ${length} records`);
    }
  });
  return MILLION / rate;
}

export async function compareReads({
  hasPeers,
  millions,
  rounds,
  seconds,
}: Setting): Promise<void> {
  const { client, pids, stop } = await indexedBroker();
  const table = hasPeers ? await eventTable(1) : undefined;
  const producer = client.producer();
  const text = "select version, data from events where stream = $1 order by version";
  const readers = {
    Millrace: async (key: string) =>
      (await client.key(TOPIC, key).read()).records.map((record) => record.text()),
    ...(table && {
      PostgreSQL: async (key: string) =>
        (await table.pool.query({ name: "read", text, values: [key] })).rows,
    }),
  };
  const sizes = [MILLION, millions * MILLION];
  const medians = new Medians();
  for (const [stage, size] of sizes.entries()) {
    for (let first = sizes[stage - 1] ?? 0; first < size; first += LIST_RECORDS) {
      const keys = Array.from({ length: LIST_RECORDS }, (_, at) => keyAt(first + at, sizes));
      await Promise.all([
        producer.send(keys.map((key) => ({ topic: TOPIC, key, value: VALUE }))),
        table?.pool.query("insert into events select unnest($1::text[]), $2, $3", [
          keys,
          first,
          VALUE,
        ]),
      ]);
    }
    await table?.pool.query("vacuum analyze events");
    await sleep(SETTLE_MS);
    // Round 0 only warms up.
    for (let round = 0; round <= rounds; round++) {
      for (const [name, read] of Object.entries(readers)) {
        resetPeak(pids);
        const time = await microsecondsOf(seconds / 2, stage, read);
        const memory = name === "Millrace" ? { "resident MB": peakBytes(pids) / MILLION } : {};
        if (round > 0) {
          medians.add(`${name}, ${size / MILLION} million`, { "µs a read": time, ...memory });
        }
      }
    }
  }
  medians.print({ json: false });
  await Promise.all([stop(), table?.stop()]);
}
