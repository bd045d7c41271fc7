// Sending and reading records, with each option and codec, beside the plain path.

import { readFileSync } from "node:fs";
import { join } from "node:path";
import avsc from "avsc";
import * as cborX from "cbor-x";
import { Kafka, logLevel, Partitioners } from "kafkajs";
import { cbor, json, Millrace, type ProducerRecord, type SerdeLike } from "millrace";
import { avro } from "millrace/avro";
import { protobuf } from "millrace/protobuf";
import protobufjs from "protobufjs";
import { z } from "zod";
import {
  callers,
  inLists,
  type Order,
  type Rig,
  type Row,
  range,
  readAll,
  type Step,
} from "./rig.js";

interface Way {
  readonly compression?: "gzip" | "lz4" | "snappy" | "zstd";
  /** Further fields of each record. */
  readonly more?: (index: number) => Partial<ProducerRecord>;
  readonly connect?: () => Promise<Millrace>;
}

const fields = (types: object): { name: string; type: unknown }[] =>
  Object.entries(types).map(([name, type]) => ({ name, type }));
const item = { type: "record", name: "Item", fields: fields({ sku: "string", count: "int" }) };
export const avroOrder: object = {
  type: "record",
  name: "Order",
  fields: fields({
    ...{ id: "string", customer: "string", amount: "double", note: "string" },
    items: { type: "array", items: item },
  }),
};
const protoOrder = `syntax = "proto3";
message Order { string id = 1; string customer = 2; double amount = 3; string note = 4; repeated Item items = 5; }
message Item { string sku = 1; int32 count = 2; }`;
const zodOrder = z.object({
  id: z.string(),
  customer: z.string(),
  amount: z.number(),
  note: z.string(),
  items: z.array(z.object({ sku: z.string(), count: z.number() })),
});

type Codec = readonly [
  name: string,
  serde: SerdeLike<Order, unknown>,
  library: string,
  encode: (order: Order) => Uint8Array | string,
  decode: (bytes: Buffer) => unknown,
];

function codecs(): Codec[] {
  const type = avsc.Type.forSchema(avroOrder as never);
  const message = protobufjs.parse(protoOrder).root.lookupType("Order");
  const parsed = (bytes: Buffer): unknown => JSON.parse(bytes.toString());
  return [
    ["json()", json(), "JSON", JSON.stringify, parsed],
    [
      "zod",
      zodOrder,
      "zod",
      (it) => JSON.stringify(zodOrder.parse(it)),
      (it) => zodOrder.parse(parsed(it)),
    ],
    ["cbor()", cbor(), "cbor-x", cborX.encode, cborX.decode],
    ["avro()", avro(avroOrder), "avsc", (it) => type.toBuffer(it), (it) => type.fromBuffer(it)],
    [
      "protobuf()",
      protobuf(protoOrder),
      "protobufjs",
      (it) => message.encode(it).finish(),
      (it) => message.decode(it),
    ],
  ];
}

function typedRow(rig: Rig, [name, value, library, encode, decode]: Codec): Row {
  const typed: Step = async (count) => {
    const topic = rig.client.topic(await rig.topic(), { value, register: "~codec" in value });
    await topic.ready();
    return async () => {
      await callers(count, 500, (index) => topic.send({ value: rig.order(index) }));
      await readAll(topic.consumer({ from: "earliest" }), count, (record) => record.value);
    };
  };
  const byHand: Step = async (count) => {
    const topic = await rig.topic();
    const producer = rig.closing(rig.client.producer());
    return async () => {
      await callers(count, 500, (index) =>
        producer.send({ topic, value: encode(rig.order(index)) }),
      );
      await readAll(rig.client.consumer({ topics: topic, from: "earliest" }), count, (record) => {
        const { buffer, byteOffset, length } = record.value as Uint8Array;
        return decode(Buffer.from(buffer, byteOffset, length));
      });
    };
  };
  return { name: `records: ${name}`, items: 40_000, step: typed, baseline: [library, byHand] };
}

