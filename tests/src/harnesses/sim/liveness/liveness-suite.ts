// The liveness suite: one broker has a fault that stays, and everything must go on without it.
//
// A seed has five phases:
//
// 1. An ordinary operation, such as a change of addresses.
// 2. A storm of faults that end by themselves.
// 3. One lasting fault. Users must progress, leaders must settle, and health must name the broker.
//    New clients with one broker's address must not be told a false end.
// 4. A broker that `safe-to-stop` allows is stopped beside that fault. Users must progress.
// 5. All faults end. Once health says "healthy", any one broker is killed. Users must progress.

import { Simulation } from "@millrace/simulation";
import { drawSchedule, faultKinds, losesRecords } from "../cluster/faults.js";
import { loadModules } from "../everything/load-modules.js";
import type { SeedOptions, SeedResult, Suite } from "../suite.js";
import { Cluster, type Member } from "./cluster.js";
import { faultOfSeed, HALF_CYCLE_MS, type LastingFault } from "./faults.js";
import {
  checkBlame,
  checkProgress,
  checkReadiness,
  checkSettled,
  leadersAt,
  stoppable,
} from "./judge.js";
import { checkNewcomer, protocols } from "./newcomers.js";
import { drawMember, type OperationName, operations } from "./operations.js";
import { livenessBugs } from "./planted-bugs.js";
import { PAUSE_MS_MAX, Progress } from "./progress.js";
import { Users } from "./users.js";

const STORM_MS = 3_000;
/** The time in which a broker should come to use a faulty operation. */
const PROVOKED_MS = 3_000;
/** A pause that breaks the promise fits into this time. */
const WATCH_MS = PAUSE_MS_MAX + 2_000;
/** The stopped broker returns after this time. */
const STOPPED_MS = WATCH_MS + 1_000;

const stormKinds = faultKinds.filter((kind) => !losesRecords.has(kind) && kind !== "clock jump");

interface Plan {
  readonly brokers: number;
  readonly operation: OperationName;
  readonly fault: LastingFault;
  /** The number of records in one step of a producer. */
  readonly load: number;
  readonly isUncached: boolean;
  /** The part of the log that new readers skip. */
  readonly skippedPart: number;
}

function drawPlan({ random, seed }: Simulation): Plan {
  const brokers = [3, 3, 3, 4, 5][random.below(5)] ?? 3;
  const names = (Object.keys(operations) as OperationName[]).filter(
    (name) => brokers > 3 || name !== "drains are cancelled",
  );
  return {
    brokers,
    operation: names[random.below(2 * names.length)] ?? "no operation",
    fault: faultOfSeed(seed),
    load: [1, 1, 4, 12][random.below(4)] ?? 1,
    isUncached: random.below(2) === 0,
    skippedPart: random.below(3) / 2,
  };
}

class Run {
  phase = "start";
  readonly progress: Progress;
  readonly users: Users;
  readonly #cluster: Cluster;
  readonly #simulation: Simulation;
  readonly #plan: Plan;
  readonly #log: SeedOptions["log"];
  #newcomerProblem: unknown;

