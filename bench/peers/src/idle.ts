// npm run bench:peers -- --idle [--workers 30] [--brokers 1] [--rounds 3] [--seconds 10] [--against CHECKOUT] [--json]
//
// The CPU time of a usual application, which has many queues and few jobs: first idle, then with 20 jobs a
// second. Both servers sync every write. The contenders idle side by side, and take their load in turns.
// With --against, another built checkout takes BullMQ's place.

import { type ChildProcess, fork } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { programOptions } from "@millrace/tests/options";
import { cpuMicroseconds } from "@millrace/tests/proc";
import type { Application, Load } from "./idle/application.js";
import { Medians } from "./medians.js";
import { checkout } from "./places.js";
import type { RunningServer } from "./servers/server.js";
import { startServer } from "./servers/start.js";

const values = programOptions("npm run bench:peers -- --idle", "Many queues with few jobs.", {
  idle: { kind: "flag", help: "chooses this comparison" },
  workers: { kind: "count", default: 30, help: "the queues, each with one worker" },
  brokers: { kind: "count", default: 1, help: "Millrace's brokers" },
  rounds: { kind: "count", default: 3, help: "the measurements of each kind" },
  seconds: { kind: "count", default: 10, help: "the length of one measurement" },
  against: { kind: "text", help: "another built checkout, instead of BullMQ" },
  json: { kind: "flag", help: "prints the medians as JSON" },
});

const JOBS_PER_SECOND = 20;
/** V8 compiles for the first ten thousand jobs or more. */
const WARM_UP: Load = { jobs: 20_000, pauseMs: 1 };
/** Compilations and garbage collections follow a load for this long. */
const REST_MS = 20_000;

interface Contender {
  readonly title: string;
  readonly server: RunningServer;
  readonly application: ChildProcess;
}

type Figures = Record<string, number>;

const scratch = mkdtempSync(join(tmpdir(), "millrace-idle-"));
const contenders: Contender[] = [];
const medians = new Medians();

/** Resolves to the application's next message. */
async function messageOf(application: ChildProcess): Promise<number> {
  const exit = new AbortController();
  const abort = (): void => exit.abort(new Error("the application has ended"));
  application.once("exit", abort);
  const [message] = (await once(application, "message", { signal: exit.signal })) as [number];
  application.off("exit", abort);
  return message;
}

function run({ application }: Contender, load: Load): Promise<number> {
  application.send(load);
  return messageOf(application);
}

async function start(title: string, root: string | undefined): Promise<void> {
  const { brokers, workers: queues } = values;
  const directory = mkdtempSync(join(scratch, "server-"));
  const place = { directory, logFile: `${directory}.log` };
  const server = await startServer(
    root === undefined
      ? { kind: "redis", durability: "strict", ...place }
      : { kind: "millrace", durability: "sync", brokers, root, ...place },
  );
  const settings: Application = { address: server.address, brokers, queues, root };
  const program = new URL("idle/application.js", import.meta.url);
  const contender = { title, server, application: fork(program, [JSON.stringify(settings)]) };
  contenders.push(contender);
  await messageOf(contender.application);
  await run(contender, { ...WARM_UP, jobs: queues });
}

/** Returns the function that gives the CPU time in milliseconds since this call. */
function stopwatch(pids: readonly number[]): () => number {
  const totalMs = (): number => pids.reduce((sum, pid) => sum + cpuMicroseconds(pid), 0) / 1_000;
  const beforeMs = totalMs();
  return () => totalMs() - beforeMs;
}

async function idle({ application, server }: Contender): Promise<Figures> {
  const serverMs = stopwatch(server.pids);
  const bothMs = stopwatch([...server.pids, application.pid ?? 0]);
  await sleep(1_000 * values.seconds);
  const percent = (ms: number): number => ms / (10 * values.seconds);
  return { "idle, % of a core": percent(bothMs()), "servers alone": percent(serverMs()) };
}

async function light(contender: Contender): Promise<Figures> {
  const jobs = JOBS_PER_SECOND * values.seconds;
  const bothMs = stopwatch([...contender.server.pids, contender.application.pid ?? 0]);
  const delayMs = await run(contender, { jobs, pauseMs: 1_000 / JOBS_PER_SECOND });
  return { "CPU ms/job": bothMs() / jobs, "add to start, p50 ms": delayMs };
}

try {
  await start("Millrace", checkout);
  await start(values.against ?? "BullMQ", values.against && resolve(values.against));
  const [own, other] = contenders as [Contender, Contender];
  const note = (ours: Figures, theirs: Figures): void => {
    const ratios = Object.entries(ours).map(([name, it]) => [name, it / (theirs[name] ?? 0)]);
    medians.add(own.title, ours);
    medians.add(other.title, theirs);
    medians.add("ratio", Object.fromEntries(ratios) as Figures);
  };
  await Promise.all(contenders.map((contender) => run(contender, WARM_UP)));
  await sleep(REST_MS);
  for (let round = 0; round < values.rounds; round++) {
    note(...(await Promise.all([idle(own), idle(other)])));
  }
  for (let round = 0; round < values.rounds; round++) {
    note(await light(own), await light(other));
  }
  medians.print(values);
} finally {
  for (const { application, server } of contenders) {
    application.kill("SIGKILL");
    await server.stop();
  }
  rmSync(scratch, { recursive: true, force: true, maxRetries: 3 });
}
