// The suite `disks`: any brokers of three stop at once, one disk gets a fault, and they return in a
// drawn order. Nothing acknowledged may be lost, unless no running broker could notice the fault.
// Then health must report the loss, and a broker must have kept the records.

import { Simulation } from "@millrace/simulation";
import { loadModules } from "../everything/load-modules.js";
import { Cluster, type Member } from "../liveness/cluster.js";
import type { SeedOptions, SeedResult, Suite } from "../suite.js";
import { copyOf, damage, type OldCopy } from "./damage.js";
import { checkEqualReplicas, checkLoss, problemsOf } from "./judge.js";
import { BROKERS, drawPlan, isUndetectable, type Plan } from "./plan.js";
import { diskBugs } from "./planted-bugs.js";
import { PARTITIONS, Shop } from "./shop.js";

const NEVER_MS = 10_000_000;
/** The guarantee of availability, and the time that a start takes before it. */
const RECOVERY_MS = 12_000;

class Run {
  readonly shop: Shop;
  phase = "start";
  /** The kind of file that got the fault. */
  file = "no file";
  hasLost = false;
  readonly #simulation: Simulation;
  readonly #cluster: Cluster;
  readonly #plan: Plan;
  readonly #victim: Member;

  constructor(simulation: Simulation, plan: Plan, { bug, log }: SeedOptions) {
    const planted = (bug === undefined ? undefined : diskBugs[bug]) ?? {};
    this.#simulation = simulation;
    this.#plan = plan;
    this.#cluster = new Cluster({ simulation, brokers: BROKERS, planted, log });
    this.#victim = this.#cluster.members[plan.victim] as Member;
    this.shop = new Shop(this.#cluster);
  }

  async run(): Promise<void> {
    await this.#cluster.start();
    await this.shop.start();
    await this.#untilAllWork();
    await this.#cluster.untilHealthy();
    const old = await this.#work();
    this.phase = "return";
    await this.#stopAll(old);
    await this.#return();
    this.phase = "healing";
    await this.#heal();
    this.phase = "final checks";
    this.shop.isOpen = false;
    await this.#simulation.sleep(2_000);
    const mayLose = isUndetectable(this.#plan);
    this.hasLost = await checkLoss(this.#cluster, await this.shop.missing(), mayLose);
    await checkEqualReplicas(this.#cluster);
  }

  /** Lets the users work, and returns a copy of the faulty disk from that time. */
  async #work(): Promise<OldCopy> {
    const { absent, copyLeadMs, idleMs, movesLeaders } = this.#plan;
    const simulation = this.#simulation;
    const leave = (): void => this.#cluster.members[absent ?? -1]?.host.crash({}, NEVER_MS);
    await simulation.sleep(6_000);
    if (copyLeadMs < 0) {
      leave();
      await simulation.sleep(-copyLeadMs);
    }
    const old = copyOf(this.#victim.machine.disk);
    if (movesLeaders) {
      await this.#moveLeaders();
    }
    if (copyLeadMs >= 0) {
      // Only a few records follow the copy, because each virtual second of work takes real time.
      await simulation.sleep(2_000);
      this.shop.isOpen = false;
      await simulation.sleep(copyLeadMs - 2_000);
      this.shop.isOpen = true;
      leave();
    }
    await this.#untilAllWork();
    await simulation.sleep(1_000 + simulation.random.below(6_000));
    this.shop.isOpen = idleMs === 0;
    await simulation.sleep(idleMs);
    return old;
  }

  async #moveLeaders(): Promise<void> {
    await this.#cluster.command(async (admin) => {
      const { partitions } = await admin.describeTopic("orders");
      const moved = PARTITIONS.map((partition) => {
        const [first = 0, ...others] = partitions[partition]?.replicas ?? [];
        return { partition, replicas: [...others, first] };
      });
      await admin.alterPartitionReassignments("orders", moved);
      await admin.electLeaders("preferred");
    });
  }

  async #stopAll(old: OldCopy): Promise<void> {
    const { absent, fault, stops } = this.#plan;
    const stopping = this.#cluster.members.filter(
      (_, index) => stops[index] !== "none" && index !== absent,
    );
    if (stops.includes("stop")) {
      await Promise.all(stopping.map(async ({ host }) => await host.node?.stop()));
    }
    const powerLoss = stops.includes("power cut");
    for (const { host } of stopping) {
      host.crash({ powerLoss, isSilent: powerLoss }, NEVER_MS);
    }
    const { random } = this.#simulation;
    this.file = damage(fault, { disk: this.#victim.machine.disk, old, random });
    this.shop.isOpen = true;
  }

  /** Without a fault, the users must work again soon after a majority of the ISR has returned. */
  async #return(): Promise<void> {
    const { absent, downMs, fault, stops } = this.#plan;
    const { members } = this.#cluster;
    const timesMs = members.map((_, index) =>
      stops[index] === "none" && index !== absent ? -1 : (downMs[index] ?? 0),
    );
    const starts = members.map(async ({ host }, index) => {
      const timeMs = timesMs[index] ?? 0;
      if (timeMs >= 0) {
        await this.#simulation.sleep(timeMs);
        host.start();
      }
    });
    if (fault === "none") {
      const [, majorityMs = 0] = timesMs.toSorted((one, other) => one - other);
      await this.#simulation.sleep(Math.max(0, majorityMs));
      await this.#untilAllWork(RECOVERY_MS);
    }
    await Promise.all(starts);
  }

