// The suite with ill-behaved users. A service's handlers return on their signal, throw on it, ignore
// it, block the event loop, hang, seek, or close their own client. Meanwhile its processes are
// deployed, frozen and killed, some behind slow lines. Each handler tells the ledger when its work is
// really complete, and in the end that must be so for every record.
//
// That is the odd seeds. The even ones draw a whole service: see service-scenario.ts.

import { Simulation } from "@millrace/simulation";
import { Millrace } from "millrace";
import { withRequestBug } from "../request-bugs.js";
import { Site } from "../site.js";
import type { SeedOptions, SeedResult, Suite } from "../suite.js";
import { drawPlan, habits, INPUT, OUTPUT, PARTITIONS, type Plan, pick } from "./plan.js";
import { MOVES_TOO_FAR, moveTooFar, STALE_PROGRESS } from "./planted-bugs.js";
import { type Order, orders, Replica, type Service } from "./replica.js";
import {
  drawServicePlan,
  kinds,
  needsHandler,
  type PlannedInput,
  serviceHabits,
} from "./service-plan.js";
import { ServiceScenario, serviceEvents } from "./service-scenario.js";
import { WorkLedger } from "./work-ledger.js";

const EVENT_COUNT = 10;
/** The records must be done when no handler has started for this long. */
const SILENCE_MS = 120_000;
const SLOW_LINE = { bytesPerMs: 64 };
const calmEvents = ["deploy", "deploy", "scale up"] as const;
const faults = ["freeze", "kill", "restart a broker"] as const;

class Scenario {
  readonly #simulation: Simulation;
  readonly #site: Site;
  readonly #service: Service;
  readonly #sender: Millrace;
  readonly #replicas: Replica[] = [];

  constructor(simulation: Simulation, site: Site, service: Service) {
    this.#simulation = simulation;
    this.#site = site;
    this.#service = service;
    const runtime = simulation.node("sender").runtime();
    this.#sender = new Millrace({ bootstrap: service.bootstrap, runtime });
  }

  async run(): Promise<void> {
    const { ledger, plan } = this.#service;
    const { random } = this.#simulation;
    await this.#site.admin.createTopics(
      [INPUT, OUTPUT].map((name) => ({ name, partitions: PARTITIONS })),
    );
    const jobIds = await this.#send();
    for (let count = 0; count < EVENT_COUNT; count++) {
      await this.#serveFor(pick(random, [1, 2, 5]));
      const event = pick(random, plan.hasFaults ? [...calmEvents, ...faults] : calmEvents);
      ledger.count(event);
      this.#apply(event);
    }
    await this.#serveUntil(() =>
      plan.records.every((each) => ledger.verdictOn(each) === undefined),
    );
    for (const record of plan.records) {
      const verdict = ledger.verdictOn(record);
      if (verdict !== undefined) {
        ledger.report(verdict, `order ${record.id}, whose handler ${record.habit}`);
      }
    }
    if (plan.reader === "transactional") {
      await this.#checkOutput();
    }
    await this.#checkResults(jobIds);
  }

  /** Returns the ids of the jobs, if the records are jobs with results. */
  async #send(): Promise<string[]> {
    const { reader, records } = this.#service.plan;
    const producer = this.#sender.producer();
    const jobIds: string[] = [];
    const sends: Promise<unknown>[] = [];
    for (const { bytes, id, partition } of records) {
      const order: Order = { id, padding: "x".repeat(bytes) };
      if (reader === "jobs") {
        jobIds.push((await this.#sender.queue(orders).add(order)).jobId);
      } else {
        const value = JSON.stringify(order);
        sends.push(producer.send({ topic: INPUT, partition, key: `${id}`, value }));
        await (reader === "backlog" ? undefined : sends.pop());
      }
    }
    await Promise.all(sends);
    return jobIds;
  }

  #startReplica(): void {
    const machine = this.#simulation.node(`replica-${this.#replicas.length + 1}`);
    if (this.#service.plan.hasSlowLines) {
      this.#simulation.network.setLine(machine, SLOW_LINE);
    }
    this.#replicas.push(new Replica(this.#service, machine));
  }

  #apply(event: (typeof calmEvents | typeof faults)[number]): void {
    const { random } = this.#simulation;
    const serving = this.#replicas.filter(({ isServing }) => isServing);
    const replica = serving.length === 0 ? undefined : pick(random, serving);
    if (event === "deploy") {
      // A signal handler runs in its process, which may be frozen now.
      const timeoutMs = pick(random, [undefined, 500, 30_000, 30_000]);
      replica?.process.runtime.clock.defer(() => void replica.stop(timeoutMs));
    } else if (event === "freeze") {
      replica?.process.machine.pause(pick(random, [1_000, 8_000, 45_000]));
    } else if (event === "kill") {
      replica?.process.machine.crash();
    } else if (event === "restart a broker") {
      pick(random, this.#site.host.hosts).crash({ powerLoss: true }, 1_000);
    }
    if (event === "deploy" || event === "scale up") {
      this.#startReplica();
    }
  }

  /** Lets time pass, and replaces the last process when it exits. */
  async #serveFor(seconds: number): Promise<void> {
    for (let second = 0; second < seconds; second++) {
      if (!this.#replicas.some(({ isServing }) => isServing)) {
        this.#startReplica();
      }
      await this.#simulation.sleep(1_000);
    }
  }

  async #serveUntil(isDone: () => boolean | Promise<boolean>): Promise<void> {
    const { ledger } = this.#service;
    let activeAtMs = this.#simulation.nowMs;
    while (!(await isDone()) && this.#simulation.nowMs - activeAtMs < SILENCE_MS) {
      const { startCount } = ledger;
      await this.#serveFor(3);
      activeAtMs = ledger.startCount === startCount ? activeAtMs : this.#simulation.nowMs;
    }
  }

  async #checkOutput(): Promise<void> {
    const { ledger, plan } = this.#service;
    const expected = plan.records.flatMap(({ id }) => [`${id} begun`, `${id} ended`]);
    let keys: (string | null)[] = [];
    await this.#serveUntil(async () => {
      await this.#serveFor(3);
      keys = (await this.#site.records(OUTPUT)).map(({ key }) => key);
      return keys.length >= expected.length;
    });
    for (const key of expected) {
      const count = keys.filter((each) => each === key).length;
      if (count !== 1) {
        ledger.report("output was not committed exactly once", `"${key}" ${count} times`);
      }
    }
  }

  async #checkResults(jobIds: readonly string[]): Promise<void> {
    const results = new Map<number, unknown>();
    for (const [id, jobId] of jobIds.entries()) {
      this.#sender
        .queue(orders)
        .result(jobId)
        .then(
          (result) => results.set(id, result?.id),
          (error: unknown) => results.set(id, error),
        );
    }
    await this.#serveUntil(() => results.size === jobIds.length);
    for (const id of jobIds.keys()) {
      if (results.get(id) !== id) {
        this.#service.ledger.report(
          "a job lacks its whole result",
          `order ${id} has ${String(results.get(id))}`,
        );
      }
    }
  }
}

