// Priorities, unique jobs, lists of jobs, a worker's new calls, handlers for lists, a record's
// append id, and the new commands and flags of the CLI.

import { spawnSync } from "node:child_process";
import { setTimeout as sleep } from "node:timers/promises";
import { defineQueue, json, Millrace } from "millrace";

const { BROKER, CLI } = process.env;
const print = (name, value) => console.log(name, JSON.stringify(value));
const codeOf = (promise) => promise.then(() => "no error", (error) => error.code);
const idsOf = ({ jobs }) => jobs.map(({ jobId }) => jobId);

function cli(line, input = "") {
  return spawnSync(process.execPath, [CLI, ...line.split(" "), "-b", BROKER], { input, encoding: "utf8" });
}

async function until(condition) {
  while (!(await condition())) await sleep(20);
}

const client = new Millrace(BROKER);
const admin = client.admin();

// Priorities, unique jobs and lists
const images = client.queue(defineQueue("images", { prioritized: true, result: json() }));
const addUnique = async (id, options) => (await images.add(`${id}.png`, { id, unique: true, ...options })).duplicate === true;
await addUnique("archive", { priority: 10 });
await addUnique("upload", { priority: 1 });
await addUnique("plain");
await addUnique("later", { priority: 3, delayMs: "1h" });
print("duplicates of unfinished jobs", [await addUnique("upload"), await addUnique("later")]);
const page = await images.jobs({ state: "waiting", limit: 2 });
print("first page", page.jobs.map(({ data, jobId, priority }) => [jobId, data, priority]));
print("next page", idsOf(await images.jobs({ state: "waiting", after: page.next })));
print("delayed", idsOf(await images.jobs({ state: "delayed" })));
print("without data", (await images.job("upload", { data: false })).data);
print("counts", await images.counts({ states: ["waiting", "delayed", "failed"] }));

const resizer = images.worker();
const [started, completed] = [[], []];
resizer.onCompleted(({ jobId, result }) => completed.push([jobId, result]));
const resizing = resizer.run((job) => started.push(job.jobId));
await until(() => completed.length === 3);
print("order", started);
print("completed", completed.sort());
const { attempts, finishedAt, startedAt } = await images.job("upload");
print("a done job", [attempts, startedAt <= finishedAt]);
print("queues jobs --state done", idsOf({ jobs: JSON.parse(cli("queues jobs images --state done --json").stdout) }).sort());
resizer.pause();
print("duplicate of a done job", await addUnique("upload"));
await sleep(200);
print("starts with a pause", started.length);
resizer.resume();
print("result after the pause", await images.result("upload"));
await resizer.close();
await resizing;
const isPrioritized = async () => (await admin.queues.settings("images")).prioritized === true;
print("queues prioritize --off", [cli("queues prioritize images --off").status, await isPrioritized()]);
await admin.queues.setPrioritized("images", true);
print("setPrioritized", await isPrioritized());

// Failed jobs
const calls = client.queue(defineQueue("calls", { result: json(), retryFor: (job) => ({ attempts: job.data, backoffMs: 1 }) }));
print("a priority in a plain queue", await codeOf(calls.add(1, { priority: 1 })));
const caller = calls.worker();
const failures = [];
let isMended = false;
caller.on("failed", ({ data, isFinal, jobId }) => failures.push([jobId, data, isFinal]));
const calling = caller.run((job) => {
  if (!isMended) throw new Error("the line is busy");
  return job.jobId;
});
const failedCount = async () => (await calls.counts({ states: ["failed"] })).failed;
await calls.add(1, { id: "dropped" });
await until(async () => (await failedCount()) === 1);
print("clear failed jobs", [await calls.clear({ states: ["failed"] }), await failedCount()]);
await calls.add(1, { id: "once" });
await calls.add(2, { id: "twice" });
await until(async () => (await failedCount()) === 2);
print("failures", failures.sort());
print("failed", idsOf(await calls.jobs({ state: "failed" })).sort());
isMended = true;
print("retryFailed", [await calls.retryFailed({ jobIds: ["once"] }), await calls.result("once")]);
print("queues retry --failed", [cli("queues retry calls --failed").status, await calls.result("twice")]);
await caller.close();
await calling;

// Lists of records
await admin.createTopic("rows");
const rows = JSON.stringify(["a", "b", "bad", "c"].map((id) => ({ id })));
print("produce --key-field", cli("produce rows --input-format json --key-field id --record-id row-{item}", rows).status);
const inserted = [];
const exporter = client.consumer({ group: "export", topics: "rows", from: "earliest" });
await exporter.runBatches(
  (records) => {
    if (records.some((record) => record.keyText() === "bad")) throw new Error("a bad row");
    inserted.push(records.map((record) => `${record.recordId} ${record.keyText()}`));
  },
  { maxRecords: 2, lingerMs: "5s", deadLetter: "rows-dead", until: "end" },
);
await exporter.close();
print("runBatches", inserted);
print("its dead letters", (await client.deadLetters("rows-dead")).open.map(({ record }) => record.keyText()));

// Append ids
await admin.createTopic("accounts", { config: { "key.index": "true", "retention.ms": "-1" } });
const account = client.key("accounts", "ada");
await account.append({ value: "25" }, { expect: "none", appendId: "payment-7" });
print("appendId", (await account.latest()).record.appendId);
await client.close();
