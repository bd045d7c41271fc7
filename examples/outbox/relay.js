// Moves the outbox's rows to their topics. A crash before the DELETE sends rows again, and the
// broker recognizes them by their record ids.

import { setTimeout as sleep } from "node:timers/promises";
import { Millrace } from "millrace";
import { database } from "./database.js";

const client = new Millrace(process.argv[2] ?? "ws://127.0.0.1:9092");
await client.admin().createTopic("orders", {
  partitions: 3,
  config: { "deduplication.window.ms": "1d" },
  ifNotExists: true,
});
const producer = client.producer();

for (;;) {
  const { rows } = await database.query("SELECT * FROM outbox ORDER BY position LIMIT 100");
  if (rows.length === 0) {
    await sleep(100);
    continue;
  }
  const sent = await producer.send(
    rows.map((row) => ({
      topic: row.topic,
      key: row.key,
      value: row.value,
      recordId: row.record_id,
    })),
  );
  console.log(
    `sent ${sent.length}, duplicates ${[...sent].filter((each) => each.duplicate).length}`,
  );
  // Not by range: a row with a lower position may have committed meanwhile.
  await database.query("DELETE FROM outbox WHERE position = ANY($1)", [
    rows.map((row) => row.position),
  ]);
}
