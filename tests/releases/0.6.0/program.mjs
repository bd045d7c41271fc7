// Ids, results and progress of jobs, their control and limits, and retries that follow the options.

import { spawnSync } from "node:child_process";
import { defineQueue, json, Millrace } from "millrace";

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
const reports = client.queue(
  defineQueue("reports", {
    result: json(),
    keepMs: "7d",
    retentionMs: "30d",
    maxRunning: 3,
    maxRunningPerKey: 1,
    retry: { attempts: 2, backoffMs: (attempt) => attempt * 3_600_000 },
  }),
);
const stateOf = async (jobId) => (await reports.job(jobId)).state;

const worker = reports.worker();
const running = worker.run(
  async (job, { signal }) => {
    if (job.data === "fails") throw new Error("the printer is on fire");
    if (job.data === "hangs") {
      job.progress({ percent: 40 });
      await new Promise((resolve) => signal.addEventListener("abort", resolve));
    }
    return { of: job.data, isOwnId: job.jobId === job.id };
  },
  { concurrency: 5 },
);

const plain = await reports.add("plain");
print("result of a job without an id", await reports.result(plain.jobId));
print("id of the sender", (await reports.add("named", { id: "r-17" })).jobId);
print("result", await reports.result("r-17"));
print("result of an unknown job", await codeOf(reports.result("missing")));
const { entries } = await admin.describeConfig({ topic: "reports" }, { keys: ["retention.ms"] });
print("retention", entries.map(({ value }) => value));

await reports.add("fails", { id: "failing" });
await until(async () => (await stateOf("failing")) === "retrying");
print("last error", (await reports.job("failing")).error);
print("wait with a limit", await codeOf(reports.result("failing", { timeoutMs: 50 })));
print("retry now", await reports.retryNow("failing"));
print("result of a failed job", await codeOf(reports.result("failing")));

await reports.add("hangs", { id: "hanging", key: "acme" });
await until(async () => (await reports.job("hanging")).progress !== undefined);
const { progress, startedAt, state } = await reports.job("hanging");
print("running job", [state, progress, typeof startedAt]);
await reports.add("second", { id: "held", key: "acme" });
await reports.add("other", { id: "free", key: "globex" });
print("result of another key", await reports.result("free"));
print("job of the full key", await stateOf("held"));
print("keys at their limit", (await admin.queues.limitedKeys("reports")).map(({ running, waiting }) => [running, waiting]));
print("remove", [await reports.remove("hanging"), await reports.remove("hanging")]);
print("result of a removed job", await codeOf(reports.result("hanging")));
print("result after the removal", await reports.result("held"));
await worker.close();
await running;

await reports.add("waits", { id: "waiting" });
await reports.add("later", { id: "delayed", delayMs: "1h" });
print("clear", await reports.clear());
print("cleared jobs", [await stateOf("waiting"), await stateOf("delayed")]);
print("debounce with a longest wait", await codeOf(reports.add("draft", { id: "page", delayMs: "1h", maxDelayMs: "2h", replace: true })));
print("more partitions", await codeOf(admin.createPartitions("reports", 2)));
print("queues limit", cli("queues limit reports --max-running 20 --max-running-per-key none"));
const { maxRunning, maxRunningPerKey } = await admin.queues.settings("reports");
print("limits", [maxRunning, maxRunningPerKey]);
print("queues remove", cli("queues remove reports page"));
print("queues delete", cli("queues delete reports --yes"));
print("topics", (await admin.listTopics()).map(({ name }) => name).filter((name) => name.startsWith("reports")));
await client.close();
