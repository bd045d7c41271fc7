// The job-answers suite: clients with wrong clocks make random calls about a few shared ids. Each
// answer must be one that the model gives at some moment during the call.

import { Simulation } from "@millrace/simulation";
import { loadModules } from "../everything/load-modules.js";
import { withRequestBug } from "../request-bugs.js";
import type { SeedOptions, SeedResult, Suite } from "../suite.js";
import { type JobData, QUEUE } from "./application.js";
import { RETRY_BUG } from "./bulk-retries.js";
import type { Caller } from "./caller.js";
import { RETENTION_BUG, SCHEDULE_BUG } from "./chores.js";
import { events } from "./events.js";
import { type Ending, judge } from "./judge.js";
import { UNIQUE_BUG } from "./planted-bug.js";
import { type Plan, World } from "./world.js";

const EVENTS = 3;
const CALM_MS = 3_000;
const DRAIN_SECONDS_MAX = 60;
const CALLS_MIN = 100;
const SHOWN_PROBLEMS = 6;
const eventNames = Object.keys(events) as (keyof typeof events)[];

const planOf = ({ random }: Simulation): Plan => ({
  nodes: random.below(3) === 0 ? 3 : 1,
  partitions: random.below(3) === 0 ? 3 : 1,
  hasResults: random.below(5) > 0,
  keepsIds: random.below(4) > 0,
  hasAcls: random.below(3) === 0,
});

/** Lets the workers finish, and asks about every id once more, from a client that has seen nothing. */
async function drain({ app, simulation }: World, caller: Caller): Promise<void> {
  for (let seconds = 0; seconds < DRAIN_SECONDS_MAX; seconds++) {
    await simulation.sleep(1_000);
    if (Object.values(await caller.queue.counts()).every((count) => count === 0)) {
      break;
    }
  }
  await app.stopWorkers();
  await caller.counts();
  const answered = app.history.calls.filter(({ error }) => error === undefined);
  for (const id of new Set(answered.flatMap((call) => ("id" in call ? call.id : [])))) {
    await caller.job(id);
    await caller.result(id);
  }
}

async function endingOf(world: World, { client }: Caller, { keepsIds }: Plan): Promise<Ending> {
  const { open } = await client.deadLetters(world.app.definition.deadLetter);
  const stored = await world.site.records(QUEUE);
  const records = new Map<string, typeof stored>();
  for (const record of stored) {
    const { name } = JSON.parse(record.value ?? "") as JobData;
    records.set(name, [...(records.get(name) ?? []), record]);
  }
  return {
    atMs: world.simulation.nowMs,
    deadLetters: new Set(open.map(({ record }) => record.json<JobData>()?.name ?? "")),
    keepsIds,
    partitionOf: (name) => records.get(name)?.[0]?.partition ?? 0,
    offsets: new Map(Array.from(records, ([name, all]) => [name, all.map(({ offset }) => offset)])),
  };
}

async function runSeed({ bug, log, seed }: SeedOptions): Promise<SeedResult> {
  await loadModules();
  const simulation = new Simulation({ seed, maxVirtualMs: 900_000, ...(log && { log }) });
  const plan = { ...planOf(simulation), bug };
  const world = new World(simulation, plan);
  const { history } = world.app;
  const faults = new Map<string, number>();
  const course: string[] = [];
  const execute = async (): Promise<string[]> => {
    await world.start();
    for (let count = 0; count < EVENTS; count++) {
      await simulation.sleep(CALM_MS);
      const name = world.app.pick(eventNames);
      faults.set(name, (faults.get(name) ?? 0) + 1);
      course.push(`${name} at ${Math.round(simulation.nowMs)}`);
      await events[name](world);
    }
    await simulation.sleep(CALM_MS);
    await world.stopCallers();
    const judged = [world.retries, world.chores].map((queue) => queue.judge(world.site));
    history.problems.push(...(await Promise.all(judged)).flat());
    return await world.withCaller(async (caller) => {
      await drain(world, caller);
      return judge(history, await endingOf(world, caller, plan));
    });
  };
  const problems = await simulation.run(execute).catch((error: unknown) => [String(error)]);
  const context = `in ${JSON.stringify(plan)}, with ${course.join(", ")}`;
  return {
    seed,
    problem:
      problems.length === 0
        ? undefined
        : [...problems.slice(0, SHOWN_PROBLEMS), context].join("\n  "),
    counts: history.calls.length >= CALLS_MIN,
    virtualMs: simulation.nowMs,
    eventCount: simulation.eventCount,
    traceHash: simulation.traceHash,
    faults,
    acknowledged: history.calls.length,
    read: history.runs.length,
  };
}

const suite = withRequestBug("takes-a-failure-for-a-success", {
  name: "job-answers",
  unit: "calls",
  requiredFaults: eventNames,
  faultsSeenWithin: 30,
  run: runSeed,
});

export const jobAnswersSuite: Suite = {
  ...suite,
  bugs: [...suite.bugs, UNIQUE_BUG, RETRY_BUG, SCHEDULE_BUG, RETENTION_BUG],
};
