// One seed of the cluster suite: brokers, producers, a group and readers in one simulated world; a storm of faults; then calm
// weather, in which everything must be answered, read and on every replica again.

import { Admin, type PartitionDescription } from "@millrace/client-admin";
import { type Diagnostics, type ServerRuntime, silentDiagnostics } from "@millrace/runtime";
import { Simulation } from "@millrace/simulation";
import { findAnomalies } from "../../../support/rules/anomalies.js";
import { CompactedTopic } from "../../../support/rules/compacted-topic.js";
import { History } from "../../../support/rules/history.js";
import { ReplicaRules, type ReplicaState } from "../../../support/rules/replica-rules.js";
import { TrimmedTopic } from "../../../support/rules/trimmed-topic.js";
import type { SeedOptions, SeedResult } from "../suite.js";
import { readAll, SimFollower, SimProducer, topic } from "../workload.js";
import { hurryBalancer, reportingRemovals, unbalance } from "./balancing.js";
import { brokerLog } from "./broker-log.js";
import { ClusterHost } from "./cluster-host.js";
import { describeSchedule, type Fault, losesRecords } from "./faults.js";
import { reportingFlushClaims } from "./flush-claims.js";
import { groupId, SimGroup } from "./group.js";
import { drawPlan, type Plan, STORM_MS } from "./plan.js";
import { type Planted, planted } from "./planted-bugs.js";
import { ReaderWitness, writerOf } from "./witness.js";

/** A seed counts only with at least this many records in it. */
export const ACKNOWLEDGED_MIN = 300;

/** After the storm everything must have come to its end within this time. */
const CALM_MS = 10 * 60_000;

const SETTLE_MS = 2_000;

/** A topic with two replicas, which gives the balancer work on three brokers too. */
const BALLAST = "ballast";

export async function runClusterSeed(options: SeedOptions): Promise<SeedResult> {
  const simulation = new Simulation({
    seed: options.seed,
    maxVirtualMs: STORM_MS + CALM_MS,
    ...(options.log === undefined ? {} : { log: options.log }),
  });
  const plan = drawPlan(simulation);
  const world = new World(simulation, plan, options);
  let problem: string | undefined;
  try {
    problem = await simulation.run(() => world.run());
  } catch (error) {
    problem = `${error instanceof Error ? error.message : String(error)}; ${world.describe()}`;
  }
  if (problem !== undefined) {
    problem += `\n  ${plan.nodes} nodes, schedule:\n    ${describeSchedule(plan.schedule)}`;
  }
  const { acknowledged, read } = world.history;
  return {
    seed: options.seed,
    problem,
    counts: acknowledged >= ACKNOWLEDGED_MIN,
    virtualMs: simulation.nowMs,
    eventCount: simulation.eventCount,
    traceHash: simulation.traceHash,
    faults: new Map<string, number>([
      ...simulation.faultCounts,
      ...world.host.counts,
      ["elections", world.rules.elections],
      ["slow clock corrected", world.correctedClocks],
    ]),
    acknowledged,
    read,
  };
}

class World {
  readonly history = new History();
  readonly host: ClusterHost;
  readonly rules: ReplicaRules;
  correctedClocks = 0;
  readonly #minInsyncReplicas: number;
  readonly #simulation: Simulation;
  readonly #plan: Plan;
  /** The rules name machines, whose numbers differ from the ids of their brokers. */
  readonly #machines = new Map<number, number>();
  readonly #planted: Planted;
  #phase = "starting";

