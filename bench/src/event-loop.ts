// node bench/dist/event-loop.js [PATTERN]
//
// For each entry point, this process serves HTTP while it works off a backlog with handlers that
// compute for 1 ms. It prints the delay of its event loop, and the time of the requests, which another
// thread sends. It needs an idle machine.

import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { createHistogram, type Histogram, monitorEventLoopDelay } from "node:perf_hooks";
import { setTimeout as sleep } from "node:timers/promises";
import { Worker } from "node:worker_threads";
import { BrokerProcess } from "@millrace/tests/broker-process";
import { type EntryPoint, loops, operators, runs } from "@millrace/tests/entry-points";
import { scratchFolder } from "@millrace/tests/scratch";
import { until } from "@millrace/tests/until";
import { Millrace } from "millrace";

const RECORD_COUNT = 3_000;
const HANDLER_MS = 1;
const CONCURRENCY = 64;

/** Runs in the other thread, and posts the nanoseconds of each request. */
const visitor = `
  const { parentPort, workerData: port } = require("node:worker_threads");
  const visit = () => {
    const start = process.hrtime.bigint();
    require("node:http").get({ host: "127.0.0.1", port }, (response) => {
      response.resume();
      parentPort.postMessage(process.hrtime.bigint() - start);
      setTimeout(visit, 10);
    });
  };
  visit();`;

function compute(): void {
  const endMs = performance.now() + HANDLER_MS;
  while (performance.now() < endMs) {
    // Keeps the event loop busy.
  }
}

async function fill(bootstrap: string): Promise<void> {
  await using client = new Millrace(bootstrap);
  await client.admin().createTopics(["orders", "invoices"].map((name) => ({ name })));
  await client.producer().send(
    Array.from({ length: RECORD_COUNT }, (_, n) => ({
      topic: "orders",
      key: `${n}`,
      value: `${n}`,
    })),
  );
}

const column = (value: number): string => value.toFixed(1).padStart(12);
const p99Ms = (histogram: Histogram): number => histogram.percentile(99) / 1e6;

const server = createServer((_, response) => response.end("ok")).listen(0, "127.0.0.1");
await once(server, "listening");
const requests = createHistogram();
const visitors = new Worker(visitor, {
  eval: true,
  workerData: (server.address() as AddressInfo).port,
});
visitors.on("message", (nanoseconds: bigint) => requests.record(nanoseconds));

/** The figures cover the time from the first handler to the last. */
async function measure(start: EntryPoint, bootstrap: string): Promise<string> {
  const delay = monitorEventLoopDelay({ resolution: 1 });
  const times: number[] = [];
  delay.enable();
  const handle = (): void => {
    if (times.push(performance.now()) === 1) {
      delay.reset();
      requests.reset();
    }
    compute();
  };
  const started = await start({ options: { bootstrap } }, handle, { concurrency: CONCURRENCY });
  await until("the backlog", () => times.length >= RECORD_COUNT);
  await sleep(5);
  delay.disable();
  const rate = (1000 * RECORD_COUNT) / ((times.at(-1) as number) - (times[0] as number));
  const figures = [p99Ms(delay), delay.max / 1e6, p99Ms(requests), rate];
  await started.close();
  return figures.map(column).join("");
}

const pattern = new RegExp(process.argv[2] ?? "");
console.log(" loop p99 ms loop max ms HTTP p99 ms   records/s");
for (const [name, start] of Object.entries({ ...runs, ...loops, ...operators })) {
  if (pattern.test(name)) {
    const broker = await BrokerProcess.start({
      dataDirectory: scratchFolder("event-loop"),
      arguments: ["--set", "group.initial.rebalance.delay.ms=0"],
    });
    try {
      await fill(broker.url);
      console.log(`${await measure(start, broker.url)}  ${name}`);
    } finally {
      await broker.kill();
    }
  }
}
await visitors.terminate();
server.close();
