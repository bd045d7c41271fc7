import { Kafka, Partitioners } from "kafkajs";
import { createTestBroker } from "millrace/testing";
import { afterAll, beforeAll, expect, it } from "vitest";
import { startInvoicing } from "./invoicing.js";

/** @type {import("millrace/testing").TestBroker} */
let broker;
let invoicing;

beforeAll(async () => {
  broker = await createTestBroker({ topics: ["orders", "invoices"] });
  invoicing = await startInvoicing({ brokers: [broker.kafka] });
});

afterAll(async () => {
  await invoicing.stop();
  await broker.close();
});

async function order(key, value) {
  const producer = new Kafka({ brokers: [broker.kafka] }).producer({
    createPartitioner: Partitioners.DefaultPartitioner,
  });
  await producer.connect();
  await producer.send({ topic: "orders", messages: [{ key, value: JSON.stringify(value) }] });
  await producer.disconnect();
}

it("writes an invoice for an order", async () => {
  await order("42", { items: 3, price: 19.99 });
  await expect.poll(() => broker.records("invoices"), { timeout: 20_000 }).toHaveLength(1);
  const [invoice] = await broker.records("invoices");
  expect(invoice.keyText()).toBe("42");
  expect(invoice.json()).toEqual({ totalCents: 5997 });
});
