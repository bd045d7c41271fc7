// Faults of both clusters, of the link between them, and of the object store.

import { type SimNode, type Simulation, swarmFaults } from "@millrace/simulation";
import { drawSchedule, faultKinds, losesRecords } from "../cluster/faults.js";
import type { Clusters } from "./clusters.js";
import { PLANTED_SEEDS_MAX } from "./plan.js";

const STORM_MS = 4_000;
const FAULT_MS_MAX = 3_000;
/** Long enough for a broker that half works to be found unfit. */
const HALF_FAILURE_MS = 6_000;
/** An isolation ends by healing every cut, including a disaster's. The checks compare clocks. */
const kinds = faultKinds.filter(
  (kind) => !losesRecords.has(kind) && kind !== "isolation" && kind !== "clock jump",
);

export class Storms {
  /** How often each fault and each step has happened. */
  readonly counts = new Map<string, number>();
  /** Hears of the start of each period of faults, and returns the function that hears of its end. */
  onFaults: () => () => void = () => () => undefined;
  readonly #simulation: Simulation;
  readonly #clusters: Clusters;

  constructor(simulation: Simulation, clusters: Clusters) {
    this.#simulation = simulation;
    this.#clusters = clusters;
  }

  count(kind: string): void {
    this.counts.set(kind, (this.counts.get(kind) ?? 0) + 1);
  }

  /** Runs `work` at a random moment of a storm, and resolves when both have ended. */
  async during<T>(work: () => Promise<T>): Promise<T> {
    const simulation = this.#simulation;
    const { random, seed } = simulation;
    const { disk, network } = swarmFaults(seed);
    const noteEnd = this.onFaults();
    simulation.setFaults({
      disk: { ...disk, maxStallMs: Math.min(disk.maxStallMs, 1_000) },
      network: { ...network, partitionEveryMs: 0, maxSpikeMs: Math.min(network.maxSpikeMs, 500) },
    });
    const schedules = this.#clusters.both.map(({ host, machines }) => {
      const options = {
        nodes: machines.length,
        stormMs: STORM_MS,
        kinds,
        lastsMsMax: FAULT_MS_MAX,
      };
      const schedule = drawSchedule(random, options).filter(() => random.below(4) === 0);
      return host.unleash(schedule, ({ kind }) => this.count(kind));
    });
    const faults = [...schedules, this.#breakLink(), this.#breakStore(), this.#halfFailBroker()];
    const calm = Promise.all(faults).then(() => simulation.setFaults({}));
    void calm.then(noteEnd, noteEnd);
    const [result] = await Promise.all([
      simulation.sleep(random.below(STORM_MS / 2)).then(work),
      calm,
    ]);
    return result;
  }

  /** In every second storm, one broker keeps running although it cannot do its work. */
  async #halfFailBroker(): Promise<void> {
    const { network, random, seed } = this.#simulation;
    // The first seeds keep the storms in which they are known to catch the planted bugs.
    if (seed <= PLANTED_SEEDS_MAX) {
      return;
    }
    const machines = this.#clusters.both.flatMap((site) => site.machines);
    const machine = machines[random.below(machines.length)] as SimNode;
    const { disk } = machine;
    const faults = [
      ["hanging disk", () => disk.hang(), () => disk.resume()],
      ["syncs of a second", () => disk.delaySyncs(1_000), () => disk.delaySyncs(0)],
      ["closed port", () => network.closePort(machine), () => network.openPort(machine)],
    ] as const;
    const fault = faults[random.below(2 * faults.length)];
    if (fault !== undefined) {
      const [kind, begin, end] = fault;
      this.count(kind);
      begin();
      await this.#simulation.sleep(HALF_FAILURE_MS);
      end();
    }
  }

  async #breakLink(): Promise<void> {
    const simulation = this.#simulation;
    const { random } = simulation;
    for (let left = random.below(3); left > 0; left--) {
      await simulation.sleep(random.below(STORM_MS / 2));
      const [near, far] = this.#clusters.both.map(
        ({ machines }) => machines[random.below(machines.length)],
      );
      const fault = random.below(4) === 0 ? "blackHole" : "reset";
      simulation.network[fault](near ?? "", far ?? "");
      this.count(`link ${fault}`);
    }
  }

  async #breakStore(): Promise<void> {
    const { store } = this.#clusters;
    const faults = [
      ["store outage", { outage: "UNAVAILABLE" }],
      ["late store writes", { lostResponseRate: 0.02, lateRate: 0.02, delayMaxMs: 60 }],
      ["slow store", { delayMaxMs: 400 }],
    ] as const;
    const [kind, fault] = faults[this.#simulation.random.below(2 * faults.length)] ?? [];
    if (kind !== undefined) {
      this.count(kind);
    }
    store.faults = fault ?? {};
    await this.#simulation.sleep(STORM_MS);
    store.faults = {};
  }
}
