// Defined queues, debounces, duplicates that differ, the checks before a stop, and forms of values.

import { spawnSync } from "node:child_process";
import { defineQueue, Millrace } from "millrace";
import { createTestBroker } from "millrace/testing";

const { BROKER, CLI } = process.env;
const print = (name, value) => console.log(name, JSON.stringify(value));
const codeOf = (promise) => promise.then(() => "no error", (error) => error.code);

function cli(line) {
  return spawnSync(process.execPath, [CLI, ...line.split(" "), "-b", BROKER]).status;
}

async function until(condition) {
  while (!(await condition())) {
    await new Promise((resolve) => setTimeout(resolve, 20));
  }
}

const client = new Millrace(BROKER);
const admin = client.admin();
const producer = client.producer();
const all = async (topic) => {
  const records = [];
  for await (const record of client.consumer({ topics: topic, from: "earliest" }).records({ until: "end" })) {
    records.push(record.copy());
  }
  return records;
};

const emails = client.queue(defineQueue("emails", { retry: { attempts: 2, backoffMs: 10 }, limit: "100/s" }));
await emails.ready();
await emails.pause();
for (const id of ["good", "good", "bad"]) {
  print(`add ${id}`, Boolean((await emails.add({ to: id }, { id })).duplicate));
}
await emails.add({ to: "later" }, { id: "later", delayMs: "1d" });
await client.transaction((transaction) => emails.add({ to: "committed" }, { id: "committed", transaction }));
const states = () => Promise.all(["good", "bad", "committed", "later", "missing"].map(async (id) => (await emails.job(id)).state));
print("paused jobs", await states());
const { paused, rateLimit } = await admin.queues.settings("emails");
print("queue settings", [paused, rateLimit.max, rateLimit.perMs]);
const worker = emails.worker();
const handled = [];
const running = worker.run((job) => {
  handled.push(job.data.to);
  if (job.id === "bad") throw new Error("refused");
});
await emails.resume();
await until(async () => (await states()).slice(0, 3).every((state) => state === "done" || state === "failed"));
await worker.close();
await running;
print("handled", handled.sort());
print("finished jobs", await states());
print("dead letters", (await all("emails-dead")).map((record) => record.json()));
const { delayed, retrying } = await emails.counts();
print("counts", [delayed, retrying]);
print("cancel", [await emails.cancel("later"), await emails.cancel("later")]);
print("schedule", (await emails.schedule("digest", { cron: "@weekdays", ttlMs: "1h" }, { to: "all" })).id);
print("unschedule", [await emails.unschedule("digest"), await emails.unschedule("digest")]);
print("debounce without a delay", await codeOf(emails.add({ to: "now" }, { id: "now", replace: true })));

await admin.createTopic("orders");
const payment = { topic: "orders", recordId: "payment" };
for (const value of ["paid", "paid", "refunded"]) {
  const { differs, duplicate } = await producer.send({ ...payment, value });
  print("send", [Boolean(duplicate), Boolean(differs)]);
}
const { duplicates } = await client.transaction((tx) => {
  tx.send({ ...payment, value: "refunded" });
  return tx;
});
print("duplicates of a transaction", duplicates.map(({ differs, recordId, topic }) => [topic, recordId, differs]));
const [paid] = await all("orders");
print("copy", Boolean((await producer.send({ topic: "orders", value: "forwarded", headers: paid.headers })).duplicate));
const http = BROKER.replace("ws", "http");
async function post(query, headers, body) {
  const response = await fetch(`${http}/v1/topics/orders${query}`, { method: "POST", body, headers });
  const [{ differs, duplicate }] = (await response.json()).records;
  return [Boolean(duplicate), Boolean(differs)];
}
for (const body of ["a", "a", "b"]) print("post with a key", await post("", { "Idempotency-Key": "web" }, body));
for (const body of ["c", "d"]) print("post with an id", await post("?recordId=form", {}, body));
print("stored", (await all("orders")).map((record) => [record.recordId, record.text()]));

const page = { topic: "orders", recordId: "page" };
for (const value of ["draft", "final"]) await producer.send({ ...page, value, delayMs: "1d", replace: true });
print("debounced", Buffer.from((await admin.scheduled.get(page)).value).toString());

const verdict = ({ isSafe, obstacles }) => [isSafe, [...new Set(obstacles.map(({ code }) => code))].includes("offline")];
print("safe to stop", verdict(await admin.safeToStop([0])));
print("safe to remove", (await admin.safeToRemove([0])).isSafe);
print("unknown broker", await codeOf(admin.safeToStop([9])));
print("brokers safe-to-stop", cli("brokers safe-to-stop 0"));
print("config set", cli("config set group.consumer.max.size=200"));
const { entries } = await admin.describeConfig({ broker: 0 }, { keys: ["group.consumer.max.size"] });
print("setting of groups", entries.map(({ source, value }) => [value, source]));
print("count with a point", cli("topics create many --partitions 1.000"));
print("queues limit", cli("queues limit emails 0.5/s"));
print("slow limit", (await admin.queues.settings("emails")).rateLimit);
print("abbreviated zone", await codeOf(admin.schedules.upsert({ id: "tea", topic: "orders", cron: "0 17 * * *", timeZone: "BST", value: "tea" })));
await client.close();

const reminders = defineQueue("reminders");
const broker = await createTestBroker({ topics: [{ name: "events", config: { "retention.ms": "30d" } }] });
for (const text of ["draft", "final"]) {
  await broker.client().queue(reminders).add({ text }, { id: "note", delayMs: "1h", replace: true });
}
await broker.advance("2h");
print("jobs", await broker.jobs(reminders));
await broker.close();
