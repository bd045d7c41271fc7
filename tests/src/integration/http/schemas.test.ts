import { jsonProblem } from "@millrace/client-schemas";
import { createTestBroker } from "@millrace/testing";
import { avro } from "millrace/avro";
import { protobuf } from "millrace/protobuf";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { call, lines } from "./api.js";

let broker: Awaited<ReturnType<typeof createTestBroker>>;
let count = 0;

beforeAll(async () => {
  broker = await createTestBroker();
});
afterAll(() => broker.close());

/** Returns a topic that takes only values with an id of this schema. */
async function topicWith(schemaType: string, schema: unknown): Promise<string> {
  const topic = `typed-${count++}`;
  const client = broker.client();
  await client
    .admin()
    .createTopic(topic, { config: { "confluent.value.schema.validation": "true" } });
  const text = typeof schema === "string" ? schema : JSON.stringify(schema);
  await client.schemas.register(`${topic}-value`, { schemaType, schema: text });
  return topic;
}

async function firstOf(topic: string, types: object) {
  for await (const record of broker.client().topic(topic, types).consumer({ from: "earliest" })) {
    return record;
  }
}

const order = { type: "record", name: "Order", fields: [{ name: "id", type: "long" }] };
const proto = 'syntax = "proto3"; message Other {} message Order { int64 id = 1; }';
const closed = {
  type: "object",
  properties: { id: { type: "integer" } },
  additionalProperties: false,
};