  constructor(simulation: Simulation, plan: Plan, { bug = "", log }: SeedOptions) {
    const planted = livenessBugs[bug] ?? {};
    this.#simulation = simulation;
    this.#plan = plan;
    this.#log = log;
    this.#cluster = new Cluster({
      simulation,
      brokers: plan.brokers,
      isUncached: plan.isUncached,
      planted,
      log,
    });
    this.progress = new Progress(() => simulation.nowMs);
    this.users = new Users(this.#cluster, this.progress, log);
  }

  async run(): Promise<void> {
    const cluster = this.#cluster;
    const { operation } = this.#plan;
    await cluster.start();
    this.#enter(operation);
    await operations[operation](cluster);
    await this.users.start(this.#plan.load);
    await this.#untilAllWorks();
    this.#enter("storm");
    await this.#storm();
    await this.#untilAllWorks();
    const endFault = await this.#bearLastingFault();
    this.#enter("recovery");
    endFault();
    await this.#untilAllWorks();
    await this.#killAny();
    await this.#checkRecords();
  }

  async #storm(): Promise<void> {
    const { host, members } = this.#cluster;
    const schedule = drawSchedule(this.#simulation.random, {
      nodes: members.length,
      stormMs: STORM_MS,
      kinds: stormKinds,
      lastsMsMax: STORM_MS,
      share: 0.15,
    });
    await host.unleash(schedule, () => {});
    await this.#simulation.sleep(schedule.length === 0 ? 0 : STORM_MS + members.length * 1_000);
    host.calm();
  }

  /** Returns the function that ends the fault. */
  async #bearLastingFault(): Promise<() => void> {
    const cluster = this.#cluster;
    const { fault } = this.#plan;
    const victim = await drawMember(cluster);
    const [peer, witness] = this.#othersThan(victim) as [Member, Member];
    const suspects = fault.kind === "link" ? [victim, peer] : [victim];
    const role = victim === (await cluster.controller()) ? "the controller" : "no controller";
    this.#enter(`${fault.name} at broker ${victim.nodeId} (${role})`);
    await fault.prepare?.({ cluster, peer, victim });
    // A supervisor probes from the start, and a broker's readiness may depend on earlier probes.
    await Promise.all(cluster.members.map((member) => cluster.isReady(member)));
    this.progress.begin();
    const endFault = fault.inflict({ cluster, peer, victim });
    if (fault.kind === "operation" && !(await this.#provoke(victim))) {
      return endFault;
    }
    void this.#simulation
      .sleep(this.#simulation.random.below(PAUSE_MS_MAX))
      .then(() => this.#visit(victim, true));
    await this.#watch();
    if (fault.endsWithStart === true) {
      return endFault;
    }
    const settled = await leadersAt(cluster, witness);
    if (fault.kind === "intermittent") {
      // The checks need a moment at which the fault has been back for a few seconds.
      await this.#simulation.sleep(3 * HALF_CYCLE_MS - 400 - WATCH_MS);
    }
    await checkBlame(cluster, suspects);
    await checkReadiness(cluster, suspects);
    void this.#visit(victim, true);
    let isServed = false;
    void this.#visit(witness, false).then(() => {
      isServed = true;
    });
    await this.#watch();
    await cluster.until("a sound broker serves new clients", () => isServed, 0);
    checkSettled(settled, await leadersAt(cluster, witness), suspects);
    await this.#stopWhatIsSafe();
    return endFault;
  }

  /** Makes the broker use the faulty operation, if need be by a restart. Returns whether it has. */
  async #provoke(victim: Member): Promise<boolean> {
    const isMet = (): boolean => victim.files.wasMet;
    void this.users
      .useNewTopic()
      .catch((error: unknown) => this.#log?.(`a new topic: ${String(error)}`));
    void this.#visit(victim, true);
    await this.#watch(isMet, PROVOKED_MS);
    if (!isMet()) {
      victim.host.crash({}, 0);
      await this.#watch(isMet, PROVOKED_MS);
    }
    return isMet();
  }

  /** Sends a new client of each protocol to one broker. The next `#watch` reports what they find. */
  async #visit(member: Member, mayFail: boolean): Promise<void> {
    const { fault, skippedPart } = this.#plan;
    const ends = [...this.users.ends];
    const visit = {
      cluster: this.#cluster,
      member,
      fromOffset: Math.floor(Math.min(...ends) * skippedPart),
    };
    // Kafka's protocol cannot mark an end as unconfirmed, and the last surviving broker must name one.
    const isIsolated = mayFail && fault.kind === "isolation";
    const checks = protocols
      .filter((protocol) => !(isIsolated && protocol === "Kafka"))
      .map((protocol) => checkNewcomer(protocol, visit, { ends, mayFail }));
    await Promise.all(checks).catch((error: unknown) => {
      this.#newcomerProblem ??= error;
    });
  }

  async #stopWhatIsSafe(): Promise<void> {
    // While a fault is away, nothing shows that it will return.
    if (this.#plan.fault.kind === "intermittent") {
      return;
    }
    const allowed = await stoppable(this.#cluster);
    const member = allowed[this.#simulation.random.below(Math.max(1, allowed.length))];
    if (member !== undefined) {
      this.#enter(`${this.phase}, and broker ${member.nodeId} is safe to stop`);
      member.host.crash({}, STOPPED_MS);
      await this.#watch();
    }
  }

  async #killAny(): Promise<void> {
    const { host, nodeId } = await drawMember(this.#cluster);
    this.#enter(`broker ${nodeId} of a healthy cluster is killed`);
    this.progress.begin();
    host.crash({}, STOPPED_MS);
    const killedAtMs = this.#simulation.nowMs;
    await this.#watch(() => this.progress.hasAllSince(killedAtMs + 1_000));
  }

  async #checkRecords(): Promise<void> {
    const { acknowledged, handled } = this.users;
    this.#enter("final checks");
    this.users.stop();
    await this.#cluster.until("every acknowledged record is read", () =>
      [...acknowledged].every((value) => handled.has(value)),
    );
  }

  async #untilAllWorks(): Promise<void> {
    await this.#cluster.untilHealthy();
    const sinceMs = this.#simulation.nowMs;
    await this.#cluster.until("all users progress", () => this.progress.hasAllSince(sinceMs));
  }

  /** Lets time pass, and checks that no user waits too long. */
  async #watch(isDone = (): boolean => false, durationMs = WATCH_MS): Promise<void> {
    const endMs = this.#simulation.nowMs + durationMs;
    while (this.#simulation.nowMs < endMs && !isDone()) {
      await this.#simulation.sleep(500);
    }
    this.#log?.(`             longest pause: ${JSON.stringify(this.progress.longestPause())}`);
    if (this.users.failure !== undefined) {
      throw new Error(`a consumer has ended: ${this.users.failure}`);
    }
    checkProgress(this.progress);
    if (this.#newcomerProblem !== undefined) {
      throw this.#newcomerProblem;
    }
  }

  /** Returns the other brokers, beginning with a random one. */
  #othersThan(victim: Member): Member[] {
    const others = this.#cluster.members.filter((member) => member !== victim);
    const first = this.#simulation.random.below(others.length);
    return [...others.slice(first), ...others.slice(0, first)];
  }

  #enter(phase: string): void {
    this.phase = phase;
    this.#log?.(`             step: ${phase}, at ${Math.round(this.#simulation.nowMs)} ms`);
  }
}

