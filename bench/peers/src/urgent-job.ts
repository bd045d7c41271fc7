// npm run bench:peers -- --urgent-job [--jobs 500000] [--json]
//
// The time from the `add` of an urgent job to its start, behind a backlog with ten priorities on three
// brokers. The backlog arrives before the worker, which runs one job of a millisecond at a time.

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import { processFigures } from "@millrace/tests/proc";
import { defineQueue, Millrace } from "millrace";
import { Medians } from "./medians.js";
import { awaitBrokers, leaderPid } from "./sdk.js";
import type { RunningServer } from "./servers/server.js";
import { startServer } from "./servers/start.js";

const { values } = parseArgs({
  options: {
    "urgent-job": { type: "boolean" },
    jobs: { type: "string", default: "500000" },
    json: { type: "boolean", default: false },
  },
});

const PAYLOAD = "x".repeat(100);
const BROKERS = 3;
const ADDED_AT_ONCE = 5_000;
const SAMPLES = 100;

const medians = new Medians();
const note = (title: string, value: number): void => medians.add(title, { value });
const residentMb = (pid: number): number => processFigures(pid).residentMegabytes;

async function measure(server: RunningServer): Promise<void> {
  await using client = new Millrace(server.address);
  await awaitBrokers(client.admin(), BROKERS);
  const queue = client.queue(defineQueue("jobs", { prioritized: true }));
  for (let left = Number(values.jobs); left > 0; left -= ADDED_AT_ONCE) {
    const length = Math.min(left, ADDED_AT_ONCE);
    await Promise.all(
      Array.from({ length }, (_, at) => queue.add(PAYLOAD, { priority: 1 + (at % 10) })),
    );
  }
  let onUrgent = (): void => {};
  const timeUrgent = async (title: string): Promise<void> => {
    const sentAt = performance.now();
    const started = new Promise<void>((resolve) => {
      onUrgent = resolve;
    });
    await Promise.all([queue.add(PAYLOAD), started]);
    note(title, performance.now() - sentAt);
  };
  const pid = await leaderPid(client, queue.name, server);
  note("leader's memory before the worker, MB", residentMb(pid));
  void queue.work((job) => (job.priority === 0 ? onUrgent() : sleep(1)), { concurrency: 1 });
  await timeUrgent("with the first worker's start, ms");
  for (let left = SAMPLES; left > 0; left--) {
    await sleep(20);
    await timeUrgent("with a running worker, ms");
  }
  note("leader's memory with the ranked backlog, MB", residentMb(pid));
  process.kill(pid, "SIGKILL");
  await timeUrgent("from the leader's kill, ms");
}

const directory = mkdtempSync(join(tmpdir(), "millrace-urgent-"));
try {
  const logFile = join(directory, "server.log");
  const server = await startServer({
    kind: "millrace",
    durability: "sync",
    brokers: BROKERS,
    directory,
    logFile,
  });
  await measure(server).finally(() => server.stop());
} finally {
  rmSync(directory, { recursive: true, force: true, maxRetries: 3 });
}
medians.print(values);
