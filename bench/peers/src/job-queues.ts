// The operations of a job queue, in the words of Millrace and of BullMQ.

import { randomInt, randomUUID } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import { Queue, QueueEvents, Worker } from "bullmq";
import { checkout } from "./places.js";
import { sdkOf } from "./sdk.js";

export interface JobQueue extends AsyncDisposable {
  send(payload: string): Promise<unknown>;
  /** Starts a worker, and resolves to the function that stops it. */
  work(handler: () => unknown, concurrency: number): Promise<() => Promise<void>>;
  /** Resolves when the server has no unfinished job. */
  drained(): Promise<void>;
  /** Starts a worker on a second queue, which stores each job's data as its result. */
  echo(concurrency: number): Promise<Echo>;
}

export interface Echo extends AsyncDisposable {
  /** Adds a job, and resolves to its result. Without `id`, the queue generates one. */
  call(payload: string, id?: string): Promise<unknown>;
}

/** The options of each job. */
export interface JobKind {
  /** Each job draws one of this many priorities. */
  readonly priorities?: number;
  /** Its id is unique among the unfinished jobs, as every id is in BullMQ with `removeOnComplete`. */
  readonly unique?: true;
}

const NAME = "jobs";
const ECHO = "echo";
/** Both keep a result for this long. */
const KEEP_SECONDS = 3_600;
const POLL_MS = 10;

async function whenZero(count: () => Promise<number>): Promise<void> {
  while ((await count()) > 0) {
    await sleep(POLL_MS);
  }
}

async function millrace(
  address: string,
  { priorities, unique }: JobKind,
  root = checkout,
): Promise<JobQueue> {
  const { defineQueue, json, Millrace } = sdkOf(root);
  const client = new Millrace(address);
  const jobs = client.queue(defineQueue(NAME, priorities ? { prioritized: true } : {}));
  return {
    send: (value) =>
      jobs.add(value, {
        id: randomUUID(),
        ...(unique && { unique }),
        ...(priorities && { priority: randomInt(priorities) }),
      }),
    async work(handler, concurrency) {
      const worker = jobs.worker();
      await jobs.ready();
      const running = worker.run(handler, { concurrency });
      return () => worker.close().then(() => running);
    },
    drained: () =>
      whenZero(async () => {
        const { delayed, running, waiting } = await jobs.counts();
        return delayed + waiting + running;
      }),
    async echo(concurrency) {
      const options = { data: json<string>(), result: json<string>(), keepMs: 1000 * KEEP_SECONDS };
      const queue = client.queue(defineQueue(ECHO, options));
      const worker = queue.worker();
      const running = worker.run((job) => job.data, { concurrency });
      return {
        call: async (payload, id) => queue.result((await queue.add(payload, { id })).jobId),
        [Symbol.asyncDispose]: () => worker.close().then(() => running),
      };
    },
    [Symbol.asyncDispose]: () => client.close(),
  };
}

async function bullmq(address: string, { priorities }: JobKind): Promise<JobQueue> {
  const { hostname: host, port } = new URL(`redis://${address}`);
  const connection = { host, port: Number(port) };
  const queue = new Queue(NAME, { connection, defaultJobOptions: { removeOnComplete: true } });
  await queue.waitUntilReady();
  return {
    send: (payload) =>
      queue.add(NAME, payload, {
        jobId: randomUUID(),
        ...(priorities && { priority: 1 + randomInt(priorities) }),
      }),
    async work(handler, concurrency) {
      const worker = new Worker(NAME, async () => void (await handler()), {
        connection,
        concurrency,
      });
      await worker.waitUntilReady();
      return () => worker.close();
    },
    drained: () => whenZero(() => queue.getJobCountByTypes("waiting", "prioritized", "active")),
    async echo(concurrency) {
      const defaultJobOptions = { removeOnComplete: { age: KEEP_SECONDS } };
      const calls = new Queue(ECHO, { connection, defaultJobOptions });
      const events = new QueueEvents(ECHO, { connection });
      const worker = new Worker(ECHO, (job) => Promise.resolve(job.data), {
        connection,
        concurrency,
      });
      const parts = [calls, events, worker];
      // Each waiting caller adds a listener.
      calls.setMaxListeners(0);
      await Promise.all(parts.map((part) => part.waitUntilReady()));
      return {
        call: async (payload, id) =>
          (await calls.add(ECHO, payload, id === undefined ? {} : { jobId: id })).waitUntilFinished(
            events,
          ),
        [Symbol.asyncDispose]: async () =>
          void (await Promise.all(parts.map((part) => part.close()))),
      };
    },
    [Symbol.asyncDispose]: () => queue.close(),
  };
}

export const jobQueues = [
  { title: "Millrace", kind: "millrace", durability: "sync", connect: millrace },
  { title: "BullMQ", kind: "redis", durability: "strict", connect: bullmq },
] as const;