  /** An operator follows the advice of a broker that cannot start, once the others run. */
  async #heal(): Promise<void> {
    const { host, machine } = this.#victim;
    const { members } = this.#cluster;
    const haveStarted = (): boolean =>
      members.every((member) => member.host.isServing || member.host.failedStarts > 0);
    await this.#cluster.until("all brokers start", haveStarted);
    if (!host.isServing && host.failedStarts > 0) {
      const mustStart =
        this.#plan.fault === "unreadable block" && !/meta\.prop|quorum-state/.test(this.file);
      if (mustStart) {
        throw new Error(`an unreadable block keeps the broker down: ${host.lastProblem}`);
      }
      if (!host.lastProblem.includes("empty data directory")) {
        throw new Error(`a start fails without a safe remedy: ${host.lastProblem}`);
      }
      host.crash({}, 5_000, () => machine.disk.wipe());
    }
    await this.#untilAllWork();
    let last: string | undefined;
    const isHealed = async (): Promise<boolean> => {
      const problems = await problemsOf(this.#cluster);
      last = problems.find(
        ({ code, severity }) => severity !== "notice" && code !== "records-lost",
      )?.message;
      return last === undefined;
    };
    await this.#cluster
      .until("health", async () => members.every((it) => it.host.isServing) && (await isHealed()))
      .catch(() => {
        throw new Error(`the cluster does not heal: ${last ?? "a broker does not start"}`);
      });
  }

  async #untilAllWork(limitMs?: number): Promise<void> {
    const sinceMs = this.#simulation.nowMs;
    const waiting = (): string[] => this.shop.waitingSince(sinceMs);
    await this.#cluster
      .until("all users progress", () => waiting().length === 0, limitMs)
      .catch((error: Error) => {
        throw new Error(`${error.message}: ${waiting().join(", ")}`);
      });
  }
}

async function runSeed(options: SeedOptions): Promise<SeedResult> {
  const { log, seed } = options;
  await loadModules();
  const simulation = new Simulation({ seed, maxVirtualMs: 900_000, ...(log && { log }) });
  const plan = drawPlan(simulation.random, seed);
  const run = new Run(simulation, plan, options);
  const problem = await simulation
    .run(() => run.run())
    .then(
      () => undefined,
      (error: unknown) => {
        const message = error instanceof Error ? error.message : String(error);
        return `${run.phase}: ${message}\n  ${plan.fault} in ${run.file}, at ${Math.round(simulation.nowMs)} ms of ${JSON.stringify(plan)}`;
      },
    );
  const acknowledged = run.shop.acknowledged.size;
  const events = [plan.fault, `fault in ${run.file}`, ...(run.hasLost ? ["reported loss"] : [])];
  return {
    seed,
    problem,
    counts: acknowledged >= 50,
    virtualMs: simulation.nowMs,
    eventCount: simulation.eventCount,
    traceHash: simulation.traceHash,
    faults: new Map([...simulation.faultCounts, ...events.map((name) => [name, 1] as const)]),
    acknowledged,
    read: acknowledged,
  };
}

export const disksSuite: Suite = {
  name: "disks",
  unit: "records",
  bugs: Object.keys(diskBugs),
  plantedSeedsMax: 300,
  rareBugs: {
    "truncates-for-a-shorter-leader": 24,
    "hides-the-evidence-of-damage": 1012,
    "trusts-an-epoch-that-was-used-twice": 35,
    "keeps-quiet-about-a-loss": 32,
  },
  requiredFaults: ["reported loss", "unreadable block"],
  faultsSeenWithin: 300,
  run: runSeed,
};
