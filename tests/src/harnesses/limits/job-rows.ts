// The rows for the jobs of one queue.

import { once } from "node:events";
import { defineQueue, type JobHandler, json, type QueueOptions } from "millrace";
import { until } from "../../support/process/until.js";
import { each, expectCount, inBackground, inLists, PATIENCE, type Row } from "./row.js";

/** Of one worker. */
const CONCURRENCY_MAX = 1_000;
/** Fewer than may be removed ahead of the workers. */
const REMOVALS_AT_ONCE = 10_000;

const hang: JobHandler<number> = (_job, { signal }) => once(signal as AbortSignal, "abort");

interface Jobs {
  readonly queue?: QueueOptions<number, number>;
  readonly add?: (index: number) => { key?: string; priority?: number; id?: string };
  /** The state in which the jobs stay, as the worker's handler decides. */
  readonly state: "waiting" | "running" | "retrying" | "failed";
  readonly handle: JobHandler<number>;
  readonly concurrency: number;
  /** The jobs that run beside those in the state. */
  readonly running?: number;
  /** The distance between the jobs that reach the state. Those between them are done. */
  readonly spacing?: number;
}

/** Returns the filler of one queue whose jobs stay in a state. */
const jobs =
  ({
    add,
    concurrency,
    handle,
    queue: options,
    running = 0,
    spacing = 1,
    state,
  }: Jobs): Row["fill"] =>
  async (rig, count) => {
    const definition = defineQueue("jobs", { partitions: 1, ...options });
    const queue = rig.client.queue(definition);
    await queue.ready();
    const handleSome: JobHandler<number> = (job, context) =>
      job.data % spacing === 0 ? handle(job, context) : undefined;
    for (let left = concurrency; left > 0; left -= CONCURRENCY_MAX) {
      const worker = { concurrency: Math.min(left, CONCURRENCY_MAX) };
      inBackground(rig.connect().queue(definition).work(handleSome, worker));
    }
    await inLists((count - 1) * spacing + 1 + running, 1_000, (some) =>
      Promise.all(some.map((index) => queue.add(index, add?.(index)))),
    );
    const counted = async (): Promise<number> => (await queue.counts({ states: [state] }))[state];
    await until(`${count} ${state} jobs`, async () => (await counted()) === count, PATIENCE);
    return {
      async list() {
        expectCount(`${state} jobs`, await counted(), count);
        const { next } = await queue.jobs({ state });
        await queue.jobs({ state, after: next });
      },
    };
  };

/** The longest error that a broker keeps, so that these jobs also fill its memory for errors. */
function fail(): never {
  throw new Error("x".repeat(1_024));
}