const describePlan = ({ concurrency, hasFaults, hasSlowLines, reader }: Plan): string =>
  `${reader}, concurrency ${concurrency}${hasFaults ? ", faults" : ""}${hasSlowLines ? ", slow lines" : ""}`;

interface Drawn {
  readonly description: string;
  readonly nodes: number;
  /** Returns the number of records that must be finished. A service draws them as it goes. */
  countRecords(): number;
  play(site: Site): Promise<void>;
}

function drawReader(simulation: Simulation, ledger: WorkLedger, number: number): Drawn {
  const plan = drawPlan(number, simulation.random);
  return {
    description: describePlan(plan),
    nodes: plan.nodes,
    countRecords: () => plan.records.length,
    play: (site) =>
      new Scenario(simulation, site, { plan, ledger, bootstrap: site.host.urls }).run(),
  };
}

function drawService(simulation: Simulation, ledger: WorkLedger, bug: string | undefined): Drawn {
  const plan = drawServicePlan(simulation.random);
  const names = plan.readers.map(({ name }) => name);
  const inputs: PlannedInput[] = [];
  const options = { plan, ledger, inputs, hasStaleProgress: bug === STALE_PROGRESS };
  return {
    description: [...names, ...(plan.hasFaults ? ["faults"] : [])].join(", "),
    nodes: plan.nodes,
    countRecords: () => inputs.filter(needsHandler).length,
    play: (site) => new ServiceScenario(simulation, site, options).run(),
  };
}

async function runSeed({ bug, log, seed }: SeedOptions): Promise<SeedResult> {
  // Virtual time does not wait for an import.
  await import("@millrace/client-producer/transactions");
  const simulation = new Simulation({ seed, maxVirtualMs: 1_200_000, ...(log && { log }) });
  const ledger = new WorkLedger();
  const drawn =
    seed % 2 === 0
      ? drawService(simulation, ledger, bug)
      : drawReader(simulation, ledger, (seed + 1) / 2);
  // A dead letter holds its error's stack, and V8 may omit the "new" of a frame once its code is hot.
  const { stackTraceLimit } = Error;
  Error.stackTraceLimit = 0;
  const removeBug = bug === MOVES_TOO_FAR ? moveTooFar() : undefined;
  await simulation
    .run(async () => drawn.play(await Site.start(simulation, "eu", { nodes: drawn.nodes })))
    .catch((error: unknown) => ledger.report("the run did not end", String(error)));
  removeBug?.();
  Error.stackTraceLimit = stackTraceLimit;
  const problems = Array.from(ledger.problems, ([kind, example]) => `${kind} (${example})`);
  return {
    seed,
    problem: problems.length === 0 ? undefined : `${drawn.description}: ${problems.join("; ")}`,
    counts: ledger.startCount >= drawn.countRecords(),
    virtualMs: simulation.nowMs,
    eventCount: simulation.eventCount,
    traceHash: simulation.traceHash,
    faults: new Map([...simulation.faultCounts, ...ledger.counts]),
    acknowledged: drawn.countRecords(),
    read: ledger.startCount,
  };
}

const suite = withRequestBug("commits-a-running-record", {
  name: "handlers",
  unit: "records",
  requiredFaults: [
    ...[...habits, ...serviceHabits].map((habit) => `handler ${habit}`),
    ...kinds.map((kind) => `reader ${kind}`),
    ...new Set([...faults, ...serviceEvents]),
    "net.slowLine",
  ],
  faultsSeenWithin: 80,
  run: runSeed,
});

export const handlersSuite: Suite = {
  ...suite,
  bugs: [...suite.bugs, STALE_PROGRESS, MOVES_TOO_FAR],
  plantedSeedsMax: 40,
};
