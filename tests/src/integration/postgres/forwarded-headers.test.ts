// The control headers of an outbox's row, on a real PostgreSQL and a real broker.

import { outbox } from "@millrace/postgres";
import { createTestBroker } from "@millrace/testing";
import { defineQueue, originalOf } from "millrace";
import { describe, expect, it } from "vitest";
import { lacksPostgres } from "../../harnesses/outbox/postgres.js";
import { transaction, useServer } from "./server.js";

describe.skipIf(lacksPostgres())("an outbox", () => {
  const connect = useServer();

  it("drops a forwarded letter's headers, and keeps those of a replay and of a delayed job", async () => {
    const pool = await connect();
    await using broker = await createTestBroker({ topics: ["orders", "copies"] });
    const client = broker.client();
    await client
      .producer()
      .send({ topic: "orders", value: "bad", headers: [{ key: "tenant", value: "acme" }] });
    await using consumer = client.consumer({ group: "billing", topics: "orders" });
    const fail = () => Promise.reject(new Error("refused"));
    void consumer.run(fail, { retry: { attempts: 1 }, deadLetter: "dead" });
    await expect.poll(() => broker.records("dead").catch(() => [])).toHaveLength(1);
    const [letter] = (await client.deadLetters("dead")).open;
    const { headers } = letter.record;

    const box = outbox(client, pool);
    await transaction(pool, async (tx) => {
      await box.send(tx, { topic: "copies", value: "forwarded", headers });
      await box.send(tx, originalOf(letter, "copies", { group: "billing" }));
      await box.add(tx, defineQueue("mails"), 1, { headers, delayMs: 1 });
    });
    const stop = new AbortController();
    const relaying = box.relay({ signal: stop.signal, pollMs: 5 });
    await expect.poll(async () => (await box.backlog()).count).toBe(0);
    stop.abort();
    await relaying;

    const namesIn = async (topic) =>
      (await broker.records(topic)).map((record) => record.headers.map(({ key }) => key).sort());
    const own = ["__record.id", "__record.mark", "__send.id", "tenant"];
    expect(await namesIn("copies")).toEqual([
      own,
      ["__dlq.replay.for", "__dlq.replay.seal", ...own],
    ]);
    await expect.poll(() => namesIn("mails")).toEqual([["__job.token", ...own]]);
  });
});
