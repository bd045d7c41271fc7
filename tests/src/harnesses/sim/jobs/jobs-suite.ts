// The jobs suite: long and short jobs through deploys, restarts and moves, and on some seeds through
// a pause of several weeks. The ledger counts each job's runs. On most seeds callers wait for results,
// and a queue of one partition limits its keys. Every third seed has priorities.
// A user removes some jobs, in any state.

import { Simulation } from "@millrace/simulation";
import { Millrace } from "millrace";
import { type Planted, submitting } from "../cluster/planted-bugs.js";
import { Answers } from "../ledger/answers.js";
import { Runs } from "../ledger/runs.js";
import { withRequestBug } from "../request-bugs.js";
import { Site } from "../site.js";
import type { SeedOptions, SeedResult, Suite } from "../suite.js";
import { ATTEMPTS, type Books, Fleet, type JobData, reports, reportsWith } from "./fleet.js";
import { routine, type Scene } from "./routine.js";
import { Sender } from "./sender.js";

type EventName = keyof typeof routine;

const DAY_MS = 86_400_000;
const WORKERS = 3;
/** Every fourth seed has a single broker, and every eighth also the pause. */
const ALONE_EVERY = 4;
const PAUSE_EVERY = 8;
/** Offsets expire only after the clock has been steady for an hour, at a check every ten minutes. */
const AFTER_JUMP_MS = 81 * 60_000;
const JOBS_MIN = 20;
const WITHOUT_RESULTS_EVERY = 5;
const KEY_LIMIT = 3;
const PRIORITIES_EVERY = 3;

const IGNORES_PRIORITIES = "ignores-priorities";
/** The broker confirms the setting, and stores the opposite. */
const ignoresPriorities: Planted = {
  changeBroker: submitting("alterGroupConfig", (request: { changes: { key: string }[] }) => ({
    ...request,
    changes: request.changes.map((it) =>
      it.key === "share.prioritized" ? { ...it, value: "false" } : it,
    ),
  })),
};

class JobsRun {
  readonly events = new Map<string, number>();
  readonly books: Books;
  readonly sender: Sender;
  readonly #partitions: number;
  readonly #simulation: Simulation;
  /** The jobs that the ordinary group "audit" has read. */
  readonly #audited = new Set<string>();
  #isSending = true;

  constructor(simulation: Simulation) {
    this.#simulation = simulation;
    const prioritized = simulation.seed % PRIORITIES_EVERY === 0 || undefined;
    this.#partitions = prioritized ? 1 : 1 + simulation.random.below(3);
    const definition = reportsWith({
      hasResults: simulation.seed % WITHOUT_RESULTS_EVERY !== 0,
      maxRunningPerKey: this.#partitions === 1 ? KEY_LIMIT : undefined,
      prioritized,
    });
    this.books = { definition, runs: new Runs(() => simulation.nowMs), answers: new Answers() };
    this.sender = new Sender(simulation, this.books, { longMs: 20_000 });
  }

