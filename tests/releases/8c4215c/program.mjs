// Topics, producers, consumers, typed topics and the CLI.

import { spawnSync } from "node:child_process";
import { json, Millrace, nullable, text } from "millrace";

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

await admin.createTopic("orders", { partitions: 3, config: { "retention.ms": "-1" } });
print("again", await codeOf(admin.createTopic("orders")));
print("bad name", await codeOf(admin.createTopic("a b")));
print("missing", await codeOf(admin.describeTopic("missing")));

for (const compression of ["none", "gzip", "snappy", "lz4", "zstd"]) {
  const producer = client.producer({ compression });
  const headers = [{ key: "codec", value: compression }];
  const { partition, offset } = await producer.send({ topic: "orders", key: compression, value: "é😀", headers, timestamp: 1_700_000_000_000 });
  print("sent", [compression, partition, offset]);
}
const decode = (bytes) => bytes && new TextDecoder().decode(bytes);
const read = await take(client.consumer({ topics: ["orders"], from: "earliest" }), 5, (record) =>
  [record.partition, record.offset, record.timestamp, decode(record.key), record.text(), record.headers.map(({ key, value }) => [key, decode(value)])]);
print("read", read.sort());

await admin.createTopic("typed");
const typed = client.topic("typed", { key: text(), value: nullable(json()) });
await typed.send({ key: "a", value: { n: 1.5, list: [null, "x"], left: undefined } });
await typed.send({ key: "a", value: null });
print("typed", await take(typed.consumer({ from: "earliest" }), 2, ({ key, value }) => [key, value]));

await admin.createTopic("small", { config: { "max.message.bytes": "200", "cleanup.policy": "compact" } });
print("no key", await codeOf(client.producer().send({ topic: "small", value: "x" })));

print("create", cli("topics create lines --partitions 1").status);
print("produce", cli("produce lines --key-separator :", "1:a\n2:b:c\n3:\n").status);
print("consume", cli("consume lines --from earliest --until-end"));
print("from", cli("consume lines --from offset:1 --max 1"));
print("unknown flag", cli("topics list --gone").status);
print("health", (await fetch(`${http}/health`)).status);
await client.close();