  constructor(simulation: Simulation, plan: Plan, { bug, log }: SeedOptions) {
    this.#simulation = simulation;
    this.#plan = plan;
    this.#planted = planted(bug);
    const { broker, nodes } = plan;
    this.#minInsyncReplicas = nodes > 2 ? 2 : 1;
    this.rules = new ReplicaRules(this.#minInsyncReplicas);
    const watched = reportingFlushClaims(this.#planted, (claim) => this.rules.claimed(claim));
    this.host = new ClusterHost({
      simulation,
      nodes,
      broker,
      planted: reportingRemovals(watched, (removal) => {
        // The checks of these topics lower their replication factors.
        if (removal.topic !== "trimmed" && removal.topic !== "compacted") {
          const nodeIds = removal.nodeIds.flatMap((id) => this.#machines.get(id) ?? []);
          this.rules.removed({ ...removal, nodeIds });
        }
      }),
      decorate: (runtime, nodeId) => ({
        ...runtime,
        diagnostics: this.#listenTo(nodeId),
        logger: log === undefined ? runtime.logger : brokerLog(`broker-${nodeId}`, log),
      }),
    });
  }

  describe(): string {
    const states = this.host.hosts.map(
      ({ failedStarts, failures, isServing, lastProblem }, index) =>
        `node ${index + 1} ${isServing ? "serves" : "is down"} (${failedStarts} failed starts, ${failures} stops by itself${lastProblem === "" ? "" : `, last: ${lastProblem}`})`,
    );
    return `${this.#phase}; ${states.join("; ")}`;
  }

  /** What is wrong, in words; undefined when all is well. */
  async run(): Promise<string | undefined> {
    const { host } = this;
    const simulation = this.#simulation;
    const { schedule, weather, workload } = this.#plan;
    const bootstrap = host.urls;
    const runtime = simulation.node("client").runtime();
    host.start();
    const admin = new Admin({ runtime, bootstrap });
    const trimmed = await this.#setUp(admin, runtime);

    this.#phase = "stormy";
    simulation.setFaults(weather);
    const producers = ["a", "b"].map((name) => {
      const options = { ...workload, bootstrap };
      return new SimProducer(simulation, runtime, {
        name,
        ledger: writerOf(this.history),
        options,
      });
    });
    const follower = new SimFollower(simulation.node("reader").runtime(), {
      bootstrap,
      ledger: new ReaderWitness(this.history, "follower"),
    });
    const group = new SimGroup({
      simulation,
      bootstrap,
      history: this.history,
      members: 2,
      Client: this.#planted.Client,
      leaveEveryMs: 10_000,
    });
    const noteFault = ({ kind, node }: Fault): void => {
      if (losesRecords.has(kind)) {
        this.rules.diskLost(node);
      }
    };
    await Promise.all([host.unleash(schedule, noteFault), simulation.sleep(STORM_MS)]);

    host.calm();
    this.#phase = "waiting for the producers";
    const stops = producers.map((producer) => producer.stop());
    producers[0]?.burst();
    await Promise.all(stops);
    // Nothing is written from here on, so no write wakes a partition that was forgotten.
    await this.#inSync(admin);
    await group.settle();
    this.#phase = "reading everything";
    const ends = (await admin.listOffsets(topic, "latest")).map(({ offset }) => offset ?? 0);
    const reader = new ReaderWitness(this.history, "last reader");
    await readAll({ simulation, runtime, bootstrap, ledger: reader, ends });
    this.history.add({ kind: "complete", readers: ["last reader"] });
    const problem = this.#anomalies();
    if (problem !== undefined) {
      return problem;
    }
    this.#phase = "waiting for the follower";
    while (!ends.every((end, partition) => follower.ledger.nextOffset(partition) >= end)) {
      if (follower.error !== undefined) {
        return `the follower ended: ${String(follower.error)}`;
      }
      await simulation.sleep(100);
    }
    await follower.stop();
    this.history.add({ kind: "complete", readers: ["follower"] });
    this.#phase = "waiting for the group";
    await this.#groupAt(admin, ends);
    this.#phase = "waiting until the group reads every partition";
    while (!group.isReadingAll(ends.length)) {
      await simulation.sleep(100);
    }
    await group.stop();
    this.history.add({ kind: "complete", readers: group.names });
    await this.#balanced(admin);
    this.#phase = "waiting for the replicas";
    await this.#inSync(admin);
    this.#phase = "waiting for the replicas of the trimmed topic";
    const trimProblem = await trimmed?.check();
    const keyProblem = this.#plan.isCompacting ? await this.#compacted(admin, runtime) : undefined;
    await admin.close();
    return group.problem ?? this.#anomalies() ?? this.#differences() ?? trimProblem ?? keyProblem;
  }

  /** Waits for all nodes, and creates the topics. */
  async #setUp(admin: Admin, runtime: ServerRuntime): Promise<TrimmedTopic | undefined> {
    const { nodes, workload, isTrimming } = this.#plan;
    const replicationFactor = Math.min(3, nodes);
    await this.#allNodes(admin);
    if (nodes === 5) {
      // They are three by themselves.
      const { brokers } = await admin.describeCluster();
      await admin.quorum.alterVoters(brokers.map(({ nodeId }) => nodeId));
    }
    await admin.createTopic(topic, {
      partitions: workload.partitions,
      replicationFactor,
      config: { "min.insync.replicas": this.#minInsyncReplicas },
    });
    await hurryBalancer(admin);
    await admin.createTopic(BALLAST, { partitions: 6, replicationFactor: Math.min(2, nodes) });
    await unbalance(admin, topic);
    await unbalance(admin, BALLAST);
    const clients = { surroundings: this.#simulation, runtime, bootstrap: this.host.urls, admin };
    return isTrimming ? await TrimmedTopic.start({ ...clients, replicationFactor }) : undefined;
  }

  #compacted(admin: Admin, runtime: ServerRuntime): Promise<string | undefined> {
    this.#phase = "waiting for the compacted topic";
    // A broker keeps its tombstones for as long as its clock is behind (docs/reference/limits.md).
    this.correctedClocks = this.host.correctSlowClocks();
    const clients = { surroundings: this.#simulation, runtime, bootstrap: this.host.urls, admin };
    return new CompactedTopic(clients).check();
  }

  /** Each change of a partition of records is held against the rules, on the node where it happens. */
  #listenTo(nodeId: number): Diagnostics {
    const changes = {
      hasSubscribers: true,
      publish: (message: Readonly<Record<string, unknown>>): void => {
        const state = message as unknown as Omit<ReplicaState, "nodeId">;
        const brokerId = this.host.hosts[nodeId - 1]?.node?.nodeId;
        if (brokerId !== undefined) {
          this.#machines.set(brokerId, nodeId);
        }
        if (state.topic === topic) {
          this.rules.changed({ ...state, nodeId });
        }
      },
    };
    return {
      channel: (name) =>
        name === "millrace:partition" ? changes : silentDiagnostics.channel(name),
    };
  }

  /** Waits until the balancer is at rest, and turns it off for the comparison of the replicas. */
  async #balanced(admin: Admin): Promise<void> {
    // Two replicas need not survive the storm.
    await admin.deleteTopic(BALLAST);
    for (let isAtRest = false; !isAtRest; await this.#simulation.sleep(500)) {
      const balance = await admin.describeBalance();
      this.#phase = `waiting for the balancer: ${JSON.stringify(balance)}`;
      isAtRest = balance.waitReason === null && balance.plannedCount + balance.runningCount === 0;
    }
    await admin.alterConfig("cluster", { set: { "balancer.enable": "false" } });
  }

  async #inSync(admin: Admin): Promise<void> {
    const isWhole = async (): Promise<boolean> => {
      const { partitions } = await admin.describeTopic(topic);
      const late = partitions.filter(({ isr, replicas }) => isr.length < replicas.length);
      this.#phase = `waiting for the replicas: ${late.map(describePartition).join(", ")}`;
      return late.length === 0;
    };
    while (!(await isWhole())) {
      await this.#simulation.sleep(100);
    }
    // What is in sync has everything that is committed; what came last may still be on its way to the disk.
    await this.#simulation.sleep(SETTLE_MS);
  }

  /** All replicas hold the same bytes. Damage may be there that nobody has come across yet. */
  #differences(): string | undefined {
    const { schedule, workload } = this.#plan;
    const { partitions } = workload;
    const isWhole = (nodeId: number): boolean =>
      !schedule.some(({ kind, node }) => kind === "damaged log" && node === nodeId);
    const numbers = Array.from({ length: partitions }, (_, partition) => partition);
    const differing = numbers.filter((partition) => {
      const [first, ...others] = this.host
        .logs(topic, partition, isWhole)
        .map((bytes) => Buffer.from(bytes));
      return others.some((log) => first === undefined || !log.equals(first));
    });
    return differing.length === 0
      ? undefined
      : `the replicas of partition ${differing.join(" and ")} differ`;
  }

