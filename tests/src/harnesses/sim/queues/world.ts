// Real brokers, a queue with its workers, and delayed records, under faults. In the end each job is
// done or dead, and each delayed record has arrived once or was cancelled.

import { Admin } from "@millrace/client-admin";
import { readDeadLetters } from "@millrace/client-consumer";
import { ClusterClient } from "@millrace/client-core";
import { Producer } from "@millrace/client-producer";
import type { Clock, ServerRuntime } from "@millrace/runtime";
import { type Simulation, swarmFaults } from "@millrace/simulation";
import { ClusterHost } from "../cluster/cluster-host.js";
import { describeSchedule, drawSchedule, type Fault } from "../cluster/faults.js";
import { Delays, REMINDERS } from "./delays.js";
import { Witness } from "./witness.js";
import { DEAD, GROUP, JOBS, Workers } from "./workers.js";

export const STORM_MS = 15_000;
const kinds = [
  "kill",
  "controlled shutdown",
  "power loss",
  "power loss of all",
  "freeze",
  "isolation",
  "cut off from nodes",
  "reset",
  "full disk",
  "slow disk",
  "clock jump",
] as const;
/** Every fourth seed kills only workers, so that locks hold. */
const CALM_EVERY = 4;
/** More than all backward jumps of a schedule together. */
const LAST_JUMP_MS = 2 * 86_400_000;
const SLEEP_MS = 8 * 3_600_000;

export class World {
  readonly host: ClusterHost;
  jobCount = 0;
  reminderCount = 0;
  readonly #simulation: Simulation;
  readonly #witness: Witness;
  readonly #nodes: number;
  readonly #isCalm: boolean;
  readonly #schedule: readonly Fault[];
  /** The partition and offset of each job. */
  readonly #places = new Map<string, string>();
  #latestBrokerTime = 0;
  #phase = "starting";

  constructor(simulation: Simulation, bug: string | undefined) {
    const { random, seed } = simulation;
    const nodes = random.below(4) === 0 ? 1 : 3;
    const storm = { nodes, stormMs: STORM_MS, kinds, surely: ["kill" as const], lastsMsMax: 5_000 };
    this.#simulation = simulation;
    this.#witness = new Witness(simulation, bug);
    this.#nodes = nodes;
    this.#isCalm = seed % CALM_EVERY === 0;
    this.#schedule = this.#isCalm ? [] : drawSchedule(random, storm);
    this.host = new ClusterHost({
      simulation,
      nodes,
      broker: { "group.share.record.lock.duration.ms": "3000" },
      planted: {},
      decorate: (runtime) => this.#watchingClock(runtime),
    });
  }

  describe(): string {
    return `${this.#phase}\n  ${this.#nodes} nodes, schedule:\n    ${describeSchedule(this.#schedule)}`;
  }

