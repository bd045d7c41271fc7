// `from` holds for a group's very first start. Everything that appears later is read whole.

import { createTestBroker, type TestBroker } from "@millrace/testing";
import type { Consumer, ConsumerOptions } from "millrace";
import { afterEach, beforeEach, expect, it } from "vitest";

let broker: TestBroker;
let client: ReturnType<TestBroker["client"]>;
let seen: (string | null)[];

beforeEach(async () => {
  broker = await createTestBroker({ topics: [{ name: "orders", partitions: 2 }] });
  client = broker.client();
  seen = [];
});
afterEach(() => broker.close());

async function start(options: ConsumerOptions = {}): Promise<Consumer> {
  const consumer = client.consumer({
    group: "billing",
    topics: "orders",
    from: "latest",
    ...options,
  });
  void consumer.run((record) => void seen.push(record.text()));
  await consumer.ready();
  return consumer;
}

const send = (topic: string, partition: number, value: string) =>
  broker.client().producer().send({ topic, partition, value });
const expectSeen = (...values: string[]) =>
  expect.poll(() => seen.toSorted(), { timeout: 20_000 }).toEqual(values);

it("skips what was there before the first start, and reads a partition added while down", async () => {
  await send("orders", 0, "old");
  await (await start()).close();
  await broker.client().admin().createPartitions("orders", 3);
  await send("orders", 1, "a");
  await send("orders", 2, "b");
  await start();
  await expectSeen("a", "b");
});

it("reads the first topic that matches a pattern, created while down", async () => {
  await (await start({ topics: "events-*" })).close();
  await broker.createTopic("events-eu");
  await send("events-eu", 0, "a");
  await start({ topics: "events-*" });
  await expectSeen("a");
});

it("skips the old records of topics that a pattern matches at the first start", async () => {
  await send("orders", 0, "old");
  await start({ topics: "o?d*s" });
  await send("orders", 0, "new");
  await expectSeen("new");
});

it("reads a topic that was deleted and created again while down", async () => {
  await (await start()).close();
  await broker.client().admin().deleteTopic("orders");
  await broker.createTopic("orders");
  await send("orders", 0, "a");
  await start();
  await expectSeen("a");
});

it("fixes the start of every partition before the first member is ready", async () => {
  await send("orders", 1, "old");
  await (await start({ autoCommit: false })).close();
  const offsets = await client.admin().listGroupOffsets("billing");
  expect(offsets.map(({ offset }) => offset)).toEqual([0, 1]);
});

it("gives members that start at once one start", async () => {
  await send("orders", 0, "old");
  await send("orders", 1, "old");
  const starting = [start(), start(), start(), start()];
  await Promise.race(starting);
  await send("orders", 0, "a");
  await send("orders", 1, "b");
  await Promise.all(starting);
  await expectSeen("a", "b");
});

it("applies `from: { last }` to the first start only", async () => {
  await send("orders", 0, "old");
  await send("orders", 0, "a");
  const first = await start({ from: { last: 1 } });
  await expectSeen("a");
  await first.close();
  await client.admin().createPartitions("orders", 3);
  await send("orders", 2, "b");
  await send("orders", 2, "c");
  await start({ from: { last: 1 } });
  await expectSeen("a", "b", "c");
});
