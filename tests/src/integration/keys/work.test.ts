// The records that a broker parses to find a key's last event. The test broker runs in this process.

import { RecordWalker } from "@millrace/protocol";
import { Kafka, logLevel, Partitioners } from "kafkajs";
import { expect, it, onTestFinished, vi } from "vitest";
import { useKeyedTopics } from "./keyed-topics.js";

const keyed = useKeyedTopics();

const rowsOf = (topic) =>
  Array.from({ length: 1_000 }, (_, at) => ({ topic, key: `key-${at}`, value: `${at}` }));

async function parsedBy(work) {
  const next = vi.spyOn(RecordWalker.prototype, "next");
  await work();
  const count = next.mock.calls.length;
  next.mockRestore();
  expect(count).toBeGreaterThan(0);
  return count;
}

it("a table's update parses no neighbours of a row that was written in a list", async () => {
  const topic = await keyed.create({ "cleanup.policy": "compact" }, 1);
  await using producer = keyed.client.producer();
  await producer.send(rowsOf(topic));
  await using table = keyed.client.table(topic);
  await table.ready();
  const update = async (row) =>
    expect(await table.update(`key-${row}`, (old) => old + 1)).toBe(row + 1);
  await update(1);
  expect(await parsedBy(() => update(700))).toBeLessThan(30);
});

it("a read parses no neighbours of a key's record in an open transaction", async () => {
  const topic = await keyed.create({}, 1);
  const brokers = [new URL(keyed.broker.url).host];
  const producer = new Kafka({ brokers, logLevel: logLevel.NOTHING }).producer({
    transactionalId: topic,
    createPartitioner: Partitioners.DefaultPartitioner,
  });
  await producer.connect();
  onTestFinished(() => producer.disconnect());
  const transaction = await producer.transaction();
  await transaction.send({ topic, messages: rowsOf(topic) });
  // The first look-up builds the index, which parses each record once.
  await keyed.client.key(topic, "absent").latest();
  const parsed = await parsedBy(async () => {
    const latest = keyed.client.key(topic, "key-700").latest();
    await vi.waitFor(() => expect(RecordWalker.prototype.next).toHaveBeenCalled(), 20_000);
    await transaction.commit();
    expect((await latest).record?.text()).toBe("700");
  });
  expect(parsed).toBeLessThan(30);
});