  /** Returns what is wrong, in words. */
  async execute(planted: Planted): Promise<string[]> {
    const simulation = this.#simulation;
    const nodes = simulation.seed % ALONE_EVERY === 0 ? 1 : 4;
    const broker = { "group.share.record.lock.duration.ms": "90000" };
    const site = await Site.start(simulation, "eu", { nodes, broker, planted });
    await site.admin.createTopic(reports.name, {
      partitions: this.#partitions,
      replicationFactor: Math.min(nodes, 3),
      config: { "retention.ms": 90 * DAY_MS },
    });
    await this.#withClient(site, (client) => this.#audit(client));
    const fleet = new Fleet(simulation, site.host.urls, this.books);
    for (let count = 0; count < WORKERS; count++) {
      fleet.start();
    }
    await this.#withClient(site, async (client) => {
      const sending = this.#send(client);
      await this.#operate({ simulation, site, fleet });
      this.#isSending = false;
      await sending;
      await this.sender.whenIdle();
      await this.#drain(client);
    });
    // A process that has seen nothing must get the same answers.
    await this.#withClient(site, (client) => this.sender.askAgain(client));
    await fleet.stop();
    if (simulation.seed % PAUSE_EVERY === 0) {
      await this.#pause(site);
    }
    const found = await this.#withClient(site, (client) => this.#judge(client));
    return fleet.problem === undefined ? found : [fleet.problem, ...found];
  }

  async #withClient<T>(site: Site, work: (client: Millrace) => Promise<T>): Promise<T> {
    const runtime = this.#simulation.node("app").runtime();
    const client = new Millrace({ runtime, bootstrap: site.host.urls });
    const result = await work(client);
    await client.close();
    return result;
  }

  async #send(client: Millrace): Promise<void> {
    const { random } = this.#simulation;
    while (this.#isSending) {
      await this.sender.add(client, { hasPriority: this.books.definition.prioritized === true });
      await this.#simulation.sleep(random.below(800));
    }
  }

  async #operate(scene: Scene): Promise<void> {
    const { random } = this.#simulation;
    const names = Object.keys(routine) as EventName[];
    await this.#simulation.sleep(5_000);
    for (let left = 3 + random.below(3); left > 0; left--) {
      const name = names[random.below(names.length)] as EventName;
      this.#count(name);
      await routine[name](scene);
      await this.#simulation.sleep(1_000 + random.below(6_000));
    }
  }

  async #drain(client: Millrace): Promise<void> {
    while (Object.values(await client.queue(reports).counts()).some((count) => count > 0)) {
      await this.#simulation.sleep(1_000);
    }
  }

  /** No client runs for three weeks, which is less than the queue keeps its jobs. */
  async #pause(site: Site): Promise<void> {
    this.#count("pause of weeks");
    await this.#simulation.sleep(10_000);
    for (const machine of [...site.machines, this.#simulation.node("app")]) {
      machine.jumpClock(21 * DAY_MS);
    }
    await this.#simulation.sleep(AFTER_JUMP_MS);
  }

  async #audit(client: Millrace): Promise<void> {
    const consumer = client.consumer({ group: "audit", topics: reports.name });
    for await (const record of consumer.records({ until: "end" })) {
      this.#audited.add(record.json<JobData>()?.name ?? "");
    }
  }

  async #judge(client: Millrace): Promise<string[]> {
    await this.#audit(client);
    const { open } = await client.deadLetters(reports.deadLetter);
    const deadJobs = open.map(({ record }) => record.json<JobData>()?.name ?? "");
    const skipped = this.sender.kept.filter((name) => !this.#audited.has(name));
    const { answers, definition, runs } = this.books;
    const maxRunningPerKey = definition.maxRunningPerKey ?? undefined;
    const found = [
      ...runs.judge({ attempts: ATTEMPTS, deadJobs, maxRunningPerKey }),
      ...answers.judge(definition.result ? this.sender.kept : []),
    ];
    return [
      ...(skipped.length > 0 ? [`the group "audit" skipped ${skipped.length} records`] : []),
      ...found.map(({ detail }) => detail),
    ];
  }

  #count(event: string): void {
    this.events.set(event, (this.events.get(event) ?? 0) + 1);
  }
}

async function runSeed({ bug, log, seed }: SeedOptions): Promise<SeedResult> {
  const maxVirtualMs = AFTER_JUMP_MS + 900_000;
  const simulation = new Simulation({ seed, maxVirtualMs, ...(log && { log }) });
  const run = new JobsRun(simulation);
  const problems = await simulation
    .run(() => run.execute(bug === IGNORES_PRIORITIES ? ignoresPriorities : {}))
    .catch((error: unknown) => [String(error)]);
  return {
    seed,
    problem:
      problems.length === 0
        ? undefined
        : `${problems.join("\n  ")}\n  events: ${[...run.events.keys()].join(", ")}`,
    counts: run.sender.jobs.size >= JOBS_MIN,
    virtualMs: simulation.nowMs,
    eventCount: simulation.eventCount,
    traceHash: simulation.traceHash,
    faults: run.events,
    acknowledged: run.sender.jobs.size,
    read: run.books.runs.count,
  };
}

const suite = withRequestBug("takes-a-failure-for-a-success", {
  name: "jobs",
  unit: "jobs",
  requiredFaults: Object.keys(routine),
  faultsSeenWithin: 50,
  run: runSeed,
});

export const jobsSuite: Suite = { ...suite, bugs: [...suite.bugs, IGNORES_PRIORITIES] };
