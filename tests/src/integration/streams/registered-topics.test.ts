// Streams and tables over topics whose schemas are in the registry.

import { Streams, testStreams, tumbling } from "@millrace/streams";
import { createTestBroker, type TestBroker } from "@millrace/testing";
import { type Millrace, nullable, text } from "millrace";
import { avro } from "millrace/avro";
import { protobuf } from "millrace/protobuf";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { z } from "zod";

let broker: TestBroker;
let client: Millrace;

beforeEach(async () => {
  broker = await createTestBroker();
  client = broker.client();
  for (const topic of ["in", "rows", "out", "dead"]) {
    await broker.createTopic(topic, { partitions: 1, config: { "retention.ms": "-1" } });
  }
});
afterEach(() => broker.close());

const recordOf = <T>(name: string, ...fields: object[]) =>
  avro<T>({ type: "record", name, fields });
const amount = { name: "amount", type: "int" };
const Id = recordOf<{ id: number }>("Id", { name: "id", type: "int" });
const OrderV1 = recordOf<{ amount: number }>("Order", amount);
const OrderV2 = recordOf<{ amount: number; note: string }>("Order", amount, {
  name: "note",
  type: "string",
  default: "none",
});
const Label = protobuf<{ text: string }>('syntax = "proto3"; message Label { string text = 1; }');
const register = true;

describe("a table", () => {
  it("reads older versions with a schema that is not registered, and writes after registering", async () => {
    const writer = client.topic("rows", { key: Id, value: OrderV1, register, idIn: "header" });
    await writer.send([1, 2].map((id) => ({ key: { id }, value: { amount: id } })));
    const reader = client.table("rows", { key: Id, value: OrderV2 });
    await reader.ready();
    expect(reader.get({ id: 1 })).toEqual({ amount: 1, note: "none" });
    const row = { amount: 5, note: "new" };
    await expect(reader.set({ id: 1 }, row)).rejects.toMatchObject({ code: "RESOURCE_NOT_FOUND" });

    const table = client.table("rows", { key: Id, value: OrderV2, register });
    await Promise.all([table.set({ id: 1 }, row), table.delete({ id: 2 })]);
    await reader.ready();
    expect([...reader]).toEqual([[{ id: 1 }, row]]);
    expect(await client.schemas.versions("rows-value")).toEqual([1, 2]);
  });

  it("registers validators, and finds keys that have an id in front", async () => {
    const types = { key: z.object({ id: z.number() }), value: z.object({ name: z.string() }) };
    const table = client.table("rows", { ...types, register, idIn: "prefix" });
    await table.set({ id: 1 }, { name: "Ada" });
    expect(table.get({ id: 1 })).toEqual({ name: "Ada" });
    expect(await client.schemas.subjects()).toEqual(["rows-key", "rows-value"]);
  });
});