export const jobRows: Readonly<Record<string, Row>> = {
  "running-jobs": {
    limit: 2_000,
    fill: jobs({ state: "running", handle: hang, concurrency: 2_000 }),
  },
  "limited-running-jobs": {
    limit: 3_500,
    flags: ["--set", "group.share.partition.max.record.locks=3500"],
    fill: (rig, count) =>
      jobs({ state: "running", queue: { maxRunning: count }, handle: hang, concurrency: 3_500 })(
        rig,
        count,
      ),
  },
  "retrying-jobs": {
    limit: 3_000_000,
    fill: jobs({
      state: "retrying",
      queue: { retry: { attempts: 2, backoffMs: "1h" } },
      handle: fail,
      concurrency: 1_000,
    }),
  },
  // Each takes a page of its own. Prioritized and key-limited jobs lie in the same pages.
  "scattered-retrying-jobs": {
    limit: 100_000,
    fill: jobs({
      state: "retrying",
      queue: { retry: { attempts: 2, backoffMs: "1h" } },
      handle: fail,
      concurrency: 1_000,
      spacing: 256,
    }),
  },
  "key-limited-jobs": {
    limit: 3_000_000,
    fill: jobs({
      state: "waiting",
      queue: { maxRunningPerKey: 1 },
      add: (index) => ({ key: `key-${index % 10}` }),
      handle: hang,
      concurrency: 20,
      running: 10,
    }),
  },
  "prioritized-jobs": {
    limit: 1_000_000,
    fill: jobs({
      state: "waiting",
      queue: { prioritized: true },
      add: (index) => ({ priority: index % 1_024 }),
      handle: hang,
      concurrency: 1,
      running: 1,
    }),
  },
  "failed-jobs": {
    limit: 240_000,
    fill: jobs({
      state: "failed",
      queue: { retry: { attempts: 1 } },
      handle: fail,
      concurrency: 1_000,
    }),
  },
  "scattered-failed-jobs": {
    limit: 15_000,
    fill: jobs({
      state: "failed",
      queue: { retry: { attempts: 1 } },
      handle: fail,
      concurrency: 1_000,
      spacing: 512,
    }),
  },
  "removed-jobs": {
    limit: 50_000,
    async fill({ client }, count) {
      const queue = client.queue(defineQueue("jobs", { partitions: 1 }));
      // Every second job stays, so that no two removals merge.
      await each(2 * count, 1_000, (index) => queue.add(index, { id: `job-${index}` }));
      await each(count, 200, (index) => queue.remove(`job-${2 * index + 1}`));
      return {
        async list() {
          expectCount("waiting jobs", (await queue.counts()).waiting, count);
          await queue.jobs({ state: "waiting" });
        },
      };
    },
  },
  "remembered-removals": {
    limit: 65_000,
    async fill({ client }, count) {
      const queue = client.queue(defineQueue("jobs", { partitions: 1 }));
      for (let from = 0; from < count; from += REMOVALS_AT_ONCE) {
        const size = Math.min(REMOVALS_AT_ONCE, count - from);
        await each(2 * size, 1_000, (at) => queue.add(at, { id: `job-${2 * from + at}` }));
        await each(size, 200, (at) => queue.remove(`job-${2 * (from + at)}`));
        const stop = new AbortController();
        let left = size;
        await queue.work(() => void (--left === 0 && stop.abort()), {
          concurrency: 1_000,
          signal: stop.signal,
        });
      }
      return {
        list: async () =>
          expectCount("removals", Number((await queue.job("job-0")).state === "removed"), 1),
        // A new leader may have forgotten the removal, but must not take the job for done.
        works: async () =>
          expectCount("done removals", Number((await queue.job("job-0")).state === "done"), 0),
      };
    },
  },
  "result-waits": {
    // Each client's session counts as 20 more.
    limit: 499_000,
    async fill(rig, count) {
      const definition = defineQueue("jobs", {
        partitions: 1,
        data: json<number>(),
        result: json<number>(),
      });
      const queue = rig.client.queue(definition);
      const callers = Array.from({ length: 10 }, () => rig.connect().queue(definition));
      await each(count, 1_000, (index) => queue.add(index, { id: `job-${index}` }));
      const waits = Array.from({ length: count }, (_, index) =>
        (callers[index % callers.length] ?? queue).result(`job-${index}`),
      );
      waits.forEach(inBackground);
      // A caller's waits are checked in order, so this one ends behind the others' first checks.
      const areChecked = (): Promise<unknown> =>
        Promise.all(
          callers.map((caller) =>
            caller
              .result("unknown")
              .catch((error: { code?: string }) =>
                expectCount("unknown jobs", Number(error.code === "UNKNOWN_JOB"), 1),
              ),
          ),
        );
      await areChecked();
      const works = async (): Promise<void> => {
        await areChecked();
        // Only the first job ends.
        inBackground(
          queue.work(async (job, context) =>
            job.data === 0 ? 1 : Number(await hang(job, context)),
          ),
        );
        expectCount("results", await (waits[0] as Promise<number>), 1);
      };
      return { list: () => queue.jobs({ state: "waiting" }), works };
    },
  },
};
