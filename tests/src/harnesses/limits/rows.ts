// The counts that docs/reference/limits.md bounds, and how to reach each. A new limit gets a row.

import { once } from "node:events";
import { defineQueue, type JobHandler, json, type Millrace, type QueueOptions } from "millrace";
import { until } from "../../support/process/until.js";
import type { Rig } from "../rig/rig.js";

export interface Filled {
  /** Lists or counts the items as a user would, and rejects if some are missing. */
  readonly list: () => Promise<unknown>;
  /** Resolves if the items work after a kill, and is repeated until then. Default: `list`. */
  readonly works?: () => Promise<unknown>;
}

export interface Row {
  readonly limit: number;
  /** Further arguments of the brokers. */
  readonly flags?: readonly string[];
  /** Runs before `fill`. The returned function writes items into the data directories of the stopped brokers. */
  store?(rig: Rig, count: number): Promise<(directories: readonly string[]) => Promise<void>>;
  /** Brings new brokers to `count` items. The rig closes its clients afterwards. */
  fill(rig: Rig, count: number): Promise<Filled>;
}

/** Of one worker. */
const CONCURRENCY_MAX = 1_000;
const PATIENCE = { pollMs: 200, timeoutMs: 900_000 };
const FLOW_PATIENCE = { pollMs: 50, timeoutMs: 120_000 };

/** Calls `work` for each number below `count`, with so many calls at a time. */
async function each(
  count: number,
  atOnce: number,
  work: (index: number) => Promise<unknown>,
): Promise<void> {
  let next = 0;
  const caller = async (): Promise<void> => {
    while (next < count) {
      await work(next++);
    }
  };
  await Promise.all(Array.from({ length: atOnce }, caller));
}

/** Calls `work` with lists of the numbers below `count`. */
const inLists = (
  count: number,
  size: number,
  work: (indexes: number[]) => Promise<unknown>,
): Promise<void> =>
  each(Math.ceil(count / size), 4, (list) =>
    work(Array.from({ length: Math.min(size, count - list * size) }, (_, at) => list * size + at)),
  );

function expectCount(what: string, found: number, count: number): void {
  if (found !== count) {
    throw new Error(`there are ${found} ${what}, and not ${count}`);
  }
}

const toldCodes = new Set<string | undefined>(["CLOSED"]);

/** For work that runs until its client closes. It prints each kind of failure once. */
function inBackground(work: Promise<unknown>): void {
  work.catch((error: { code?: string }) => {
    if (!toldCodes.has(error.code)) {
      toldCodes.add(error.code);
      console.error(error);
    }
  });
}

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
}

