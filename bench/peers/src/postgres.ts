// npm run bench:peers -- --postgres [--jobs 20000] [--rounds 3] [--json]
//
// Jobs that are added in transactions of PostgreSQL and worked off, by `millrace/postgres` and by pg-boss.
// Each transaction has one job and nothing else. PostgreSQL and the broker sync every write.

import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import { startPostgres } from "@millrace/tests/postgres";
import { spread } from "@millrace/tests/statistics";
import { defineQueue, Millrace } from "millrace";
import { once, outbox, schemaSql } from "millrace/postgres";
import pg from "pg";
import { PgBoss } from "pg-boss";
import { scratchServer } from "./keys/setting.js";
import { Medians } from "./medians.js";
import { postgresCpuMs } from "./servers/postgres.js";

const { values } = parseArgs({
  options: {
    postgres: { type: "boolean" },
    jobs: { type: "string", default: "20000" },
    rounds: { type: "string", default: "3" },
    json: { type: "boolean", default: false },
  },
});

const JOBS = Number(values.jobs);
const SENDERS = 16;
const LATENCY_SAMPLES = 15;
const DATA = { text: "x".repeat(100) };

interface Side {
  add(tx: pg.PoolClient): Promise<unknown>;
  /** Resolves when the outcomes of all started jobs are stored. */
  stop(): Promise<void>;
}
type Start = (queue: string, onJobs: (count: number) => void) => Promise<Side>;

const postgres = startPostgres();
const broker = await scratchServer("millrace");
const pool = new pg.Pool({ max: 2 * SENDERS + 2, idleTimeoutMillis: 0 });
await pool.query(schemaSql);

const millrace =
  (isOnce: boolean): Start =>
  async (name, onJobs) => {
    const client = new Millrace(broker.address);
    const definition = defineQueue(name);
    const queue = client.queue(definition);
    const box = outbox(client, pool);
    await queue.ready();
    const handler = (): void => onJobs(1);
    const running = [
      box.relay(),
      isOnce
        ? queue.work(once(pool, name, handler), { concurrency: SENDERS })
        : queue.work(handler, { concurrency: 500 }),
    ];
    return {
      add: (tx) => box.add(tx, definition, DATA),
      stop: () => Promise.all([client.close(), ...running]).then(() => undefined),
    };
  };

/** Its workers poll every half second at best, so only large batches keep up. */
const boss =
  (workers: number, batchSize: number): Start =>
  async (name, onJobs) => {
    const instance = new PgBoss({
      db: { executeSql: (text, parameters) => pool.query(text, parameters) },
    });
    await instance.start();
    await instance.createQueue(name);
    for (let count = 0; count < workers; count++) {
      await instance.work(name, { batchSize, pollingIntervalSeconds: 0.5 }, (jobs) =>
        Promise.resolve(onJobs(jobs.length)),
      );
    }
    return {
      add: (tx) =>
        instance.send(name, DATA, {
          db: { executeSql: (text, parameters) => tx.query(text, parameters) },
        }),
      async stop() {
        // pg-boss caches its own counts.
        const unfinished = "select from pgboss.job where name = $1 and state < 'completed' limit 1";
        while ((await pool.query(unfinished, [name])).rowCount !== 0) {
          await sleep(10);
        }
        void instance.stop({ graceful: false });
      },
    };
  };

const cpuMs = (): number => postgresCpuMs(postgres, [process.pid, ...broker.pids]);

async function commit(side: Side): Promise<void> {
  const tx = await pool.connect();
  await tx.query("begin");
  await side.add(tx);
  await tx.query("commit");
  tx.release();
}

async function measure(name: string, start: Start): Promise<Record<string, number>> {
  let started = 0;
  let onStart = (): void => undefined;
  const side = await start(name, (count) => {
    started += count;
    onStart();
  });
  const startsOf = (count: number): Promise<void> =>
    new Promise((resolve) => {
      onStart = () => void (started >= count && resolve());
      onStart();
    });
  const latencies: number[] = [];
  for (let sample = 1; sample <= LATENCY_SAMPLES; sample++) {
    await sleep(100 + Math.random() * 500);
    await commit(side);
    const committedMs = performance.now();
    await startsOf(sample);
    latencies.push(performance.now() - committedMs);
  }
  const startMs = performance.now();
  const startCpuMs = cpuMs();
  let left = JOBS;
  const send = async (): Promise<void> => {
    while (left-- > 0) {
      await commit(side);
    }
  };
  await Promise.all(Array.from({ length: SENDERS }, send));
  await startsOf(LATENCY_SAMPLES + JOBS);
  await side.stop();
  return {
    "jobs/s": (JOBS * 1_000) / (performance.now() - startMs),
    "CPU ms a job": (cpuMs() - startCpuMs) / JOBS,
    "idle commit to start, ms": spread(latencies)?.median ?? 0,
  };
}

const sides = {
  Millrace: millrace(false),
  "Millrace with once": millrace(true),
  "pg-boss, 2 workers of 5,000": boss(2, 5_000),
  "pg-boss, 16 workers of 100": boss(16, 100),
};
const medians = new Medians();
try {
  for (let round = 0; round < Number(values.rounds); round++) {
    for (const [index, [title, start]] of Object.entries(sides).entries()) {
      medians.add(title, await measure(`jobs-${round}-${index}`, start));
    }
  }
  medians.print(values);
} finally {
  // The server may end before the connections have closed.
  pool.on("error", () => undefined);
  await pool.end();
  await broker.stop();
  await sleep(1_000);
  postgres[Symbol.dispose]();
}
