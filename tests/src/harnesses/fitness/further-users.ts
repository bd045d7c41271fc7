// The kinds of users that the harness `pauses` lacks, and a producer whose records are counted.

import type { Millrace } from "millrace";
import { PARTITIONS } from "../pauses/users.js";
import { Loops } from "../rig/loops.js";
import { readCounts } from "../rig/reading.js";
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
  const users = new Loops({ pauseMs: STEP_PAUSE_MS });
  const repeat = (user: string, step: (count: number) => Promise<unknown>): void =>
    users.keepTrying(step, progress.of(user));
  const acknowledged = new Set<string>();
  repeat("ledger", async (count) => {
    const value = String(count).padEnd(2_000);
    await producer.send({ topic: "ledger", partition: count % PARTITIONS, value });
    acknowledged.add(value);
  });
  repeat("delayed send", (count) =>
    producer.send({
      topic: "reminders",
      partition: count % PARTITIONS,
      value: "due",
      delayMs: 200,
    }),
  );
  repeat("registry", (count) =>
    client.schemas.register(`subject${count}`, {
      schemaType: "AVRO",
      schema: schemaWith(`field${count}`),
    }),
  );
  repeat("administration", (count) =>
    admin.alterConfig({ topic: "ledger" }, { set: { "retention.ms": String(1e9 + count) } }),
  );
  const reminders = client.consumer({ topics: "reminders", from: "earliest" });
  reminders.run(progress.of("delayed record")).catch(() => {});
  return async () => {
    void users.stop();
    const expected = [...acknowledged];
    const stored = await readCounts(client, "ledger");
    const lost = expected.filter((value) => !stored.has(value));
    if (lost.length > 0) {
      throw new Error(`${lost.length} of ${expected.length} acknowledged records are lost`);
    }
    return expected.length;
  };
}
