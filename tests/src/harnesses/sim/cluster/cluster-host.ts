// The machines of a simulated cluster with a broker each, and the faults of a schedule.

import type { ServerRuntime } from "@millrace/runtime";
import type { Simulation } from "@millrace/simulation";
import { BrokerHost, brokerPort } from "../broker-host.js";
import { CAPACITY_BYTES, deeds, type Member } from "./deeds.js";
import type { Fault, FaultKind } from "./faults.js";
import type { Planted } from "./planted-bugs.js";

/** What the nodes of a cluster share. */
const SECRET = "c2ltdWxhdGVkLWNsdXN0ZXI=";

export interface ClusterHostOptions {
  readonly simulation: Simulation;
  readonly nodes: number;
  /** The machines are called `NAME-1` and so on. Default "broker". */
  readonly name?: string;
  /** Consecutive nodes share a host id in groups of this size. Default: they have none. */
  readonly nodesPerHost?: number;
  readonly broker: Readonly<Record<string, string>>;
  readonly planted: Planted;
  /** Stands between each new process and its runtime. */
  readonly decorate: (runtime: ServerRuntime, nodeId: number) => ServerRuntime;
}

export class ClusterHost {
  /** How often each kind of fault was done. */
  readonly counts = new Map<FaultKind, number>();
  /** Of node 1, 2 and so on. */
  readonly urls: readonly string[];
  readonly #simulation: Simulation;
  readonly #members: readonly Member[];

  constructor({
    simulation,
    nodes,
    broker,
    decorate,
    planted,
    name = "broker",
    nodesPerHost,
  }: ClusterHostOptions) {
    this.#simulation = simulation;
    const nodeIds = Array.from({ length: nodes }, (_, index) => index + 1);
    this.urls = nodeIds.map((nodeId) => `ws://${name}-${nodeId}:${brokerPort}`);
    this.#members = nodeIds.map((nodeId) => {
      const machine = simulation.node(`${name}-${nodeId}`);
      const hostId =
        nodesPerHost === undefined ? undefined : `host-${Math.ceil(nodeId / nodesPerHost)}`;
      const host = new BrokerHost({
        simulation,
        machine,
        broker,
        planted,
        // All are started by the same command; the first founds the cluster, and the cluster gives the others their ids.
        node:
          nodes === 1
            ? { nodeId }
            : { nodeId: undefined, clusterSecret: SECRET, join: this.urls, hostId },
        decorate: (runtime) => decorate(planted.changeRuntime?.(runtime) ?? runtime, nodeId),
      });
      return { machine, host };
    });
  }

  get hosts(): readonly BrokerHost[] {
    return this.#members.map(({ host }) => host);
  }

  start(): void {
    for (const { host } of this.#members) {
      host.start();
    }
  }

  /** Does each fault at its time, from now on. Resolves when the last has begun. */
  async unleash(schedule: readonly Fault[], onFault: (fault: Fault) => void): Promise<void> {
    const images = this.#members.map(({ machine }) => machine.disk.snapshot());
    const startedAtMs = this.#simulation.nowMs;
    for (const fault of schedule) {
      const { kind, atMs, forMs, node, other } = fault;
      await this.#simulation.sleep(startedAtMs + atMs - this.#simulation.nowMs);
      const member = this.#members[node - 1];
      const second = this.#members[other - 1];
      const image = images[node - 1];
      if (member === undefined || second === undefined || image === undefined) {
        throw new RangeError(`${kind}: there are ${this.#members.length} nodes, not ${node}`);
      }
      this.counts.set(kind, (this.counts.get(kind) ?? 0) + 1);
      onFault(fault);
      deeds[kind]({
        ...member,
        simulation: this.#simulation,
        all: this.#members,
        other: second.machine,
        forMs,
        image,
      });
    }
  }

  /** The bytes of a partition's log on each of these nodes that has one, segment after segment. */
  logs(topic: string, partition: number, isWanted: (nodeId: number) => boolean): Uint8Array[] {
    const isSegment = (path: string): boolean =>
      path.startsWith(`/data/${topic}-${partition}/`) && path.endsWith(".log");
    const members = this.#members.filter((_, index) => isWanted(index + 1));
    return members.flatMap(({ machine: { disk } }) => {
      const segments = disk.paths().filter(isSegment);
      return segments.length === 0
        ? []
        : [new Uint8Array(Buffer.concat(segments.map((path) => disk.peek(path))))];
    });
  }

  /**
   * Sets the clocks that are behind the middle one to its time, so that most clocks agree. A clock
   * that is ahead stays wrong. Returns how many were set.
   */
  correctSlowClocks(): number {
    const machines = this.#members.map(({ machine }) => machine);
    const times = machines.map(({ clock }) => clock.nowMs()).sort((one, other) => one - other);
    const middleMs = times[times.length >> 1] ?? 0;
    const slow = machines.filter(({ clock }) => clock.nowMs() < middleMs);
    for (const { clock } of slow) {
      clock.jump(middleMs - clock.nowMs());
    }
    return slow.length;
  }

  /** The network is whole, and disks have room. */
  calm(): void {
    this.#simulation.calm();
    for (const { machine } of this.#members) {
      machine.disk.setCapacity(CAPACITY_BYTES);
    }
  }
}
