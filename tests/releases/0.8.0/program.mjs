// Lists of records by poll, the retry of a failed job, a key's newest records, append ids in a
// transaction, conditions over HTTP, and the new flags of the CLI.

import { spawnSync } from "node:child_process";
import { setTimeout as sleep } from "node:timers/promises";
import { defineQueue, json, Millrace } from "millrace";

const { BROKER, CLI } = process.env;
const print = (name, value) => console.log(name, JSON.stringify(value));
const codeOf = (promise) => promise.then(() => "no error", (error) => error.code);
const textsOf = (records) => records.map((record) => record.text());
const keyUrl = (rest) => `${BROKER.replace(/^ws/, "http")}/v1/topics/chats/keys/${rest}`;

function cli(line, input = "") {
  const { status, stdout } = spawnSync(process.execPath, [CLI, ...line.split(" "), "-b", BROKER], { input, encoding: "utf8" });
  return { status, lines: stdout.trim().split("\n") };
}

const client = new Millrace(BROKER);
const admin = client.admin();

// Polls
await admin.createTopic("orders");
await client.producer({ acks: -1 }).send(["a", "b", "c", "d", "e"].map((value) => ({ topic: "orders", value })));
const member = () => client.consumer({ topics: "orders", group: "archive", from: "earliest" });
const poll = async (consumer, maxRecords) => textsOf(await consumer.poll({ timeoutMs: "30s", maxRecords }));
const first = member();
print("two lists", [await poll(first, 2), await poll(first, 2)]);
await first.close();
const second = member();
print("the outstanding list comes again", await poll(second, 3));
await second.commit();
print("after the timeout", await second.poll({ timeoutMs: 100 }));
await second.close();

// A key's newest records
await admin.createTopic("chats", { partitions: 3, config: { "key.index": "true", "retention.ms": "-1" } });
const chat = client.key("chats", "room/1");
const { version } = await chat.append(["1", "2", "3", "4", "5"].map((value) => ({ value })), { expect: "none" });
const newest = await chat.read({ last: 3 });
print("last", [textsOf(newest.records), newest.hasEarlier, newest.version === version]);
const earlier = await chat.read({ last: 3, before: newest.records[0].version });
print("before", [textsOf(earlier.records), earlier.hasEarlier]);
print("keys read --last", cli("keys read chats room/1 --last 2"));
print("GET with last", (await (await fetch(keyUrl("?key=room%2F1&last=2"))).json()).records.map(({ value }) => value));
const post = async (header) => (await fetch(keyUrl("web"), { method: "POST", headers: { [header]: "*" }, body: "opened" })).status;
print("conditions with *", [await post("If-Match"), await post("If-None-Match"), await post("If-None-Match"), await post("If-Match")]);

// Append ids in a transaction
async function transfer() {
  const tx = await client.transaction((tx) => {
    for (const key of ["ada", "bob"]) tx.append(client.key("chats", key), { value: "moved" }, { expect: "any", appendId: "move-1" });
    return tx;
  });
  return tx.duplicate;
}
print("repeated transaction", [await transfer(), await transfer(), textsOf((await client.key("chats", "bob").read()).records)]);
print("a condition that send cannot honour", await codeOf(client.producer().send({ topic: "orders", value: "f" }, { expect: "none" })));

// Failed jobs
const reports = client.queue(defineQueue("reports", { result: json(), retry: { attempts: 1 } }));
let isMended = false;
const worker = reports.worker();
const running = worker.run((job) => {
  if (!isMended) throw new Error("the printer is on fire");
  return job.data;
});
const { jobId } = await reports.add("generated");
await reports.add("named", { id: "r-17" });
print("failures", [await codeOf(reports.result(jobId)), await codeOf(reports.result("r-17"))]);
while ((await reports.counts()).failed !== 2) await sleep(50);
isMended = true;
print("two retries at once", (await Promise.all([reports.retry(jobId), reports.retry(jobId)])).sort());
print("result under the same id", await reports.result(jobId));
print("queues retry", [cli("queues retry reports r-17").status, await reports.result("r-17")]);
print("failed afterwards", (await reports.counts()).failed);
print("retry of an unknown job", await reports.retry("unknown"));
await reports.add({ month: 5 }, { id: "later", delayMs: "1h" });
print("data of a delayed job", (await reports.job("later")).data);
await worker.close();
await running;

// The command line
await admin.createTopic("spread", { partitions: 3 });
print("round robin", cli("produce spread --partitioner round-robin", "x\ny\nz\n").status);
const partitions = [];
for await (const record of client.consumer({ topics: "spread", from: "earliest" }).records({ until: "end" })) partitions.push(record.partition);
print("its partitions", partitions.sort());
print("two topics", cli("consume orders spread --from earliest --until-end").lines.sort());
await client.close();