async function runSeed(options: SeedOptions): Promise<SeedResult> {
  const { log, seed } = options;
  await loadModules();
  const simulation = new Simulation({ seed, maxVirtualMs: 900_000, ...(log && { log }) });
  const plan = drawPlan(simulation);
  const run = new Run(simulation, plan, options);
  const problem = await simulation
    .run(() => run.run())
    .then(
      () => undefined,
      (error: unknown) => {
        const message = error instanceof Error ? error.message : String(error);
        return `${run.phase}: ${message}\n  at ${Math.round(simulation.nowMs)} ms of ${JSON.stringify(plan)}`;
      },
    );
  const acknowledged = run.users.acknowledged.size;
  return {
    seed,
    problem,
    counts: acknowledged >= 50,
    virtualMs: simulation.nowMs,
    eventCount: simulation.eventCount,
    traceHash: simulation.traceHash,
    faults: new Map([...simulation.faultCounts, [plan.fault.name, 1], [plan.operation, 1]]),
    acknowledged,
    read: run.users.handled.size,
  };
}

export const livenessSuite: Suite = {
  name: "liveness",
  unit: "records",
  bugs: Object.keys(livenessBugs),
  plantedSeedsMax: 40,
  requiredFaults: [],
  faultsSeenWithin: 100,
  run: runSeed,
};
