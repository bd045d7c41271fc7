// The steps suite: jobs with drawn programs run while workers and brokers crash or freeze, deploys change the
// steps, and old steps are trimmed. No handler sees two values of one step, every accepted notification
// arrives within minutes, and in the end no step is left.
//
// A restore or a forced promotion may undo what came after its cut, and nothing else.

import { loadBackups, loadMirrors } from "@millrace/broker";
import type { MirrorDescription } from "@millrace/client-admin";
import { silentLogger } from "@millrace/runtime";
import { SimObjectStore, Simulation } from "@millrace/simulation";
import { Millrace, type Queue } from "millrace";
import { Client } from "millrace/internal";
import { cutLink, Site } from "../site.js";
import type { SeedOptions, SeedResult, Suite } from "../suite.js";
import { Agents, agents, type Part, pages } from "./agents.js";
import { Orders } from "./orders.js";
import { bugs } from "./planted-bugs.js";

const [backups] = await Promise.all([loadBackups(), loadMirrors()]);

const broker = { "log.retention.check.interval.ms": "1000" };
const ROUNDS = 30;
/** The rounds between a cut and the loss of its cluster. */
const LOST_ROUNDS = 4;
const SLOW_MS = 2_000;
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
  programs = new Map<string, readonly Part[]>();
  readonly #simulation: Simulation;
  readonly #store: SimObjectStore;
  readonly #orders: Orders;
  #site: Site;
  #queue: Queue<readonly Part[], unknown, readonly unknown[], unknown>;
  /** The approvals that have not been sent, as a job's id and a name. */
  #unsent: [string, string][] = [];
  #version = 0;
  #areOutcomesSlow = false;

  constructor(simulation: Simulation, site: Site, store: SimObjectStore) {
    this.#store = store;
    this.#simulation = simulation;
    this.#site = site;
    this.ledger = new Agents(simulation, (fault) => this.#count(fault));
    this.#orders = new Orders(simulation, (fault) => this.#count(fault));
    this.#queue = this.#clientOn("app").queue(agents);
  }

  async play(): Promise<void> {
    await this.#queue.ready();
    await this.#orders.connect(this.#clientOn("app"));
    this.#startWorkers();
    const before = this.#simulation.random.below(ROUNDS);
    await this.#rounds(before);
    await this.#pick([undefined, () => this.#restore(), () => this.#promote()])?.();
    await this.#rounds(ROUNDS - before);
    this.ledger.isMended = true;
    await this.#notify(this.#unsent.length);
    await this.#orders.finish();
    for (const [kind, example] of this.#orders.problems) {
      this.ledger.problem = `${this.ledger.problem ?? ""}${kind}: ${example}\n`;
    }
    await this.#finish();
  }

  #count(fault: string): void {
    this.faults.set(fault, (this.faults.get(fault) ?? 0) + 1);
  }

  async #restore(): Promise<void> {
    const simulation = this.#simulation;
    const moveTo = this.#checkpoint();
    await this.#site.admin.backups.create();
    await this.#rounds(LOST_ROUNDS);
    this.#retire("a restore");
    const runtime = simulation.node("restored-1").runtime();
    const backup = await backups.findBackup(this.#store, runtime, {});
    await backups.restoreBackup(backup, { runtime, path: "/data", nodeId: 1 });
    await moveTo(await Site.start(simulation, "restored", { broker }));
  }

  async #promote(): Promise<void> {
    const simulation = this.#simulation;
    const standby = await Site.start(simulation, "standby", { broker });
    await standby.admin.mirrors.create("*", { from: this.#site.address });
    const moveTo = this.#checkpoint();
    const nowMs = standby.client.runtime.clock.nowMs();
    // A result lasts only a second here, so its source may delete it before the mirror has it.
    const isOutrun = ({ problems }: MirrorDescription): boolean =>
      problems.some(({ cause }) => cause === "trimmed");
    if (isOutrun(await standby.mirror((it) => (it.cutTimeMs ?? 0) > nowMs || isOutrun(it)))) {
      standby.retire();
      return;
    }
    cutLink(simulation, this.#site, standby);
    await this.#rounds(LOST_ROUNDS);
    this.#retire("a forced promotion");
    await standby.admin.mirrors.promote("*", { now: true, consistent: true });
    await moveTo(standby);
  }

  /** Returns the function that goes on in another cluster, which has all that is known now. */
  #checkpoint(): (site: Site) => Promise<void> {
    const [seen, programs] = [new Map(this.ledger.seen), new Map(this.programs)];
    const unsent = [...this.#unsent];
    const resumeOrders = this.#orders.checkpoint();
    return async (site) => {
      resumeOrders();
      [this.ledger.seen, this.programs, this.#unsent] = [seen, programs, unsent];
      this.#site = site;
      this.#queue = this.#clientOn("app").queue(agents);
      this.#startWorkers();
      await this.#orders.connect(this.#clientOn("app"));
    };
  }

  #retire(fault: string): void {
    this.#count(fault);
    this.#site.retire();
    for (const name of ["app", ...WORKERS]) {
      this.#simulation.node(name).crash();
    }
  }

  async #rounds(count: number): Promise<void> {
    const simulation = this.#simulation;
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
      "an approval before a slow postponement": () => this.#approveBeforePostponement(),
      "a retry": () => this.#queue.retryFailed(),
    };
    for (let round = 0; round < count && this.ledger.problem === undefined; round++) {
      const [name, deed] = this.#pick(Object.entries(deeds));
      this.#count(name);
      await deed();
      await this.#orders.act();
      await simulation.sleep(
        simulation.random.below(3) === 0 ? 4_000 : simulation.random.below(600),
      );
    }
  }

  #pick<T>(choices: readonly T[]): T {
    return choices[this.#simulation.random.below(choices.length)] as T;
  }

  #clientOn(name: string): Millrace {
    const runtime = { ...this.#simulation.node(name).runtime(), logger: silentLogger };
    return new Millrace({ runtime, bootstrap: this.#site.host.urls });
  }

  #startWorkers(): void {
    for (const name of WORKERS) {
      this.#startWorker(name);
    }
  }

  #startWorker(name: string): void {
    const node = this.#simulation.node(name);
    node.crash();
    const { clock } = node.runtime();
    const client = this.#clientOn(name);
    const cluster = Client.clusterOf(client);
    const request = cluster.request.bind(cluster);
    cluster.request = (target, api, ...rest) =>
      api === "queueAcknowledge" && this.#areOutcomesSlow
        ? clock.sleep(SLOW_MS).then(() => request(target, api, ...rest))
        : request(target, api, ...rest);
    const runs = [
      client.queue(agents).work(
        this.ledger.handler(this.#version, (ms) => clock.sleep(ms)),
        { concurrency: 5 },
      ),
      client.queue(pages).work(({ data }) => clock.sleep(200).then(() => data * 2)),
      this.#orders.work(client),
    ];
    Promise.all(runs).catch((error: unknown) => {
      this.ledger.problem ??= `a worker has ended: ${(error as Error).stack}`;
    });
  }

  /** The wake job then finds a run that has stored its wait, and is not postponed yet. */
  async #approveBeforePostponement(): Promise<void> {
    this.#areOutcomesSlow = true;
    await this.#add(["approval"]);
    await this.#simulation.sleep(SLOW_MS / 2);
    this.#areOutcomesSlow = false;
    await this.#notify(1);
  }

  async #add(given?: readonly Part[]): Promise<void> {
    const { random } = this.#simulation;
    const program = given ?? Array.from({ length: 1 + random.below(5) }, () => this.#pick(parts));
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
      const objectStore = new SimObjectStore(simulation.node("bucket").runtime());
      const withStore = { ...broker, "remote.storage.url": "s3://bucket/prod" };
      const site = await Site.start(simulation, "prod", {
        nodes: 3,
        broker: withStore,
        objectStore,
      });
      scene = new Scene(simulation, site, objectStore);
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
  requiredFaults: [
    "a worker crashes",
    "a worker freezes",
    "a broker crashes",
    "a run meets other steps",
    "a lock is lost",
    "a retry from a step",
    "a restore",
    "a forced promotion",
  ],
  faultsSeenWithin: 20,
  run: runSeed,
};
