// Fake timers are active before the packages load, as with Jest's `fakeTimers.enableGlobally`.
jest.useFakeTimers();
const { createTestBroker } = require("millrace/testing");

test("a record is sent over a restart", async () => {
  const broker = await createTestBroker({ dataDirectory: "temporary", topics: ["orders"] });
  const producer = broker.client().producer();
  await producer.send({ topic: "orders", value: "ordered" });
  await broker.kill();
  const sending = producer.send({ topic: "orders", value: "paid" });
  await broker.restart();
  await sending;
  expect(await broker.records("orders")).toHaveLength(2);
  await broker.close();
}, 60_000);
