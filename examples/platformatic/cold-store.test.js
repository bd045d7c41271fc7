import { Producer, stringSerializers } from "@platformatic/kafka";
import { createTestBroker } from "millrace/testing";
import { afterAll, beforeAll, expect, it } from "vitest";
import { watchColdStore } from "./cold-store.js";

/** @type {import("millrace/testing").TestBroker} */
let broker;
let coldStore;

beforeAll(async () => {
  broker = await createTestBroker({ topics: ["temperatures", "alarms"] });
  coldStore = await watchColdStore({ brokers: [broker.kafka] });
});

afterAll(async () => {
  await coldStore.stop();
  await broker.close();
});

it("writes an alarm for each temperature that is too high", async () => {
  const producer = new Producer({
    clientId: "thermometer",
    bootstrapBrokers: [broker.kafka],
    serializers: stringSerializers,
  });
  const measured = [4, 11, 7, 9].map((celsius) => JSON.stringify({ celsius }));
  await producer.send({
    messages: measured.map((value) => ({ topic: "temperatures", key: "room 3", value })),
  });
  await producer.close();
  await expect.poll(() => broker.records("alarms"), { timeout: 20_000 }).toHaveLength(2);
  const alarms = await broker.records("alarms");
  expect(alarms.map((alarm) => alarm.keyText())).toEqual(["room 3", "room 3"]);
  expect(alarms.map((alarm) => alarm.json())).toEqual([{ aboveMaximum: 3 }, { aboveMaximum: 1 }]);
});