  async #allNodes(admin: Admin): Promise<void> {
    while ((await admin.describeCluster()).brokers.length < this.#plan.nodes) {
      await this.#simulation.sleep(50);
    }
  }

  async #groupAt(admin: Admin, ends: readonly number[]): Promise<void> {
    for (;;) {
      const offsets = await admin.listGroupOffsets(groupId);
      const reached = new Map(offsets.map(({ partition, offset }) => [partition, offset]));
      if (ends.every((end, partition) => (reached.get(partition) ?? 0) >= end)) {
        return;
      }
      await this.#simulation.sleep(500);
    }
  }

  /** What clients saw, and what the replicas did. */
  #anomalies(): string | undefined {
    const anomalies = findAnomalies(this.history.events);
    const texts = [
      ...anomalies.map(({ kind, text }) => `${kind}: ${text}`),
      ...this.rules.problems.map((problem) => `broken rule: ${problem}`),
    ];
    return texts.length === 0
      ? undefined
      : `${texts.length} anomalies\n    ${texts.slice(0, 6).join("\n    ")}`;
  }
}

function describePartition(description: PartitionDescription): string {
  const { partition, leaderId, leaderEpoch, replicas, isr } = description;
  return `partition ${partition} of ${replicas.join(" ")} has ${isr.join(" ")} in sync, leader ${leaderId} in epoch ${leaderEpoch}`;
}
