// npm run bench:peers -- --waiting-jobs [--jobs 100000] [--brokers 3] [--seconds 60] [--json]
//
// The CPU time of the brokers and a worker while jobs wait for a notification. In a cluster, the queue's leader
// is then killed. The run fails unless all jobs still wait, and every hundredth ends with its notification.

import { strictEqual } from "node:assert";
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import { cpuSeconds } from "@millrace/tests/proc";
import { defineQueue, json, Millrace } from "millrace";
import { say } from "./flags.js";
import { scratchServer } from "./keys/setting.js";
import { Medians } from "./medians.js";
import { awaitBrokers, leaderPid } from "./sdk.js";
import type { RunningServer } from "./servers/server.js";

const { values } = parseArgs({
  options: {
    "waiting-jobs": { type: "boolean" },
    jobs: { type: "string", default: "100000" },
    brokers: { type: "string", default: "3" },
    seconds: { type: "string", default: "60" },
    json: { type: "boolean", default: false },
  },
});

const [JOBS, SECONDS] = [Number(values.jobs), Number(values.seconds)];
const BROKERS = Number(values.brokers);
const ADDED_AT_ONCE = 5_000;
/** The time in which the processes finish their compilation and their garbage collection. */
const SETTLE_MS = 30_000;

const medians = new Medians();
const note = (title: string, value: number): void => medians.add(title, { value });

async function percentOfCore({ pids }: RunningServer): Promise<number> {
  await sleep(SETTLE_MS);
  const before = cpuSeconds([process.pid, ...pids]);
  await sleep(SECONDS * 1_000);
  return (100 * (cpuSeconds([process.pid, ...pids]) - before)) / SECONDS;
}

async function measure(server: RunningServer): Promise<void> {
  await using client = new Millrace(server.address);
  await awaitBrokers(client.admin(), BROKERS);
  const queue = client.queue(defineQueue("agents", { steps: true, result: json() }));
  let plans = 0;
  await queue.ready();
  void queue.work((job) => job.step("plan", () => ++plans).then(() => job.waitFor("go")), {
    concurrency: 500,
  });
  const allWait = async (): Promise<void> => {
    while ((await queue.counts()).retrying < JOBS) {
      await sleep(500);
    }
  };
  const idle = await percentOfCore(server);
  note("without jobs, % of a core", idle);
  const ids: string[] = [];
  while (ids.length < JOBS) {
    const length = Math.min(JOBS - ids.length, ADDED_AT_ONCE);
    const added = await Promise.all(Array.from({ length }, () => queue.add(null)));
    ids.push(...added.map(({ jobId }) => jobId));
  }
  await allWait();
  say(`${JOBS} jobs wait`);
  const waiting = await percentOfCore(server);
  note("with the waiting jobs, % of a core", waiting);
  note("the jobs' share, % of a core", waiting - idle);
  if (BROKERS > 1) {
    process.kill(await leaderPid(client, queue.name, server), "SIGKILL");
    const killedMs = performance.now();
    await allWait();
    note("from the leader's kill until all wait, ms", performance.now() - killedMs);
  }
  const chosen = ids.filter((_, index) => index % 100 === 0);
  await Promise.all(
    chosen.map(async (id) => {
      strictEqual(await queue.notify(id, "go", id), true);
      strictEqual(await queue.result(id, { timeoutMs: "2m" }), id);
    }),
  );
  strictEqual(plans, JOBS, "a stored step has run again");
  note("jobs that a notification has then ended", chosen.length);
  note("jobs that still wait", (await queue.counts()).retrying);
}

const server = await scratchServer("millrace", [], BROKERS);
await measure(server).finally(() => server.stop());
medians.print(values);
