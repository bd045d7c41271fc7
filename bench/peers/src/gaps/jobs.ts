// Running jobs and operating a queue, beside BullMQ.

import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import * as bull from "bullmq";
import { defineQueue, json } from "millrace";
import { callers, counted, type Rig, type Row, type Work } from "./rig.js";

type State = "waiting" | "delayed" | "failed" | "done";

interface Kind {
  readonly concurrency?: number;
  readonly delayMs?: number;
  readonly attempts?: number;
  readonly hasResult?: boolean;
  readonly isPrioritized?: boolean;
  readonly isUnique?: boolean;
  /** Only Millrace has these. BullMQ then runs plain jobs. */
  readonly settings?: object;
  readonly hasSteps?: boolean;
}

/** One queue, in the words of either library. */
interface Jobs {
  add(index: number): Promise<unknown>;
  /** Resolves when the handler has run that often, and the outcomes are stored. */
  work(count: number, handler: (attempt: number) => unknown): Promise<void>;
  /** Resolves to the number of jobs on all pages. */
  list(state: State): Promise<number>;
  counts: Work;
  clear: Work;
  retryFailed: Work;
  job(id: string): Promise<unknown>;
  retry(id: string): Promise<unknown>;
  remove(id: string): Promise<unknown>;
  /** Its first job is due at once, and its second in an hour. */
  schedule(index: number): Promise<unknown>;
  unschedule(index: number): Promise<unknown>;
}

const CONCURRENCY = 100;
const PAGE = 100;
const HOUR_MS = 3_600_000;
const idOf = (index: number): string => `id-${index}`;

async function millrace(rig: Rig, kind: Kind): Promise<Jobs> {
  const { attempts = 1, concurrency = CONCURRENCY, delayMs, hasResult, hasSteps } = kind;
  const definition = defineQueue(rig.name(), {
    retry: { attempts, backoffMs: 1 },
    prioritized: kind.isPrioritized,
    ...(hasResult && { result: json() }),
    ...(hasSteps && { steps: true }),
    ...kind.settings,
  });
  const queue = rig.client.queue(definition);
  await queue.ready();
  rig.afterTurn(async () => {
    const admin = rig.client.admin();
    for (const { name } of await admin.listTopics()) {
      if (`${name}-`.startsWith(`${definition.name}-`)) {
        await admin.deleteTopic(name);
      }
    }
  });
  return {
    add: (index) =>
      queue.add(rig.order(index), {
        id: idOf(index),
        delayMs,
        unique: kind.isUnique,
        ...(kind.isPrioritized && { priority: index % 10 }),
        ...(kind.settings && { key: `tenant-${index % 200}` }),
      }),
    async work(count, handler) {
      const worker = queue.worker();
      await counted(count, (tick) =>
        worker.run(
          async (job) => {
            if (hasSteps) {
              await job.step("save", () => 1);
            }
            tick();
            return handler(job.attempt) as never;
          },
          { concurrency },
        ),
      );
      await worker.close();
    },
    async list(state) {
      let page = await queue.jobs({ state });
      let count = page.jobs.length;
      while (page.next) {
        page = await queue.jobs({ state, after: page.next });
        count += page.jobs.length;
      }
      return count;
    },
    counts: () => queue.counts(),
    clear: () => queue.clear(),
    retryFailed: () => queue.retryFailed(),
    job: (id) => queue.job(id),
    retry: (id) => queue.retry(id),
    remove: (id) => queue.remove(id),
    schedule: (index) =>
      queue.schedule(idOf(index), { everyMs: HOUR_MS, immediately: true }, rig.order(index)),
    unschedule: (index) => queue.unschedule(idOf(index)),
  };
}

async function bullmq(rig: Rig, kind: Kind): Promise<Jobs> {
  const { attempts = 1, concurrency = CONCURRENCY, delayMs: delay = 0 } = kind;
  const connection = rig.redis;
  const queue = rig.closing(new bull.Queue(rig.name(), { connection }));
  await queue.waitUntilReady();
  rig.afterTurn(() => queue.obliterate({ force: true }));
  return {
    add: (index) =>
      queue.add("job", rig.order(index), {
        jobId: idOf(index),
        attempts,
        delay,
        ...(attempts > 1 && { backoff: 1 }),
        ...(kind.isPrioritized && { priority: 1 + (index % 10) }),
      }),
    async work(count, handler) {
      let worker: bull.Worker | undefined;
      await counted(count, (tick) => {
        const run = async (job: bull.Job): Promise<unknown> => {
          tick();
          return await handler(job.attemptsMade + 1);
        };
        worker = new bull.Worker(queue.name, run, { connection, concurrency });
      });
      await worker?.close();
    },
    async list(state) {
      const type = state === "done" ? "completed" : state;
      let count = 0;
      for (let length = PAGE; length === PAGE; count += length) {
        ({ length } = await queue.getJobs([type], count, count + PAGE - 1));
      }
      return count;
    },
    counts: () => queue.getJobCounts(),
    clear: () => queue.drain(true),
    retryFailed: () => queue.retryJobs(),
    job: (id) => Promise.all([queue.getJob(id), queue.getJobState(id)]),
    retry: async (id) => (await queue.getJob(id))?.retry(),
    remove: (id) => queue.remove(id),
    schedule: (index) =>
      queue.upsertJobScheduler(idOf(index), { every: HOUR_MS }, { data: rig.order(index) }),
    unschedule: (index) => queue.removeJobScheduler(idOf(index)),
  };
}