describe("a stream application", () => {
  const newApp = () =>
    new Streams({ client, name: "app", commitIntervalMs: 10, deadLetter: "dead" });

  async function runUntil(app: Streams, count: number, topic = "out") {
    const stop = new AbortController();
    const running = app.run({ signal: stop.signal });
    await Promise.race([running, expect.poll(() => broker.records(topic)).toHaveLength(count)]);
    stop.abort();
    await running;
  }

  /** Each call has new serdes, as a new process does, so no schema is cached. */
  function joining() {
    const app = newApp();
    const labels = app.table("rows", { key: Id, value: Label });
    app
      .stream("in", { key: Id, value: OrderV2 })
      .join(labels, ({ value }, row) => ({ text: `${row?.text} ${value.amount} ${value.note}` }))
      .to("out", { value: Label, register });
    return app;
  }

  it("stops when its output schema is deleted permanently", async () => {
    await client.topic("in", { value: OrderV2, register }).send({ value: { amount: 1, note: "" } });
    const app = newApp();
    app.stream("in", { value: OrderV2 }).to("out", { value: OrderV2, register });
    const failure = app.run().catch((error) => error);
    await expect.poll(() => broker.records("out")).toHaveLength(1);
    await client.schemas.delete("out-value");
    await client.schemas.delete("out-value", { permanent: true });
    expect(await failure).toMatchObject({ code: "RESOURCE_NOT_FOUND" });
  });

  it("joins Avro with a restored Protobuf table, and writes registered keys and values", async () => {
    const rows = client.topic("rows", { key: Id, value: Label, register, idIn: "header" });
    await rows.send({ key: { id: 1 }, value: { text: "one" } });
    const orders = client.topic("in", { key: Id, value: OrderV1, register });
    await orders.send({ key: { id: 1 }, value: { amount: 3 } });
    await runUntil(joining(), 1);
    await orders.send({ key: { id: 1 }, value: { amount: 4 } });
    await runUntil(joining(), 2);

    const read = [];
    const out = client.topic("out", { key: Id, value: Label });
    for await (const { key, value } of out.consumer({ from: "earliest" })) {
      if (read.push([key.id, value.text]) === 2) {
        break;
      }
    }
    expect(read).toEqual([
      [1, "one 3 none"],
      [1, "one 4 none"],
    ]);
    expect(await client.schemas.versions("out-key")).toEqual([1]);
  });

  it("passes a Protobuf message with declared defaults through keyBy and a state, and sets no field", async () => {
    const value = protobuf(
      'syntax = "proto2"; message M { optional string id = 1; optional bool isNew = 2 [default = true]; }',
    );
    await client
      .topic("in", { key: text(), value, register })
      .send({ key: "k", value: { id: "a" } });
    const app = newApp();
    app
      .stream("in", { value })
      .filter((record) => record.value.isNew)
      .process("latest", (record, { state }) => [state.set(record.value)].map(() => record.value))
      .keyBy("by-id", (record) => record.value.id)
      .to("out", { value, register });
    await runUntil(app, 1);
    const [{ value: read }] = await broker.records(client.topic("out", { value }));
    expect([Object.keys(read), read.isNew]).toEqual([["id"], true]);
  });

  it("dead-letters a record with an unknown schema id, and continues", async () => {
    await client.producer().send({ topic: "in", value: Uint8Array.of(0, 0, 0, 0, 99, 2) });
    await client.topic("in", { value: OrderV1, register }).send({ value: { amount: 3 } });
    const app = newApp();
    app.stream("in", { value: nullable(OrderV1) }).to("out");
    await runUntil(app, 1);
    expect((await broker.records("out"))[0]?.json()).toEqual({ amount: 3 });
    expect(await broker.records("dead")).toHaveLength(1);
  });

  it("stops when an output's schema is not registered, without a dead letter", async () => {
    await client.producer().send({ topic: "in", value: '{"amount":1}' });
    const app = newApp();
    app.stream<{ amount: number }>("in").to("out", { value: OrderV1 });
    await expect(app.run()).rejects.toMatchObject({ code: "RESOURCE_NOT_FOUND" });
    expect(await broker.records("dead")).toEqual([]);
  });

  it.each(["header", "prefix"] as const)("drops the input's id in the %s", async (idIn) => {
    const value = z.object({ amount: z.number() });
    await client.topic("in", { value, register, idIn }).send({ value: { amount: 3 } });
    const app = newApp();
    app
      .stream<{ amount: number }>("in")
      .map((record) => record.value.amount)
      .to("out");
    await runUntil(app, 1);
    const [record] = await broker.records("out");
    expect([record?.text(), record?.headers]).toEqual(["3", []]);
  });

  it("sends registered values from process, once", async () => {
    await client.producer().send({ topic: "in", key: "a", value: "7" });
    const app = newApp();
    app.stream<number>("in").process<number>(
      "p",
      ({ key, value }, { send, state }) => {
        state.set((state.get() ?? 0) + value);
        send({ topic: "out", key, value: { amount: state.get() ?? 0 } }, OrderV1);
      },
      { register },
    );
    await runUntil(app, 1);
    const table = client.table("out", { key: text(), value: OrderV1 });
    await table.ready();
    expect([...table]).toEqual([["a", { amount: 7 }]]);
  });

  it("sends the record of a typed topic as it is", async () => {
    const out = client.topic("out", { value: z.object({ amount: z.number() }), register });
    await out.ready();
    const app = newApp();
    app.stream("in").process("p", (_, { send }) => send(out.record({ value: { amount: 1 } })));
    const tester = testStreams(app);
    tester.write("in", { value: 0 });
    expect(tester.read("out")).toMatchObject([
      { value: { amount: 1 }, headers: [{ key: "__value_schema_id" }] },
    ]);
  });

  it("runs in testStreams without a registry, also through windows", () => {
    const tester = testStreams(joining());
    tester.write("rows", { key: { id: 1 }, value: { text: "one" } });
    tester.write("in", { key: { id: 1 }, value: { amount: 3, note: "x" } });
    expect(tester.read("out")).toMatchObject([{ key: { id: 1 }, value: { text: "one 3 x" } }]);

    const app = newApp();
    const windows = app.stream("in", { key: Id }).window(tumbling({ sizeMs: 10, graceMs: 0 }));
    windows.count("n").final().to("out");
    const counter = testStreams(app);
    counter.write("in", { key: { id: 2 }, value: 1 });
    counter.advance(60_000);
    expect(counter.read("out")).toMatchObject([{ key: { id: 2 }, value: { result: 1 } }]);
  });

  it("refuses a schema for state and for keyBy, and merged keys of two schemas", () => {
    const app = newApp();
    const orders = app.stream("in", { key: Id, value: OrderV1 });
    const refused = expect.objectContaining({ code: "INVALID_CONFIG_VALUE" });
    expect(() => orders.reduce("r", (a) => a, { state: OrderV1 })).toThrow(refused);
    expect(() => orders.keyBy("k", () => ({ id: 1 }), { key: Id })).toThrow(refused);
    expect(() => orders.merge(app.stream("rows", { key: OrderV1 }))).toThrow(refused);
  });
});
