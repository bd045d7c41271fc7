// The kinds of users that the harness `pauses` lacks, and a producer whose records are counted.

import { setTimeout as sleep } from "node:timers/promises";
import type { Millrace } from "millrace";
import { PARTITIONS } from "../pauses/users.js";
import { schemaWith } from "../sim/everything/applications/schemas.js";
import type { Progress } from "../sim/liveness/progress.js";

const STEP_PAUSE_MS = 250;

/** Ends the users, and returns the number of acknowledged records. Throws if one of them is missing. */
export type Audit = () => Promise<number>;

export async function startFurtherUsers(client: Millrace, progress: Progress): Promise<Audit> {
  const [admin, producer] = [client.admin(), client.producer()];
  for (const topic of ["ledger", "reminders"]) {
    await admin.createTopic(topic, { partitions: PARTITIONS, replicationFactor: 3 });
  }
  let isOver = false;
  const repeat = async (user: string, step: (count: number) => Promise<unknown>): Promise<void> => {
    const succeeded = progress.of(user);
    for (let count = 0; !isOver; count++) {
      // A failed step counts as a part of the pause.
      await step(count).then(succeeded, () => {});
      await sleep(STEP_PAUSE_MS);
    }
  };
  const acknowledged = new Set<string | null>();
  void repeat("ledger", async (count) => {
    const value = String(count).padEnd(2_000);
    await producer.send({ topic: "ledger", partition: count % PARTITIONS, value });
    acknowledged.add(value);
  });
  void repeat("delayed send", (count) =>
    producer.send({
      topic: "reminders",
      partition: count % PARTITIONS,
      value: "due",
      delayMs: 200,
    }),
  );
  void repeat("registry", (count) =>
    client.schemas.register(`subject${count}`, {
      schemaType: "AVRO",
      schema: schemaWith(`field${count}`),
    }),
  );
  void repeat("administration", (count) =>
    admin.alterConfig({ topic: "ledger" }, { set: { "retention.ms": String(1e9 + count) } }),
  );
  const reminders = client.consumer({ topics: "reminders", from: "earliest" });
  reminders.run(progress.of("delayed record")).catch(() => {});
  return async () => {
    isOver = true;
    const missing = new Set(acknowledged);
    const count = missing.size;
    await using reader = client.consumer({ topics: "ledger", from: "earliest" });
    for await (const record of reader.records({ until: "end" })) {
      missing.delete(record.text());
    }
    if (missing.size > 0) {
      throw new Error(`${missing.size} of ${count} acknowledged records are lost`);
    }
    return count;
  };
}