describe("a POST with encoding=schema", () => {
  it.each([
    ["AVRO", order, "", avro(order)],
    ["PROTOBUF", proto, "&message=Order", protobuf(proto, { message: "Order" })],
  ])("writes %s that a typed consumer reads", async (type, schema, query, value) => {
    const topic = await topicWith(type, schema);
    const body = '{"id": 9007199254740993}';
    expect((await call(broker, `${topic}?encoding=schema${query}`, { body })).status).toBe(200);
    expect((await firstOf(topic, { value })).value).toEqual({ id: 9_007_199_254_740_993n });
  });

  it("takes an Avro decimal as its digits", async () => {
    const money = { type: "bytes", logicalType: "decimal", precision: 10, scale: 2 };
    const topic = await topicWith("AVRO", money);
    expect((await call(broker, `${topic}?encoding=schema`, { body: '"1200"' })).status).toBe(200);
    expect([...(await firstOf(topic, { value: avro(money) })).value]).toEqual([0x01, 0xd4, 0xc0]);
  });

  it("encodes keys that have a subject, and keeps a tombstone", async () => {
    const topic = await topicWith("AVRO", order);
    await broker
      .client()
      .schemas.register(`${topic}-key`, { schemaType: "AVRO", schema: '"string"' });
    const records = lines({ key: "a", value: { id: 1 } }, { key: "a", value: null });
    expect((await call(broker, `${topic}?encoding=schema`, records)).status).toBe(200);
    const { key } = await firstOf(topic, { key: avro('"string"'), value: avro(order) });
    expect(key).toBe("a");
    expect((await call(broker, topic)).body.records[1].value).toBeNull();
  });

  it.each([
    ["JSON", closed, { id: "12" }, "$/id must be integer"],
    ["JSON", closed, { cents: 12 }, '"cents"'],
    ["JSON", { ...closed, $async: true }, { id: "12" }, "must be integer"],
    ["AVRO", order, { id: "x" }, "id"],
  ])(
    "stores nothing if a line does not match its %s schema (%#)",
    async (type, schema, value, cause) => {
      const topic = await topicWith(type, schema);
      const valid = Array.from({ length: 250 }, (_, id) => ({ value: { id } }));
      const { body, status } = await call(
        broker,
        `${topic}?encoding=schema`,
        lines(...valid, { value }),
      );
      expect([status, body.message]).toEqual([400, expect.stringContaining(cause)]);
      expect(body.message).toContain(
        `line 251: the value does not match version 1 of ${topic}-value`,
      );
      expect((await call(broker, topic)).body.records).toEqual([]);
      expect(
        (await call(broker, `${topic}?encoding=schema`, lines(...valid))).body.records,
      ).toHaveLength(250);
    },
  );

  const cents = { multipleOf: 0.01 };
  const draft4 = { $schema: "http://json-schema.org/draft-04/schema#" };
  const list = {
    type: "record",
    name: "List",
    fields: [{ name: "next", type: ["null", "List"] }],
  };
  const nested = (depth: number) => `${'{"next":'.repeat(depth)}null${"}".repeat(depth)}`;

  it.each([
    ["JSON", { items: cents }, "[19.99, 0.07, -4.35, 0, 1e21]"],
    ["JSON", { ...draft4, ...cents }, "19.99"],
    ["JSON", { multipleOf: 0.1 }, "0.7000000000000001"],
    ["JSON", { properties: { constructor: { type: "string" } } }, "{}"],
    ["JSON", closed, '\uFEFF{"id":1}'],
    ["AVRO", '"float"', "3.4028235e38"],
    ["AVRO", '"float"', '"-Infinity"'],
  ])("takes valid JSON for a %s schema (%#)", async (type, schema, body) => {
    const topic = await topicWith(type, schema);
    expect((await call(broker, `${topic}?encoding=schema`, { body })).status).toBe(200);
  });

  it.each([
    ["JSON", cents, "19.991", "must be multiple of 0.01"],
    ["JSON", { multipleOf: 3 }, "1e22", "must be multiple of 3"],
    ["JSON", cents, "1e400", "must be multiple of 0.01"],
    ["JSON", { required: ["toString"] }, "{}", "required property 'toString'"],
    ["JSON", { properties: { next: { $ref: "#" } } }, nested(50_000), "nested too deeply"],
    ["AVRO", list, nested(600), "next...next"],
    ["AVRO", '"float"', "1e39", "32-bit float"],
    ["AVRO", '"double"', "1e400", "exceeds 1.8e308"],
    ["PROTOBUF", 'syntax = "proto3"; message M { float f = 1; }', '{"f":-1e39}', "32-bit float"],
  ])("names the fault of JSON for a %s schema (%#)", async (type, schema, body, cause) => {
    const topic = await topicWith(type, schema);
    const response = await call(broker, `${topic}?encoding=schema`, { body });
    expect([response.status, response.body.message]).toEqual([400, expect.stringContaining(cause)]);
  });

  it("keeps the digits of a whole number with a decimal point", async () => {
    const topic = await topicWith("AVRO", order);
    const body = '{"id": 9007199254740993.0}';
    expect((await call(broker, `${topic}?encoding=schema`, { body })).status).toBe(200);
    const { value } = await firstOf(topic, { value: avro(order) });
    expect(value).toEqual({ id: 9_007_199_254_740_993n });
  });

  it("stops a pattern that would run for hours", async () => {
    const topic = await topicWith("JSON", { type: "string", pattern: "^(a+)+$" });
    const post = (text: string) => call(broker, `${topic}?encoding=schema`, { body: `"${text}"` });
    expect((await post(`${"a".repeat(60)}b`)).body.message).toContain("simplify its patterns");
    expect((await post("aaa")).status).toBe(200);
  });

  it("names a missing subject", async () => {
    await broker.client().admin().createTopic("plain");
    const { body, status } = await call(broker, "plain?encoding=schema", { body: "{}" });
    expect([status, body.message]).toEqual([400, expect.stringContaining("plain-value")]);
  });
});

it("validates a text for the dashboard's form", async () => {
  const version = { subject: `${await topicWith("JSON", closed)}-value`, version: 1 };
  const { schemas } = broker.client();
  expect(await jsonProblem(schemas, version, '{"id":1}')).toBeUndefined();
  expect(await jsonProblem(schemas, version, '{"id":"12"}')).toContain("$/id must be integer");
});