  /** Returns what is wrong, in words; undefined when all is well. */
  async run(): Promise<string | undefined> {
    const { host } = this;
    const simulation = this.#simulation;
    const bootstrap = host.urls;
    const client = new ClusterClient({ runtime: simulation.node("client").runtime(), bootstrap });
    const admin = new Admin({ client });
    await this.#prepare(admin);
    const { Client } = this.#witness;
    const workers = new Workers({ simulation, bootstrap, Client, areLocksSafe: this.#isCalm });
    const latestBrokerTime = (): number => this.#latestBrokerTime;
    const delays = new Delays({ simulation, client, admin, latestBrokerTime });
    const problem = (): string | undefined =>
      this.#witness.problem ?? workers.problem ?? delays.problem;
    const untilMs = simulation.nowMs + STORM_MS;
    const sending = Promise.all([this.#sendJobs(client, untilMs), delays.send(untilMs)]);
    const storm = host.unleash(this.#schedule, () => undefined);
    await Promise.all([storm, workers.harass(untilMs), this.#sleepTogether()]);
    host.calm();
    this.#phase = "waiting for the senders";
    await sending;
    await simulation.sleep(10_000);
    for (let nodeId = 1; nodeId <= this.#nodes; nodeId++) {
      simulation.node(`broker-${nodeId}`).jumpClock(LAST_JUMP_MS);
    }
    while (problem() === undefined && !(await this.#isDrained(admin, delays))) {
      await simulation.sleep(1_000);
    }
    this.#phase = "closing";
    await simulation.sleep(3_000);
    await Promise.all([workers.stop(), delays.stop()]);
    const { open } = await readDeadLetters(client, DEAD);
    const dead = new Set(open.map(({ origin }) => `${origin?.partition}@${origin?.offset}`));
    const vanished = [...this.#places].find(
      ([job, place]) => !workers.done.has(job) && !dead.has(place),
    );
    this.reminderCount = delays.count;
    await client.close();
    return (
      problem() ??
      delays.differences()[0] ??
      (vanished && `${vanished[0]} is neither done nor dead`)
    );
  }

  async #prepare(admin: Admin): Promise<void> {
    const simulation = this.#simulation;
    const nodes = this.#nodes;
    this.host.start();
    while ((await admin.describeCluster()).brokers.length < nodes) {
      await simulation.sleep(50);
    }
    const config = {
      "min.insync.replicas": Math.min(2, nodes),
      // The clocks jump, and no record shall be refused for its timestamp.
      "message.timestamp.after.max.ms": 10 * LAST_JUMP_MS,
    };
    for (const name of [JOBS, DEAD, REMINDERS]) {
      const partitions = 1 + simulation.random.below(3);
      await admin.createTopic(name, { partitions, replicationFactor: nodes, config });
    }
    this.#phase = "stormy";
    if (!this.#isCalm) {
      const { disk, network, node } = swarmFaults(simulation.seed);
      simulation.setFaults({
        disk: { ...disk, maxStallMs: Math.min(disk.maxStallMs, 1_000) },
        network: { ...network, partitionEveryMs: 0, maxSpikeMs: Math.min(network.maxSpikeMs, 500) },
        node: { ...node, pauseEveryMs: 0, clockJumpEveryMs: 0 },
      });
    }
  }

  /** Every second seed puts all machines to sleep once, at a moment that its number decides. */
  async #sleepTogether(): Promise<void> {
    const simulation = this.#simulation;
    if (simulation.seed % 2 === 1) {
      await simulation.sleep((simulation.seed * 997) % STORM_MS);
      simulation.suspend(SLEEP_MS);
    }
  }

  async #sendJobs(client: ClusterClient, untilMs: number): Promise<void> {
    const simulation = this.#simulation;
    const producer = new Producer({ client, deliveryTimeoutMs: 600_000, maxBlockMs: 600_000 });
    const sent: Promise<unknown>[] = [];
    while (simulation.nowMs < untilMs) {
      for (let left = 1 + simulation.random.below(5); left > 0; left--) {
        const value = `job ${this.jobCount++}`;
        const stored = producer.send({ topic: JOBS, key: value, value });
        sent.push(
          stored.then(({ offset, partition }) => this.#places.set(value, `${partition}@${offset}`)),
        );
      }
      await simulation.sleep(simulation.random.below(200));
    }
    await Promise.all(sent);
    await producer.close();
  }

  async #isDrained(admin: Admin, delays: Delays): Promise<boolean> {
    const lags = await admin.groupLag(GROUP);
    const { counts } = await admin.scheduled.list({ limit: 0 });
    this.#phase = `lags ${lags.map(({ lag }) => lag).join()}, ${counts.get(REMINDERS) ?? 0} delayed, ${delays.differences()[0]}`;
    return lags.every(({ lag }) => lag === 0) && counts.size === 0;
  }

  #watchingClock(runtime: ServerRuntime): ServerRuntime {
    const { clock } = runtime;
    const watched: Clock = {
      nowMs: () => {
        const nowMs = clock.nowMs();
        this.#latestBrokerTime = Math.max(this.#latestBrokerTime, nowMs);
        return nowMs;
      },
      monotonicMs: () => clock.monotonicMs(),
      setTimer: (delayMs, callback, options) => clock.setTimer(delayMs, callback, options),
      sleep: (delayMs, signal) => clock.sleep(delayMs, signal),
      defer: (callback) => clock.defer(callback),
    };
    return { ...runtime, clock: watched };
  }
}
