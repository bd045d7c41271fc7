// Groups, retries, transactions, metrics, and a configuration file with a repeated key.

import { spawnSync } from "node:child_process";
import { Millrace } from "millrace";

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

for (const name of ["orders", "invoices", "orders-dead"]) await admin.createTopic(name);
print("partitions", (await admin.describeTopic("orders")).partitions.length);
await admin.createTopic("orders", { ifNotExists: true });

const send = (value) => ({ topic: "orders", partition: 0, value });
await client.transaction((tx) => { tx.send(send("a")); tx.send(send("bad")); });
print("rolled back", await client.transaction((tx) => { tx.send(send("never")); throw new Error("no"); }).catch(({ message }) => message));
await client.producer().send([send("b"), send("last")]);

const texts = (options, count) => take(client.consumer({ from: "earliest", ...options }), count, (record) => record.text());

const seen = [];
const stop = new AbortController();
const billing = client.consumer({ group: "billing", topics: "orders", from: "earliest" });
await billing.run((record) => {
  seen.push(record.text());
  if (record.text() === "bad") throw new Error("refused");
  if (record.text() === "last") setTimeout(() => stop.abort(), 0);
}, { retry: { attempts: 2 }, deadLetter: "orders-dead", signal: stop.signal });
await billing.close();
print("handled", seen);
print("dead", await texts({ topics: "orders-dead" }, 1));

await client.producer().send(send("later"));
print("resumed", await texts({ group: "billing", topics: "orders" }, 1));

const invoicing = client.consumer({ group: "invoicing", topics: "orders", from: "earliest" });
const running = invoicing.run((record, tx) => tx.send({ topic: "invoices", partition: 0, value: `for ${record.text()}` }), { transactional: true });
print("invoices", await texts({ topics: "invoices" }, 5));
await invoicing.close();
await running;

print("consume", cli("consume orders --from earliest --until-end"));
print("since", cli("consume orders --from 2001-01-01T00:00:00Z --max 1"));
print("groups", cli("groups list").status);
print("health", cli("cluster health").status);
for (const headers of [{}, { origin: "https://charts.example.com" }]) {
  const response = await fetch(`${http}/metrics`, { headers });
  print("metrics", [response.status, response.headers.get("access-control-allow-origin"), (await response.text()).includes("millrace_ready 1")]);
}
await client.close();
