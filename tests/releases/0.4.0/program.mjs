// Record ids, schedules, the control of queues, cluster settings, the balancer and reads that end.

import { spawnSync } from "node:child_process";
import { createTestBroker } from "@millrace/testing";
import { Millrace } from "millrace";

const { BROKER, CLI } = process.env;
const print = (name, value) => console.log(name, JSON.stringify(value));
const codeOf = (promise) => promise.then(() => "no error", (error) => error.code);

function cli(line, input) {
  return spawnSync(process.execPath, [CLI, ...line.split(" "), "-b", BROKER], { input }).status;
}

const client = new Millrace(BROKER);
const admin = client.admin();
const { queues, scheduled, schedules } = admin;
const producer = client.producer();
for (const name of ["orders", "reminders", "jobs", "urgent"]) await admin.createTopic(name);

for (const value of ["paid", "paid again"]) {
  const { duplicate, offset } = await producer.send({ topic: "orders", value, recordId: "payment" });
  print("send", [Boolean(duplicate), offset]);
}
for (const recordId of ["payment", "missing"]) {
  print(`find ${recordId}`, (await admin.findRecord({ topic: "orders", recordId }))?.offset);
}
for (const body of ["posted", "posted again"]) {
  const response = await fetch(`${BROKER.replace("ws", "http")}/v1/topics/orders`, { method: "POST", body, headers: { "Idempotency-Key": "web" } });
  print("post", [response.status, Boolean((await response.json()).records[0].duplicate)]);
}
print("produce", cli("produce orders --record-id line-{value.id}", '{"id":1}\n{"id":1}\n'));
for await (const record of client.consumer({ topics: "orders", from: "earliest" }).records({ until: "end" })) {
  print("stored", [record.recordId, record.text()]);
}

const reminder = { topic: "reminders", recordId: "remind" };
for (const value of ["pay", "pay again"]) {
  print("delayed duplicate", Boolean((await producer.send({ ...reminder, value, delayMs: "1d" })).duplicate));
}
const { deliverAt, value } = await scheduled.get(reminder);
print("waiting", Buffer.from(value).toString());
print("reschedule", await scheduled.reschedule(reminder, { deliverAt: deliverAt + 5000 }));
print("moved by", (await scheduled.get(reminder)).deliverAt - deliverAt);
await client.transaction((tx) => tx.cancel(reminder));
print("cancelled", [await scheduled.get(reminder), await scheduled.reschedule(reminder, { delayMs: 0 })]);

const digest = { id: "digest", topic: "reminders", cron: "0 8 * * 1", timeZone: "Asia/Tokyo", value: "weekly" };
await schedules.upsert(digest);
await schedules.upsert(digest);
print("schedules", (await schedules.list()).map(({ id, cron, timeZone, nextAt }) => [id, cron, timeZone, new Date(nextAt).getUTCDay(), new Date(nextAt).getUTCHours()]));
print("bad cron", await codeOf(schedules.upsert({ ...digest, cron: "often" })));
print("delete", [await schedules.delete("digest"), await schedules.delete("digest")]);

await queues.pause("workers");
await queues.setRateLimit("workers", { max: 100, perMs: "1m" });
const { paused, rateLimit } = await queues.settings("workers");
print("queue settings", [paused, rateLimit.max, rateLimit.perMs]);
await queues.setRateLimit("workers", null);
const jobs = [{ topic: "jobs", recordId: "good" }, { topic: "urgent", recordId: "bad" }];
const later = { topic: "jobs", recordId: "later" };
await producer.send(jobs.map((job) => ({ ...job, value: "work" })));
await producer.send({ ...later, value: "work", delayMs: "1d" });
const states = () => Promise.all([...jobs, later, { topic: "jobs", recordId: "missing" }].map(async (job) => (await queues.job("workers", job)).state));
const worker = client.consumer({ group: "workers", topics: ["urgent", "jobs"], mode: "queue", priority: true });
const running = worker.run((job) => (job.recordId === "bad" ? job.reject(new Error("refused")) : undefined));
await worker.ready();
print("paused jobs", await states());
await queues.resume("workers");
while ((await states()).some((state) => state === "waiting" || state === "running")) {
  await new Promise((resolve) => setTimeout(resolve, 20));
}
await worker.close();
await running;
print("finished jobs", await states());

async function retention() {
  const { entries } = await admin.describeConfig({ topic: "orders" }, { keys: ["retention.ms"] });
  return entries.map((entry) => [entry.value, entry.source]);
}
await admin.alterConfig("cluster", { set: { "log.retention.ms": "30d", "balancer.enable": "false" } });
print("cluster setting", await retention());
await admin.alterConfig("cluster", { delete: ["log.retention.ms"] });
print("deleted setting", await retention());
print("unknown setting", await codeOf(admin.alterConfig("cluster", { set: { "no.such.key": "1" } })));
const balance = await admin.describeBalance();
print("balance", [balance.mode, balance.brokers.map(({ nodeId }) => nodeId), balance.running, balance.planned]);
await client.close();

const broker = await createTestBroker({ topics: ["ticks"] });
await broker.client().admin().schedules.upsert({ id: "tick", topic: "ticks", everyMs: "1h", value: "tick" });
await broker.advance("90m");
print("runs", (await broker.records("ticks")).map((record) => record.text()));
await broker.close();
