const { createTestBroker, createTestCluster } = require("millrace/testing");
const { MillraceError } = require("millrace");

jest.setTimeout(60_000);

test.each(["memory", "temporary"])(
  "records survive a restart, with files in %s",
  async (dataDirectory) => {
    const broker = await createTestBroker({ dataDirectory, topics: ["orders"] });
    const codecs = ["none", "gzip", "snappy", "lz4", "zstd"];
    for (const compression of codecs) {
      const value = compression.repeat(500);
      await broker.client().producer({ compression }).send({ topic: "orders", value });
    }
    await broker.restart();
    const records = await broker.records("orders");
    expect(records.map((record) => record.text())).toEqual(codecs.map((name) => name.repeat(500)));
    await broker.close();
  },
);

test("a transaction, a group and an error work", async () => {
  const broker = await createTestBroker({ topics: ["orders"] });
  const client = broker.client();
  await client.transaction((tx) => tx.send({ topic: "orders", value: Buffer.from('{"id":1}') }));
  for await (const record of client.consumer({ group: "g", topics: "orders", from: "earliest" })) {
    expect(record.json()).toStrictEqual({ id: 1 });
    break;
  }
  await expect(client.admin().createTopic("orders")).rejects.toBeInstanceOf(MillraceError);
  await broker.close();
});

test("a cluster goes on without its leader, under fake timers", async () => {
  jest.useFakeTimers();
  const cluster = await createTestCluster({ topics: ["orders"] });
  await (await cluster.leader("orders")).kill();
  await cluster.client().producer().send({ topic: "orders", value: "paid" });
  expect(await cluster.records("orders")).toHaveLength(1);
  await cluster.close();
});
