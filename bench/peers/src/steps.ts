// npm run bench:peers -- --steps [--jobs 2000] [--rounds 3] [--only TEXT] [--json]
//
// The CPU time of jobs with empty steps, from their start to their result, beside DBOS on PostgreSQL. It
// counts client and server. Both sync every write, and delete the steps of finished jobs every three seconds.

import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import { say } from "./flags.js";
import { Medians } from "./medians.js";
import { startDbos } from "./steps/dbos.js";
import { startMillrace } from "./steps/millrace.js";
import { AT_ONCE, DELETION_MS, type Engine, type Workload } from "./steps/setting.js";

const { values } = parseArgs({
  options: {
    steps: { type: "boolean" },
    jobs: { type: "string", default: "2000" },
    rounds: { type: "string", default: "3" },
    only: { type: "string", default: "" },
    json: { type: "boolean", default: false },
  },
});

const JOBS = Number(values.jobs);

interface Row {
  readonly title: string;
  readonly workload: Workload;
  readonly callers: number;
  readonly jobs: number;
}

const rows: readonly Row[] = [
  { title: "five steps, 50 jobs at once", workload: "queued", callers: AT_ONCE, jobs: JOBS },
  { title: "the same with a notification", workload: "notified", callers: AT_ONCE, jobs: JOBS },
  { title: "five steps, one job at a time", workload: "direct", callers: 1, jobs: JOBS / 4 },
  { title: "a parent of 500 children", workload: "parent", callers: 1, jobs: JOBS / 1_000 },
];

/** Resolves to the CPU time of a job, which includes a last deletion. */
async function measure(engine: Engine, { callers, jobs, workload }: Row): Promise<number> {
  const startMs = engine.cpuMs();
  let started = 0;
  const call = async (): Promise<void> => {
    while (started < jobs) {
      started += 1;
      await engine.run(workload);
    }
  };
  await Promise.all(Array.from({ length: callers }, call));
  await sleep(DELETION_MS);
  return (engine.cpuMs() - startMs) / started;
}

const chosen = rows.filter(({ title }) => title.includes(values.only));
const medians = new Medians();
const own = new Map<string, number>();
// One runs at a time, because they share this process.
for (const [name, start] of Object.entries({ Millrace: startMillrace, DBOS: startDbos })) {
  await using engine = await start();
  for (const row of chosen) {
    say(`${name}: ${row.title}`);
    await measure(engine, row);
    for (let round = 0; round < Number(values.rounds); round++) {
      const before = engine.parentStarts;
      const cpuMs = await measure(engine, row);
      const starts = (engine.parentStarts - before) / Math.ceil(row.jobs);
      const key = `${row.title} ${round}`;
      medians.add(row.title, {
        [`${name}, CPU ms a job`]: cpuMs,
        ...(own.has(key) ? { ratio: (own.get(key) ?? 0) / cpuMs } : starts > 0 && { starts }),
      });
      own.set(key, cpuMs);
    }
  }
}
medians.print(values);
