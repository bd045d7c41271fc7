// Input that the SDK knows to be wrong is refused with its remedy, and stores nothing.

import { defineQueue } from "millrace";
import { expect, it } from "vitest";
import { simulated } from "./sdk-world.js";

const record = { topic: "orders", value: "paid" };
const sending = (fields, options) => (client) =>
  client.producer().send({ ...record, ...fields }, options);
const queueOf = (client) => client.queue(defineQueue("orders"));

it.each([
  ["did you mean keys?", (client) => client.consumer({ topics: "orders", key: "ada" })],
  ["write isolation", (client) => client.consumer({ topics: "orders", readUncommitted: true })],
  [
    "did you mean timeoutMs?",
    (client) => client.consumer({ topics: "orders" }).close({ timeout: 1 }),
  ],
  ["convert it with String()", sending({ recordId: 17 })],
  ["did you mean recordId?", sending({ record_id: "17" })],
  ["its field recordId", sending({}, { id: "17" })],
  ["send({ topic, value, delayMs })", sending({}, { delayMs: 5_000 })],
  ["a debounce needs", sending({ recordId: "17", replace: true })],
  ["a debounce needs", sending({ delayMs: 1, replace: true })],
  ["true or false", sending({ recordId: "17", delayMs: 1, replace: "yes" })],
  ['"gzip"', (client) => client.transaction((tx) => tx.send(record), { compression: "zip" })],
  ["has no options", (client) => client.transaction((tx) => tx.send(record, { delayMs: 1 }))],
  ["add(data, options)", (client) => queueOf(client).add("welcome", {}, { delayMs: 1 })],
  ["worker.run(handler", (client) => queueOf(client).worker(() => {})],
])("is refused with: %s (%#)", (remedy, call) =>
  simulated(async ({ client, sleep }) => {
    await client.admin().createTopic("orders", { partitions: 1 });
    await expect((async () => await call(client))()).rejects.toMatchObject({
      code: expect.stringMatching(/^INVALID_(ARGUMENT|CONFIG_VALUE)$/),
      message: expect.stringContaining(remedy),
    });
    await sleep(6_000);
    const { partitions } = await client.admin().describeTopic("orders");
    expect(partitions[0].highWatermark).toBe(0);
  }),
);
