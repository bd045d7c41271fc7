/** @jest-environment jsdom */

const { defineQueue, Millrace } = require("millrace");
const { createTestBroker } = require("millrace/testing");

jest.setTimeout(60_000);

test("the SDK sends, reads and queues as it does in a page", async () => {
  const { MILLRACE_BOOTSTRAP: url } = process.env;
  const client = new Millrace(url);
  await client.admin().createTopic("clicks", { partitions: 1 });
  await client.producer().send({ topic: "clicks", key: "Zoë", value: "größer" });
  const texts = [];
  const consumer = client.consumer({ topics: "clicks", from: "earliest" });
  for await (const record of consumer.records({ until: "end" })) {
    texts.push(record.text());
  }
  expect(texts).toEqual(["größer"]);
  await client.queue(defineQueue("emails")).add({ to: "ada@example.com" });
  await client.close();
});

test("the test broker names the environment that it needs", async () => {
  await expect(createTestBroker()).rejects.toThrow("environment node");
});
