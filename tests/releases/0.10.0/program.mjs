// Queues that keep unfinished jobs or no failed ones, superseded jobs, unique schedules, pages of
// schedules, and the new commands and flags of the CLI.

import { spawnSync } from "node:child_process";
import { setTimeout as sleep } from "node:timers/promises";
import { defineQueue, Millrace } from "millrace";

const { BROKER, CLI } = process.env;
const print = (name, value) => console.log(name, JSON.stringify(value));
const codeOf = (promise) => promise.then(() => "no error", (error) => error.code);
const idsOf = ({ jobs }) => jobs.map(({ jobId }) => jobId).sort();
const countOf = async (queue, state) => (await queue.counts({ states: [state] }))[state];

function cli(line, input = "") {
  return spawnSync(process.execPath, [CLI, ...line.split(" "), "-b", BROKER], { input, encoding: "utf8" });
}

async function until(condition) {
  while (!(await condition())) await sleep(20);
}

const client = new Millrace(BROKER);
const admin = client.admin();

// Unfinished jobs
const reports = client.queue(defineQueue("reports", { keepUnfinished: true }));
await reports.add("first");
const isKept = async () => (await admin.queues.settings("reports")).keepUnfinished === true;
print("keepUnfinished", await isKept());
print("queues keep-unfinished --off", [cli("queues keep-unfinished reports --off").status, await isKept()]);
await admin.queues.setKeepUnfinished("reports", true);
print("setKeepUnfinished", await isKept());

// Schedules
const hourly = { everyMs: "1h", unique: true, immediately: true, key: "tenant-1" };
print("schedule", (await reports.schedule("hourly", hourly, "run")).id);
await until(async () => (await countOf(reports, "waiting")) === 2);
await reports.schedule("hourly", hourly, "run");
await reports.schedule("nightly", { cron: "0 3 1 1 *" }, "run");
print("its first run", [(await reports.job("reports:hourly")).state, await countOf(reports, "waiting")]);
const first = await reports.schedules({ limit: 1 });
const second = await reports.schedules({ limit: 1, after: first.next });
print("queue.schedules", [first, second].map(({ schedules }) => schedules.map(({ id, unique }) => [id, unique === true])));
print("schedules.page", (await admin.schedules.page({ topic: "reports" })).schedules.map(({ id }) => id));
const reporter = reports.worker();
const keys = [];
const reporting = reporter.run((job) => keys.push(job.keyText()));
await until(async () => (await countOf(reports, "done")) === 2);
print("keys of the done jobs", keys);
await reporter.close();
await reporting;

// Attempts, and a queue without dead letters
const pings = client.queue(defineQueue("pings", { keepFailed: false, retry: { attempts: 2, backoffMs: 1 } }));
const pinger = pings.worker();
const attempts = [];
const pinging = pinger.run((job) => {
  attempts.push([job.failedAttempts, job.isLastAttempt]);
  throw new Error("no answer");
});
await pings.add("host", { id: "ping" });
await until(async () => (await pings.job("ping")).state === "failed");
print("attempts", attempts);
print("failed jobs with keepFailed: false", await countOf(pings, "failed"));
await pinger.close();
await pinging;

// Superseded and selected failed jobs
const prices = client.queue(defineQueue("prices", { retry: { attempts: 1 } }));
const pricer = prices.worker();
const written = [];
let isMended = false;
const pricing = pricer.run((job) => {
  if (job.data === "old" && !isMended) throw new Error("the shop is down");
  written.push(`${job.jobId} ${job.data}`);
});
const failedIds = async () => idsOf(await prices.jobs({ state: "failed" }));
for (const id of ["cleared", "dropped", "forced"]) await prices.add("old", { id, unique: true });
await until(async () => (await countOf(prices, "failed")) === 3);
print("clear by age", await prices.clear({ states: ["failed"], olderThanMs: "1h" }));
print("clear by id", [await prices.clear({ states: ["failed"], jobIds: ["cleared"] }), await failedIds()]);
print("ids for waiting jobs", await codeOf(prices.clear({ states: ["waiting"], jobIds: ["cleared"] })));
const supersede = async (id) => {
  await prices.add("new", { id, unique: true });
  await until(async () => (await prices.job(id)).state === "done");
};
await supersede("dropped");
print("dead drop --only-superseded", [cli("dead drop prices-dead --only-superseded --yes").status, await failedIds()]);
await supersede("forced");
isMended = true;
print("retryFailed", [await prices.retryFailed(), await failedIds()]);
print("dead replay --superseded", cli("dead replay prices-dead --superseded --yes").status);
await until(() => written.length === 3);
print("written", written);
await pricer.close();
await pricing;

// The command line
await admin.createTopic("users", { partitions: 3, config: { "cleanup.policy": "compact" } });
print("topics create --like", cli("topics create people --like users").status);
const [people] = JSON.parse(cli("topics describe people --json").stdout);
print("its partitions", people.partitions.length);
print("produce --key-field", cli("produce people --key-field id", '{"id":"a"}\n{"id":"b"}\n').status);
const reader = client.consumer({ topics: "people", from: "earliest" });
const read = [];
for await (const record of reader.records({ until: "end" })) read.push(record.keyText());
await reader.close();
print("its keys", read.sort());
const losses = cli("cluster losses --json");
print("cluster losses", [losses.status, JSON.parse(losses.stdout), cli("cluster losses --clear").status]);
await client.close();
