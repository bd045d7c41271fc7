// node flights.mjs send|check FILE: sends each flight as a record, or checks that each is stored
// once and in order. Flight number n goes to partition n % PARTITIONS.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { Millrace } from "millrace";

const PARTITIONS = 4;
const [, , action, file] = process.argv;
const flights = JSON.parse(readFileSync(file, "utf8")).map((flight) => JSON.stringify(flight));
const client = new Millrace(process.env.MILLRACE_BOOTSTRAP);

if (action === "send") {
  await client.admin().createTopic("flights", { partitions: PARTITIONS });
  const producer = client.producer();
  const records = flights.map((value, n) => ({
    topic: "flights",
    partition: n % PARTITIONS,
    key: `${n}`,
    value,
  }));
  for (let from = 0; from < records.length; from += 10_000) {
    await producer.send(records.slice(from, from + 10_000));
  }
  console.log(`${records.length} flights acknowledged`);
} else {
  const ends = await client.admin().listOffsets("flights", "latest");
  assert.equal(
    ends.reduce((sum, { offset }) => sum + offset, 0),
    flights.length,
  );
  const expected = Array.from({ length: PARTITIONS }, (_, partition) => partition);
  let count = 0;
  for await (const record of client.consumer({ topics: "flights", from: "earliest" })) {
    const n = expected[record.partition];
    assert.deepEqual([record.keyText(), record.text()], [`${n}`, flights[n]]);
    expected[record.partition] += PARTITIONS;
    count += 1;
    if (count === flights.length) {
      break;
    }
  }
  console.log(`${count} flights read, each once and in order`);
}
await client.close();
