import { createTestBroker } from "@millrace/testing";
import { expect, it } from "vitest";
import { call, lines } from "../http/api.js";

function recordingLogger() {
  const warnings: string[] = [];
  const ignore = () => {};
  const warn = (fields, message) => warnings.push(`${message} ${fields.reason ?? ""}`);
  const logger = {
    trace: ignore,
    debug: ignore,
    info: ignore,
    warn,
    error: warn,
    fatal: warn,
    child: () => logger,
  };
  return { logger, warnings };
}

it("warns the sender and the log of records that are older than the retention", async () => {
  const [inBroker, inClient] = [recordingLogger(), recordingLogger()];
  await using broker = await createTestBroker({ logger: inBroker.logger });
  const client = broker.client({ logger: inClient.logger });
  await client
    .admin()
    .createTopics([
      { name: "orders" },
      { name: "archive", config: { "retention.ms": -1 } },
      { name: "table", config: { "cleanup.policy": "compact" } },
      { name: "stamped", config: { "message.timestamp.type": "LogAppendTime" } },
    ]);
  const producer = client.producer();
  const inSeconds = { key: "k", value: "a", timestamp: 1_772_668_800 };
  await producer.send({ topic: "orders", value: "new" });
  for (const topic of ["archive", "table", "stamped"]) {
    await producer.send({ topic, ...inSeconds });
  }
  expect(inClient.warnings).toEqual([]);

  const warning = expect.stringMatching(
    /orders are older than its retention.*multiply them by 1000/,
  );
  await producer.send({ topic: "orders", ...inSeconds });
  await producer.send({ topic: "orders", ...inSeconds });
  expect(inClient.warnings).toEqual([warning]);
  expect(
    (await call(broker, "orders", lines({ value: "new" }, inSeconds, { value: "new" }))).body
      .warning,
  ).toEqual(warning);
  expect(inBroker.warnings.filter((line) => line.includes("expired"))).toEqual([warning]);
});

it("warns a transaction of such records", async () => {
  const { logger, warnings } = recordingLogger();
  await using broker = await createTestBroker();
  const client = broker.client({ logger });
  await client.admin().createTopic("orders");
  const record = { topic: "orders", value: "a", timestamp: 1_772_668_800 };
  await client.transaction((tx) => [record, record].forEach(tx.send));
  expect(warnings).toEqual([
    expect.stringMatching(/orders are older than its retention.*multiply them by 1000/),
  ]);
});