/** Starts a broker with TLS, logins and ACLs, and logs in as a user that has a hundred rules. */
async function securedClient(rig: Rig): Promise<Millrace> {
  const { address, directory } = await rig.server("millrace", ["--secure", "--host=127.0.0.1"]);
  const read = (file: string): string =>
    readFileSync(join(directory, "broker-0", file), "utf8").trim();
  const connect = (username: string): Millrace =>
    new Millrace({
      bootstrap: address.replace("ws:", "wss:"),
      auth: { username, password: read("admin.password") },
      tls: { ca: read("tls/authority.pem") },
    });
  await using owner = connect("admin");
  await owner.admin().users.create("load", read("admin.password"));
  await owner.admin().acls.add(
    range(100).map((index) => ({
      ...{ principal: "load", effect: "allow", operation: "all", resourceType: "topic" },
      patternType: "prefixed",
      name: index === 0 ? "name-" : `other-${index}`,
    })),
  );
  const client = connect("load");
  rig.add({ pids: [], stop: () => client.close() });
  return client;
}

export function recordRows(rig: Rig): Row[] {
  const sendAndRead =
    ({ compression, connect, more }: Way, isOneByOne = false): Step =>
    async (count) => {
      const client = (await connect?.()) ?? rig.client;
      const topic = rig.name();
      await client.admin().createTopic(topic);
      rig.afterTurn(() => client.admin().deleteTopic(topic));
      const producer = rig.closing(client.producer({ compression }));
      const recordOf = (index: number): ProducerRecord =>
        Object.assign(rig.record(topic, index), more?.(index));
      return async () => {
        await (isOneByOne
          ? callers(count, 1, (index) => producer.send(recordOf(index)))
          : inLists(count, (indexes) => producer.send(indexes.map(recordOf))));
        await readAll(
          client.consumer({ topics: topic, from: "earliest" }),
          count,
          (record) => record.header("tenant") ?? record.json(),
        );
      };
    };
  const kafkajs =
    (isOneByOne: boolean): Step =>
    async (count) => {
      const topic = await rig.topic();
      const kafka = new Kafka({ brokers: [new URL(rig.url).host], logLevel: logLevel.NOTHING });
      const producer = kafka.producer({ createPartitioner: Partitioners.DefaultPartitioner });
      await producer.connect();
      rig.afterTurn(() => producer.disconnect());
      const send = (indexes: number[]): Promise<unknown> =>
        producer.send({
          topic,
          messages: indexes.map((index) => rig.record(topic, index) as never),
        });
      return async () => {
        await (isOneByOne ? callers(count, 1, (index) => send([index])) : inLists(count, send));
        await readAll(rig.client.consumer({ topics: topic, from: "earliest" }), count, () => 0);
      };
    };
  let secured: Promise<Millrace> | undefined;
  const headers = ["tenant", "type", "source", "trace"].map((key) => ({ key, value: `${key}-1` }));
  const ways: Record<string, Way> = {
    gzip: { compression: "gzip" },
    lz4: { compression: "lz4" },
    snappy: { compression: "snappy" },
    zstd: { compression: "zstd" },
    headers: { more: () => ({ headers }) },
    "record ids": { more: (index) => ({ recordId: `id-${index}` }) },
    ttlMs: { more: () => ({ ttlMs: 3_600_000 }) },
    "TLS, a login and ACLs": { connect: () => (secured ??= securedClient(rig)) },
  };
  const rows = [false, true].flatMap((isOneByOne): Row[] => {
    const [how, items] = isOneByOne ? ["one by one", 1_000] : ["in lists", 60_000];
    const baseline = ["plain records", sendAndRead({}, isOneByOne)] as const;
    return [
      ...Object.entries(ways).map(([name, way]) => ({
        name: `records ${how}: ${name}`,
        step: sendAndRead(way, isOneByOne),
      })),
      { name: `records ${how}: kafkajs`, step: kafkajs(isOneByOne), isServerOnly: true },
    ].map((row) => ({ ...row, items, baseline }));
  });
  return [...rows, ...codecs().map((codec) => typedRow(rig, codec))];
}