function fail(): never {
  throw new Error("the provider is down");
}

const succeed = (): object => ({ isPaid: true });

export function jobRows(rig: Rig): Row[] {
  type Prepare = (jobs: Jobs, items: number) => Promise<Work> | Work;
  const row = (name: string, items: number, kind: Kind, prepare: Prepare): Row => ({
    name: `jobs: ${name}`,
    items,
    step: async (count) => await prepare(await millrace(rig, kind), count),
    baseline: ["BullMQ", async (count) => await prepare(await bullmq(rig, kind), count)],
  });
  const run = (name: string, kind: Kind, items = 5_000): Row =>
    row(name, items, kind, (jobs, count) => async () => {
      const { attempts = 1, hasResult } = kind;
      await callers(count, CONCURRENCY, jobs.add);
      await jobs.work(count * attempts, (attempt) =>
        attempt < attempts ? fail() : hasResult && succeed(),
      );
    });
  /** Times `work` on a queue with `stored(items)` jobs in that state. */
  const operate = (
    [name, state]: [string, State | "retried"],
    items: number,
    work: (jobs: Jobs, count: number) => Promise<unknown>,
    stored = (count: number): number => count,
  ): Row =>
    row(name, items, state === "delayed" ? { delayMs: HOUR_MS } : {}, async (jobs, count) => {
      await callers(stored(count), 500, jobs.add);
      if (state === "failed" || state === "retried") {
        await jobs.work(stored(count), fail);
      }
      if (state === "retried") {
        await jobs.retryFailed();
      }
      if (state === "done" || state === "retried") {
        await jobs.work(stored(count), () => undefined);
      }
      // The broker finishes its indexes meanwhile.
      await sleep(100);
      return () => work(jobs, count);
    });
  const each =
    (call: "job" | "retry" | "remove") =>
    (jobs: Jobs, count: number): Promise<void> =>
      callers(count, 1, (index) => jobs[call](idOf(index)));
  const states = ["waiting", "delayed", "failed", "done"] as const;
  const polls = (jobs: Jobs, count: number): Promise<void> => callers(count, 1, jobs.counts);
  return [
    run("plain", {}),
    run("one at a time", { concurrency: 1 }, 1_500),
    run("results", { hasResult: true }),
    run("results, one at a time", { hasResult: true, concurrency: 1 }, 1_500),
    run("prioritized", { isPrioritized: true }),
    run("unique", { isUnique: true }),
    run("delayed", { delayMs: 50 }),
    run("failing once", { attempts: 2 }, 3_000),
    run("keys that take turns", { settings: { maxRunningPerKey: 1 } }),
    run("limitPerKey", { settings: { limitPerKey: "1000/s" } }),
    run("with a step", { hasSteps: true }, 3_000),
    row("schedules that are set, run once and removed", 2_000, {}, (jobs, count) => async () => {
      await callers(count, CONCURRENCY, jobs.schedule);
      await jobs.work(count, () => undefined);
      await callers(count, CONCURRENCY, jobs.unschedule);
    }),
    ...[...states, "retried" as const].map((state) =>
      operate([`list of ${state} jobs`, state], 3_000, async (jobs, count) =>
        assert.equal(await jobs.list(state === "retried" ? "done" : state), count),
      ),
    ),
    ...states.map((state) => operate([`a ${state} job by its id`, state], 500, each("job"))),
    operate(["counts", "waiting"], 500, polls),
    operate(["counts with failed jobs", "failed"], 500, polls, (count) => 10 * count),
    operate(["retry", "failed"], 300, each("retry")),
    operate(["retryFailed", "failed"], 5_000, (jobs) => jobs.retryFailed()),
    operate(["remove", "waiting"], 300, each("remove")),
    operate(["clear of waiting jobs", "waiting"], 5_000, (jobs) => jobs.clear()),
    operate(["clear of delayed jobs", "delayed"], 5_000, (jobs) => jobs.clear()),
  ];
}