/** Returns the filler of one queue whose jobs stay in a state. */
const jobs =
  ({ add, concurrency, handle, queue: options, running = 0, state }: Jobs): Row["fill"] =>
  async (rig, count) => {
    const definition = defineQueue("jobs", { partitions: 1, ...options });
    const queue = rig.client.queue(definition);
    await queue.ready();
    for (let left = concurrency; left > 0; left -= CONCURRENCY_MAX) {
      const worker = { concurrency: Math.min(left, CONCURRENCY_MAX) };
      inBackground(rig.connect().queue(definition).work(handle, worker));
    }
    await inLists(count + running, 1_000, (some) =>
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

/**
 * Starts a reader for each number, and resolves when a record has reached each. The returned check
 * sends again, and waits likewise.
 * @param atOnce with fewer than `count`, the readers start in waves, and must read what was sent before
 */
async function readers(
  { atOnce, count }: { readonly count: number; readonly atOnce?: number },
  start: (index: number, arrived: () => void) => Promise<unknown>,
  send: () => Promise<unknown>,
): Promise<() => Promise<void>> {
  const reached = new Set<number>();
  const untilReached = (size: number): Promise<void> =>
    until("the readers", () => reached.size === size, FLOW_PATIENCE).catch(() =>
      expectCount("readers with a record", reached.size, size),
    );
  for (let started = 0; started < count; ) {
    const isFirst = started === 0;
    for (const end = Math.min(count, started + (atOnce ?? count)); started < end; ) {
      const index = started++;
      inBackground(start(index, () => void reached.add(index)));
    }
    if (isFirst) {
      await send();
    }
    await untilReached(started);
  }
  return async () => {
    reached.clear();
    await send();
    await untilReached(count);
  };
}

const listGroups = (client: Millrace, count: number) => async (): Promise<void> =>
  expectCount("groups", (await client.admin().listGroups()).length, count);

export const rows: Readonly<Record<string, Row>> = {
  partitions: {
    limit: 10_000,
    async fill({ client }, count) {
      const admin = client.admin();
      await each(count / 100, 1, (index) =>
        admin.createTopic(`topic-${index}`, { partitions: 100 }),
      );
      const works = (): Promise<void> =>
        inLists(count, 100, (some) =>
          client.producer().send(
            some.map((index) => ({
              topic: `topic-${Math.floor(index / 100)}`,
              partition: index % 100,
              value: "x",
            })),
          ),
        );
      await works();
      return {
        list: async () => expectCount("topics", (await admin.describeTopics()).length, count / 100),
        works,
      };
    },
  },
  connections: {
    limit: 10_000,
    // The harness and health need some more than the default.
    flags: ["--set", "connections.max=10100"],
    async fill(rig, count) {
      const clients = Array.from({ length: count }, () => rig.connect());
      const works = (): Promise<void> =>
        each(count, 200, async (index) => clients[index]?.admin().listTopics());
      await works();
      return { list: () => rig.client.admin().describeStats({ include: ["clients"] }), works };
    },
  },
  queues: {
    limit: 2_000,
    async fill(rig, count) {
      const workers = rig.connect();
      const definitionOf = (index: number) => defineQueue(`tenant-${index}`);
      const queues = Array.from({ length: count }, (_, index) =>
        rig.client.queue(definitionOf(index)),
      );
      const works = await readers(
        { count },
        (index, arrived) => workers.queue(definitionOf(index)).work(arrived),
        () => each(count, 100, async (index) => queues[index]?.add(index)),
      );
      return { list: listGroups(rig.client, count), works };
    },
  },
  groups: {
    limit: 5_000,
    // A member has connections of its own.
    flags: ["--set", "connections.max=15000"],
    async fill(rig, count) {
      await rig.client.admin().createTopic("events", { partitions: 1 });
      const clients = Array.from({ length: Math.ceil(count / 50) }, () => rig.connect());
      const works = await readers(
        // One process stands in for all applications, and cannot open all their connections in time.
        { count, atOnce: 250 },
        async (index, arrived) =>
          clients[index % clients.length]
            ?.consumer({ group: `group-${index}`, topics: "events", from: "earliest" })
            .run(arrived),
        () => rig.client.producer().send({ topic: "events", value: "x" }),
      );
      return { list: listGroups(rig.client, count), works };
    },
  },
  // Groups without members may fill half of the groups' 256 MiB.
  "group-offsets": {
    limit: 180_000,
    async fill({ client }, count) {
      const admin = client.admin();
      await admin.createTopic("events", { partitions: 100 });
      const offsets = Array.from({ length: 100 }, (_, partition) => ({
        topic: "events",
        partition,
        offset: 0,
      }));
      await each(count / 100, 20, (index) => admin.alterGroupOffsets(`group-${index}`, offsets));
      return { list: listGroups(client, count / 100) };
    },
  },
  "queue-settings": {
    limit: 200_000,
    async fill({ client }, count) {
      const { queues } = client.admin();
      await each(count, 200, (index) => queues.pause(`queue-${index}`));
      return {
        list: async () =>
          expectCount("pauses", Number((await queues.settings(`queue-${count - 1}`)).paused), 1),
      };
    },
  },
  "record-ids": {
    limit: 10_000_000,
    async fill({ client }, count) {
      await client.admin().createTopic("events", { partitions: 1 });
      const recordOf = (index: number) => ({
        topic: "events",
        value: "x",
        recordId: `id-${index}`,
      });
      await inLists(count, 2_000, (some) => client.producer().send(some.map(recordOf)));
      return {
        list: () => client.admin().findRecord({ topic: "events", recordId: "id-0" }),
        works: async () =>
          expectCount(
            "duplicates",
            Number((await client.producer().send(recordOf(0))).duplicate),
            1,
          ),
      };
    },
  },
  "running-jobs": {
    limit: 2_000,
    fill: jobs({ state: "running", handle: hang, concurrency: 2_000 }),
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
  "result-waits": {
    // Each client's session counts as 20 more.
    limit: 499_000,
    async fill(rig, count) {
      const definition = defineQueue("jobs", { partitions: 1, result: json<number>() });
      const queue = rig.client.queue(definition);
      const callers = Array.from({ length: 10 }, () => rig.connect().queue(definition));
      await each(count, 1_000, (index) => queue.add(index, { id: `job-${index}` }));
      for (let index = 0; index < count; index++) {
        inBackground((callers[index % callers.length] ?? queue).result(`job-${index}`));
      }
      // A caller's waits are checked in order, so this one ends behind the others' first checks.
      const works = (): Promise<unknown> =>
        Promise.all(
          callers.map((caller) =>
            caller
              .result("unknown")
              .catch((error: { code?: string }) =>
                expectCount("unknown jobs", Number(error.code === "UNKNOWN_JOB"), 1),
              ),
          ),
        );
      await works();
      return { list: () => queue.jobs({ state: "waiting" }), works };
    },
  },
  "followed-keys": {
    limit: 1_000_000,
    async fill(rig, count) {
      await rig.client
        .admin()
        .createTopic("accounts", { partitions: 1, config: { "key.index": "true" } });
      const clients = Array.from({ length: 10 }, () => rig.connect());
      const keysOf = (reader: number): string[] =>
        Array.from({ length: 1_000 }, (_, at) => `${reader}-${at}`);
      const works = await readers(
        { count: count / 1_000 },
        async (index, arrived) =>
          clients[index % clients.length]
            ?.consumer({ topics: "accounts", keys: keysOf(index), from: "earliest" })
            .run(arrived),
        () =>
          each(count / 1_000, 100, (index) =>
            rig.client.producer().send({ topic: "accounts", key: `${index}-0`, value: "x" }),
          ),
      );
      return { list: () => rig.client.key("accounts", "0-0").read(), works };
    },
  },
  tokens: {
    // No user may have more than are left for the others, so ten users reach this many of the 10,000.
    limit: 9_000,
    async fill({ client }, count) {
      const { tokens, users } = client.admin();
      await each(10, 1, (index) => users.create(`user-${index}`, "a password for this run"));
      await each(count, 50, (index) => tokens.create({ owner: `user-${index % 10}` }));
      return { list: async () => expectCount("tokens", (await tokens.list()).length, count) };
    },
  },
};
