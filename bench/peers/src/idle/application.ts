// An application with a worker for each of its queues. Its parent sends the load of each turn, and gets
// the median time from `add` to the handler in return.

import { setTimeout as sleep } from "node:timers/promises";
import { median } from "@millrace/tests/statistics";
import { awaitBrokers, sdkOf } from "../sdk.js";

export interface Application {
  readonly address: string;
  readonly queues: number;
  readonly brokers: number;
  /** The checkout of Millrace's SDK; undefined for BullMQ. */
  readonly root?: string | undefined;
}

export interface Load {
  readonly jobs: number;
  readonly pauseMs: number;
}

type Add = (addedAtMs: number) => Promise<unknown>;

const { address, brokers, queues, root } = JSON.parse(process.argv[2] ?? "") as Application;
const names = Array.from({ length: queues }, (_, number) => `queue-${number}`);
const concurrency = 5;
let delaysMs: number[] = [];

function handle({ data }: { readonly data: unknown }): Promise<void> {
  delaysMs.push(performance.now() - Number(data));
  return Promise.resolve();
}

async function millrace(checkout: string): Promise<Add[]> {
  const { defineQueue, Millrace } = sdkOf(checkout);
  const client = new Millrace(address);
  await awaitBrokers(client.admin(), brokers);
  return names.map((name) => {
    const queue = client.queue(defineQueue(name));
    void queue.work(handle, { concurrency });
    return (data) => queue.add(data);
  });
}

async function bullmq(): Promise<Add[]> {
  const { Queue, Worker } = await import("bullmq");
  const { hostname: host, port } = new URL(`redis://${address}`);
  const connection = { host, port: Number(port) };
  return names.map((name) => {
    const queue = new Queue(name, { connection });
    void new Worker(name, handle, { connection, concurrency, autorun: false }).run();
    return (data) => queue.add("job", data);
  });
}

const adders = await (root === undefined ? bullmq() : millrace(root));

async function run({ jobs, pauseMs }: Load): Promise<void> {
  delaysMs = [];
  for (let job = 0; job < jobs; job++) {
    void adders[job % queues]?.(performance.now());
    await sleep(pauseMs);
  }
  while (delaysMs.length < jobs) {
    await sleep(pauseMs);
  }
  process.send?.(median(delaysMs));
}

process.on("message", (load: Load) => void run(load));
process.on("disconnect", () => process.exit());
process.send?.(0);
