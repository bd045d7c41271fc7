// npm run bench:peers -- --queues [--rounds 3] [--jobs 50000] [--concurrency 100] [--only NAME] [--results] [--json]
//                                 [--kinds plain,10,1024,unique] [--against CHECKOUT]
//
// A job queue beside BullMQ. Both servers sync every write, and each job has an id.
// With --results, each sender waits for its job's result. One process holds the producer and the
// workers, as in an application, and its CPU time is counted beside the server's.
//
// --kinds compares the rates of kinds of jobs, where a number is that many random priorities. It also
// measures how fast a worker finishes a backlog. --against adds the plain jobs of another built checkout.

import { randomUUID } from "node:crypto";
import { mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import { cpuSeconds } from "@millrace/tests/proc";
import { percentile } from "@millrace/tests/statistics";
import { type Echo, type JobKind, type JobQueue, jobQueues } from "./job-queues.js";
import { Medians } from "./medians.js";
import { startServer } from "./servers/start.js";

const { values } = parseArgs({
  options: {
    queues: { type: "boolean" },
    rounds: { type: "string", default: "3" },
    jobs: { type: "string", default: "50000" },
    concurrency: { type: "string", default: "100" },
    "data-dir": { type: "string", default: tmpdir() },
    kinds: { type: "string" },
    against: { type: "string" },
    only: { type: "string" },
    results: { type: "boolean", default: false },
    json: { type: "boolean", default: false },
  },
});

const PAYLOAD = "x".repeat(100);
/** The sends that are in flight at once, each of one job. */
const SENDERS = 200;
const LATENCY_SAMPLES = 400;
const LATENCY_PAUSE_MS = 5;
const SLOW_JOB_MS = 100;

async function sendJobs(queue: JobQueue, count: number): Promise<void> {
  let left = count;
  const sender = async (): Promise<void> => {
    while (left-- > 0) {
      await queue.send(PAYLOAD);
    }
  };
  await Promise.all(Array.from({ length: SENDERS }, sender));
}

/** Sends jobs one by one, and resolves when the server has stored the completion of all. */
async function runJobs(queue: JobQueue, count: number): Promise<void> {
  await sendJobs(queue, count);
  await queue.drained();
}

/** Measures `run` with all jobs, after a warm-up with a fifth of them. */
async function rateOf(run: (jobs: number) => Promise<unknown>, pids: readonly number[]) {
  const jobs = Number(values.jobs);
  await run(jobs / 5);
  const all = [...pids, process.pid];
  const [startedAt, cpuBefore] = [performance.now(), cpuSeconds(all)];
  await run(jobs);
  const seconds = (performance.now() - startedAt) / 1000;
  const cpu = cpuSeconds(all) - cpuBefore;
  return { "jobs/s": Math.round(jobs / seconds), "CPU µs/job": (cpu * 1e6) / jobs };
}

async function throughput(queue: JobQueue, pids: readonly number[]) {
  const stop = await queue.work(() => undefined, Number(values.concurrency));
  const rate = await rateOf((jobs) => runJobs(queue, jobs), pids);
  await stop();
  return rate;
}

async function backlogRate(queue: JobQueue): Promise<number> {
  const jobs = Number(values.jobs);
  await sendJobs(queue, jobs);
  const startedAt = performance.now();
  const stop = await queue.work(() => undefined, Number(values.concurrency));
  await queue.drained();
  const seconds = (performance.now() - startedAt) / 1000;
  await stop();
  return Math.round(jobs / seconds);
}

/** Measures from the call of `send` to the call of the handler, with one job at a time. */
async function latency(queue: JobQueue) {
  const samples: number[] = [];
  let arrived = (): void => {};
  const stop = await queue.work(() => arrived(), Number(values.concurrency));
  while (samples.length < LATENCY_SAMPLES) {
    await sleep(LATENCY_PAUSE_MS);
    const sentAt = performance.now();
    const handled = new Promise<void>((resolve) => {
      arrived = () => resolve(void samples.push(performance.now() - sentAt));
    });
    await Promise.all([queue.send(PAYLOAD), handled]);
  }
  await stop();
  samples.sort((a, b) => a - b);
  return { "p50 ms": percentile(samples, 0.5), "p99 ms": percentile(samples, 0.99) };
}

/** Returns the jobs per second of workers that run one slow job at a time. */
async function slowRate(queue: JobQueue, workers: number): Promise<number> {
  const work = () => queue.work(() => sleep(SLOW_JOB_MS), 1);
  const stops = await Promise.all(Array.from({ length: workers }, work));
  const jobs = 20 * workers;
  const startedAt = performance.now();
  await runJobs(queue, jobs);
  const seconds = (performance.now() - startedAt) / 1000;
  await Promise.all(stops.map((stop) => stop()));
  return jobs / seconds;
}

/** Calls `count` times, with `SENDERS` callers at once, and checks each result. */
async function runCalls(echo: Echo, count: number): Promise<void> {
  let left = count;
  const caller = async (): Promise<void> => {
    while (left-- > 0) {
      const payload = String(left).padStart(PAYLOAD.length, "x");
      if ((await echo.call(payload, randomUUID())) !== payload) {
        throw new Error("a caller got another job's result");
      }
    }
  };
  await Promise.all(Array.from({ length: SENDERS }, caller));
}

/** Returns the sorted times from `add` to the result, with one job at a time. */
async function callTimes(echo: Echo, nextId: () => string | undefined): Promise<number[]> {
  const samples: number[] = [];
  while (samples.length < LATENCY_SAMPLES) {
    await sleep(LATENCY_PAUSE_MS);
    const sentAt = performance.now();
    await echo.call(PAYLOAD, nextId());
    samples.push(performance.now() - sentAt);
  }
  return samples.sort((a, b) => a - b);
}

/** Measures the rate of jobs whose callers wait, and then the time from `add` to the result of one job. */
async function withResults(queue: JobQueue, pids: readonly number[]) {
  await using echo = await queue.echo(Number(values.concurrency));
  const rate = await rateOf((jobs) => runCalls(echo, jobs), pids);
  const own = await callTimes(echo, randomUUID);
  const generated = await callTimes(echo, () => undefined);
  return {
    ...rate,
    "add to result, p50 ms": percentile(own, 0.5),
    "p99 ms": percentile(own, 0.99),
    "generated ids, p50 ms": percentile(generated, 0.5),
  };
}

type Contender = Omit<(typeof jobQueues)[number], "title"> & {
  readonly title: string;
  readonly jobKind: JobKind;
  readonly root?: string;
};

function contendersOf(name: string): Contender[] {
  if (name === "plain") {
    const root = values.against && resolve(values.against);
    const other = root ? [{ ...jobQueues[0], title: `Millrace at ${root}`, root }] : [];
    return [...jobQueues, ...other].map((it) => ({ ...it, jobKind: {} }));
  }
  if (!/^(unique|[1-9]\d*)$/.test(name)) {
    throw new Error(`--kinds: expected plain, unique or a number of priorities, got ${name}`);
  }
  const jobKind: JobKind = name === "unique" ? { unique: true } : { priorities: Number(name) };
  const label = jobKind.unique ? "unique ids" : `${name} priorities`;
  return jobQueues.map((it) => ({ ...it, title: `${it.title}, ${label}`, jobKind }));
}

async function measure({ connect, durability, jobKind, kind, root }: Contender) {
  const directory = mkdtempSync(join(values["data-dir"], "millrace-queues-"));
  const data = join(directory, "server");
  mkdirSync(data);
  try {
    const server = await startServer({
      kind,
      durability,
      directory: data,
      ...(root && { root }),
      logFile: join(directory, "server.log"),
    });
    try {
      await using queue = await connect(server.address, jobKind, root);
      if (values.results) {
        return await withResults(queue, server.pids);
      }
      if (values.kinds !== undefined) {
        return {
          ...(await throughput(queue, server.pids)),
          "backlog, jobs/s": await backlogRate(queue),
        };
      }
      return {
        ...(await throughput(queue, server.pids)),
        ...(await latency(queue)),
        "20 workers / 1": (await slowRate(queue, 20)) / (await slowRate(queue, 1)),
      };
    } finally {
      await server.stop();
    }
  } finally {
    rmSync(directory, { recursive: true, force: true, maxRetries: 3 });
  }
}

const contenders = (values.kinds ?? "plain").split(",").flatMap(contendersOf);
const medians = new Medians();
for (let round = 1; round <= Number(values.rounds); round++) {
  for (const contender of contenders.filter(({ title }) => title.includes(values.only ?? ""))) {
    const measured = await measure(contender);
    process.stderr.write(`round ${round}: ${contender.title}: ${JSON.stringify(measured)}\n`);
    medians.add(contender.title, measured);
  }
}
medians.print(values);
