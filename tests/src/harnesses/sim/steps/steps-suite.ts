// The steps suite: jobs with drawn programs run while workers and brokers crash or freeze, deploys change the
// steps, and old steps are trimmed. No handler sees two values of one step, every accepted notification
// arrives within minutes, and in the end no step is left.

import { silentLogger } from "@millrace/runtime";
import { Simulation } from "@millrace/runtime/sim";
import { Millrace, type Queue } from "millrace";
import { Site } from "../site.js";
import type { SeedOptions, SeedResult, Suite } from "../suite.js";
import { Agents, agents, type Part, pages } from "./agents.js";
import { bugs } from "./planted-bugs.js";

const ROUNDS = 30;
const WORKERS = ["worker-1", "worker-2"];
const parts: readonly Part[] = [
  "step",
  "step",
  "flaky",
  "broken",
  "all",
  "race",
  "sleep",
  "approval",
  "approval",
  "children",
];

class Scene {
  readonly faults = new Map<string, number>();
  readonly ledger: Agents;
  readonly programs = new Map<string, readonly Part[]>();
  readonly #simulation: Simulation;
  readonly #site: Site;
  readonly #queue: Queue<readonly Part[], unknown, readonly unknown[], unknown>;
  /** The approvals that have not been sent, as a job's id and a name. */
  readonly #unsent: [string, string][] = [];
  #version = 0;

  constructor(simulation: Simulation, site: Site) {
    this.#simulation = simulation;
    this.#site = site;
    this.ledger = new Agents(simulation);
    this.#queue = this.#clientOn("app").queue(agents);
  }

  async play(): Promise<void> {
    const simulation = this.#simulation;
    await this.#queue.ready();
    for (const name of WORKERS) {
      this.#startWorker(name);
    }
    const deeds: Record<string, () => unknown> = {
      jobs: () => Promise.all([1, 2, 3].map(() => this.#add())),
      "more jobs": () => this.#add(),
      approvals: () => this.#notify(3),
      "a worker crashes": () => this.#startWorker(this.#pick(WORKERS)),
      "a deploy": () => {
        this.#version += 1;
        this.#startWorker(this.#pick(WORKERS));
      },
      "a worker freezes": () => simulation.node(this.#pick(WORKERS)).pause(6_000),
      "a broker crashes": () => this.#pick(this.#site.host.hosts).crash({ powerLoss: true }, 3_000),
      "a retry": () => this.#queue.retryFailed(),
    };
    for (let round = 0; round < ROUNDS && this.ledger.problem === undefined; round++) {
      const [name, deed] = this.#pick(Object.entries(deeds));
      this.faults.set(name, (this.faults.get(name) ?? 0) + 1);
      await deed();
      await simulation.sleep(
        simulation.random.below(3) === 0 ? 4_000 : simulation.random.below(600),
      );
    }
    this.ledger.isMended = true;
    await this.#notify(this.#unsent.length);
    await this.#finish();
  }

  #pick<T>(choices: readonly T[]): T {
    return choices[this.#simulation.random.below(choices.length)] as T;
  }

  #clientOn(name: string): Millrace {
    const runtime = { ...this.#simulation.node(name).runtime(), logger: silentLogger };
    return new Millrace({ runtime, bootstrap: this.#site.host.urls });
  }

  #startWorker(name: string): void {
    const node = this.#simulation.node(name);
    node.crash();
    const { clock } = node.runtime();
    const client = this.#clientOn(name);
    const runs = [
      client.queue(agents).work(
        this.ledger.handler(this.#version, (ms) => clock.sleep(ms)),
        { concurrency: 5 },
      ),
      client.queue(pages).work(({ data }) => clock.sleep(200).then(() => data * 2)),
    ];
    Promise.all(runs).catch((error: unknown) => {
      this.ledger.problem ??= `a worker has ended: ${String(error)}`;
    });
  }

  async #add(): Promise<void> {
    const { random } = this.#simulation;
    const program = Array.from({ length: 1 + random.below(5) }, () => this.#pick(parts));
    const id = `run-${this.programs.size}-${random.below(1e9)}`;
    const { jobId } = await this.#queue.add(
      program,
      this.#pick([{}, { id }, { delayMs: 2_000 }, { id, unique: true }]),
    );
    this.programs.set(jobId, program);
    this.#unsent.push(
      ...program.flatMap((part, index): [string, string][] =>
        part === "approval" ? [[jobId, String(index)]] : [],
      ),
    );
  }

  async #notify(count: number): Promise<void> {
    for (const [jobId, name] of this.#unsent.splice(Math.max(0, this.#unsent.length - count))) {
      if (!(await this.#queue.notify(jobId, name, `yes ${name}`))) {
        this.ledger.problem ??= `${jobId} has refused the notification ${name}`;
      }
    }
  }

  async #finish(): Promise<void> {
    const { ledger, programs } = this;
    const unfinished = (): string[] => [...programs.keys()].filter((id) => !ledger.results.has(id));
    const endMs = this.#simulation.nowMs + 400_000;
    while (
      unfinished().length > 0 &&
      ledger.problem === undefined &&
      this.#simulation.nowMs < endMs
    ) {
      await this.#queue.retryFailed();
      await this.#simulation.sleep(5_000);
    }
    const [stuck] = unfinished();
    if (ledger.problem !== undefined || stuck !== undefined) {
      throw new Error(
        ledger.problem ??
          `a job does not end: ${JSON.stringify(await this.#queue.job(stuck as string, { steps: true }))}`,
      );
    }
    for (const [jobId, program] of programs) {
      const values = ledger.results.get(jobId) ?? [];
      const expected = program.map((part, at) =>
        part === "approval" ? `yes ${at}` : part === "children" ? [2, 4, 6] : values[at],
      );
      if (JSON.stringify(values) !== JSON.stringify(expected)) {
        throw new Error(`${jobId} has the values ${JSON.stringify(values)} for ${program.join()}`);
      }
    }
    await this.#site.until(
      async () => {
        await this.#queue.retryFailed();
        await this.#simulation.sleep(5_000);
        return (await this.#site.read("agents-steps")).length === 0;
      },
      async () =>
        `steps are left, beside ${JSON.stringify(await this.#queue.counts())}: ${(await this.#site.read("agents-steps"))[0]}`,
    );
  }
}

async function runSeed({ bug, log, seed }: SeedOptions): Promise<SeedResult> {
  const simulation = new Simulation({ seed, maxVirtualMs: 1_800_000, ...(log && { log }) });
  const removeBug = bug === undefined ? undefined : bugs[bug]?.();
  let scene: Scene | undefined;
  const problem = await simulation
    .run(async () => {
      const broker = { "log.retention.check.interval.ms": "1000" };
      scene = new Scene(simulation, await Site.start(simulation, "prod", { nodes: 3, broker }));
      await scene.play();
    })
    .then(() => scene?.ledger.problem, String)
    .finally(removeBug);
  return {
    seed,
    problem,
    counts: (scene?.programs.size ?? 0) > 3,
    virtualMs: simulation.nowMs,
    eventCount: simulation.eventCount,
    traceHash: simulation.traceHash,
    faults: scene?.faults ?? new Map(),
    acknowledged: scene?.programs.size ?? 0,
    read: scene?.ledger.results.size ?? 0,
  };
}

export const stepsSuite: Suite = {
  name: "steps",
  unit: "jobs",
  bugs: Object.keys(bugs),
  plantedSeedsMax: 40,
  requiredFaults: ["a worker crashes", "a worker freezes", "a broker crashes", "a deploy"],
  faultsSeenWithin: 10,
  run: runSeed,
};
