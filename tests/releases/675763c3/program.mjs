// Queues, delayed records, schemas, tables, streams and the HTTP API.

import { spawnSync } from "node:child_process";
import { Streams, testStreams, tumbling } from "@millrace/streams";
import { cbor, Millrace } from "millrace";
import { avro } from "millrace/avro";
import { protobuf } from "millrace/protobuf";

const { BROKER, CLI } = process.env;
const http = BROKER.replace("ws", "http");
const print = (name, value) =>
  console.log(name, JSON.stringify(value, (_, each) => (typeof each === "bigint" ? `${each}n` : each)));
const codeOf = (promise) => promise.then(() => "no error", (error) => error.code);

function cli(line, input) {
  const { status, stdout } = spawnSync(process.execPath, [CLI, ...line.split(" "), "-b", BROKER], { input, encoding: "utf8" });
  return { status, stdout };
}

async function take(records, count, convert) {
  const taken = [];
  for await (const record of records) {
    if (taken.push(convert(record)) === count) break;
  }
  return taken;
}

const client = new Millrace(BROKER);
const admin = client.admin();

for (const name of ["jobs", "jobs-dead", "avro", "proto", "cbor", "web"]) await admin.createTopic(name);
const producer = client.producer();
const { id } = await producer.send({ topic: "jobs", value: "cancelled", delayMs: 86_400_000 });
print("cancel", [await admin.scheduled.cancel(id), await admin.scheduled.cancel(id)]);
await producer.send([{ topic: "jobs", value: "now" }, { topic: "jobs", value: "bad" }]);
await producer.send({ topic: "jobs", value: "delayed", delayMs: 50 });

const runs = [];
const delayed = {};
delayed.promise = new Promise((resolve) => (delayed.resolve = resolve));
const worker = client.consumer({ group: "workers", topics: "jobs", mode: "queue" });
const running = worker.run((job) => {
  runs.push(job.text());
  if (job.text() === "delayed") delayed.resolve();
  if (job.text() === "bad") throw new Error("refused");
}, { retry: { attempts: 2, backoffMs: 10 }, deadLetter: "jobs-dead" });
print("dead", await take(client.consumer({ topics: "jobs-dead", from: "earliest" }), 1, (record) => record.text()));
await delayed.promise;
await worker.close();
await running;
print("runs", runs.sort());

const hex = (bytes) => Buffer.from(bytes).toString("hex");
const Order = avro({ type: "record", name: "Order", fields: [{ name: "id", type: "long" }, { name: "note", type: ["null", "string"], default: null }] });
const Click = protobuf(`syntax = "proto3";
  import "google/protobuf/timestamp.proto";
  message Click {
    enum Kind { TAP = 0; HOLD = 1; }
    string page_name = 1; int64 count = 2; Kind kind = 3; map<string, int32> tags = 4; repeated uint32 path = 5;
    oneof who { string user = 6; int32 guest = 7; }
    optional bool seen = 8; google.protobuf.Timestamp at = 9; double unset = 10;
  }`);
const sorted = (value) => Object.entries(value).sort();
for (const [name, serde, value] of [
  ["avro", Order, { id: 9_007_199_254_740_993n, note: "a" }],
  ["proto", Click, { page_name: "/", count: 2n ** 60n, kind: "HOLD", tags: { a: 1 }, path: [1, 2], guest: 0, at: { seconds: 5n, nanos: 6 } }],
  ["cbor", cbor(), { big: 2n ** 63n, at: new Date(0) }],
]) {
  const topic = client.topic(name, { value: serde, ...(name !== "cbor" && { register: true }) });
  await topic.send({ value });
  print(`${name} value`, await take(topic.consumer({ from: "earliest" }), 1, (record) => sorted(record.value)));
  print(`${name} bytes`, await take(client.consumer({ topics: name, from: "earliest" }), 1, (record) => hex(record.value)));
}
print("subjects", await client.schemas.subjects());
print("incompatible", await codeOf(client.schemas.register("avro-value", { schemaType: "AVRO", schema: '"string"' })));
print("produce", cli("produce avro", '{"id":7,"note":null}\n').status);
const clicks = cli("consume proto --from earliest --until-end");
// The upgrade step of 0.11.0: a Timestamp is printed as text.
clicks.stdout = clicks.stdout.replace('"1970-01-01T00:00:05.000000006Z"', '{"seconds":5,"nanos":6}');
print("decoded", [cli("consume avro --from earliest --until-end"), clicks]);

await admin.createTopic("flags", { config: { "cleanup.policy": "compact" } });
const flags = client.table("flags");
await flags.ready();
await flags.set("a", { on: true });
await flags.set("b", 1);
await flags.delete("b");
print("table", [flags.get("a"), flags.get("b"), flags.size]);

const app = new Streams({ client, name: "revenue" });
const regions = app.table("regions");
app.stream("orders")
  .keyBy("by-customer", ({ value }) => value.customer)
  .join(regions, ({ value }, region) => ({ ...value, region: region ?? "none" }))
  .keyBy("by-region", ({ value }) => value.region)
  .window(tumbling({ sizeMs: 60_000, graceMs: 10_000 }))
  .aggregate("per-region", () => 0, (sum, { value }) => sum + value.amount)
  .final()
  .to("revenue");
const tester = testStreams(app);
tester.write("regions", { key: "ada", value: "eu", timestamp: 0 });
for (const [customer, amount, timestamp] of [["ada", 3, 1], ["bob", 4, 2], ["ada", 5, 60_000], ["ada", 6, 59_999]]) {
  tester.write("orders", { value: { customer, amount }, timestamp });
}
tester.advance(200_000);
print("revenue", tester.read("revenue").map(({ key, value }) => [value.start, key, value.result]).sort());

const post = async (path, body, headers) => {
  const response = await fetch(`${http}/v1/topics/${path}`, { method: "POST", body, headers });
  const { records, code } = await response.json();
  return [response.status, records ?? code];
};
print("post", await post("web?key=k", "text"));
print("lines", await post("web", '{"value":{"n":12345678901234567890}}\n{"valueBase64":"/w==","headers":{"a":"b"}}', { "content-type": "application/x-ndjson" }));
print("raw beside a schema", await post("avro", "no avro"));
print("missing", await post("missing", "a"));
for (const encoding of ["text", "json", "base64"]) {
  const page = await (await fetch(`${http}/v1/topics/web?encoding=${encoding}`)).text();
  print(encoding, page.replace(/"timestamp":\d+,|"cursor":"[^"]*",/g, ""));
}
await client.close();
