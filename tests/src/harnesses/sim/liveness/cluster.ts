// The cluster of a liveness seed, with the steps and the questions of its operator.

import { Admin, type ClusterProblem } from "@millrace/client-admin";
import { ClusterClient } from "@millrace/client-core";
import type { ClientRuntime } from "@millrace/runtime";
import type { SimNode, Simulation } from "@millrace/simulation";
import { type BrokerHost, brokerPort } from "../broker-host.js";
import { brokerLog } from "../cluster/broker-log.js";
import { ClusterHost } from "../cluster/cluster-host.js";
import type { Planted } from "../cluster/planted-bugs.js";
import { FaultyFiles } from "./faulty-files.js";

/** A broker with its machine. */
export interface Member {
  readonly nodeId: number;
  readonly machine: SimNode;
  readonly host: BrokerHost;
  readonly files: FaultyFiles;
  port: number;
}

export interface ClusterOptions {
  readonly simulation: Simulation;
  readonly brokers: number;
  readonly planted: Planted;
  /** The brokers keep no records in memory, so that all readers need the disk. */
  readonly isUncached?: boolean;
  readonly log: ((line: string) => void) | undefined;
}

/** The time that a cluster without faults gets to reach a state. */
const CONDITION_TIMEOUT_MS = 120_000;

export const urlOf = ({ machine, port }: Member): string => `ws://${machine.name}:${port}`;

export class Cluster {
  readonly simulation: Simulation;
  readonly host: ClusterHost;
  readonly members: readonly Member[];
  readonly #operator: ClientRuntime;

  constructor({ brokers, isUncached = false, log, planted, simulation }: ClusterOptions) {
    const disks = Array.from({ length: brokers }, () => new FaultyFiles());
    const filesOf = (nodeId: number): FaultyFiles => disks[nodeId - 1] as FaultyFiles;
    this.simulation = simulation;
    this.#operator = simulation.node("operator").runtime();
    this.host = new ClusterHost({
      simulation,
      nodes: brokers,
      broker: { "group.initial.rebalance.delay.ms": "0" },
      planted,
      decorate: (runtime, nodeId) => ({
        ...runtime,
        fileSystem: filesOf(nodeId).around(runtime.fileSystem, runtime.clock),
        ...(log && { logger: brokerLog(`broker-${nodeId}`, log) }),
      }),
    });
    this.members = this.host.hosts.map((host, index) => {
      const nodeId = index + 1;
      host.changes = { nodeId, ...(isUncached && { storage: { tailCacheBytes: 0 } }) };
      return {
        nodeId,
        host,
        files: filesOf(nodeId),
        machine: simulation.node(`broker-${nodeId}`),
        port: brokerPort,
      };
    });
  }

  get urls(): string[] {
    return this.members.map(urlOf);
  }

  async start(): Promise<void> {
    this.host.start();
    await this.until("all brokers serve", () => this.members.every(({ host }) => host.isServing));
  }

  /** @throws Error if the condition does not come true in time */
  async until(what: string, isSo: () => unknown, limitMs = CONDITION_TIMEOUT_MS): Promise<void> {
    const deadlineMs = this.simulation.nowMs + limitMs;
    while (!(await isSo())) {
      if (this.simulation.nowMs > deadlineMs) {
        throw new Error(`not within ${limitMs / 1000} s: ${what}`);
      }
      await this.simulation.sleep(250);
    }
  }

  /** Runs an operator's command with a new client, as the CLI does. */
  async command<Result>(
    work: (admin: Admin, client: ClusterClient) => Promise<Result>,
    through: readonly Member[] = this.members,
  ): Promise<Result> {
    const client = new ClusterClient({ runtime: this.#operator, bootstrap: through.map(urlOf) });
    try {
      return await work(new Admin({ client }), client);
    } finally {
      void client.close();
    }
  }

  /** Returns the problems that a broker reports, the first line of `cluster health` first. */
  async problemsAt(member: Member): Promise<readonly ClusterProblem[]> {
    const { problems } = await this.command((admin) => admin.describeCluster(), [member]);
    return problems;
  }

  async controller(): Promise<Member | undefined> {
    const { controllerId } = await this.command((admin) => admin.describeCluster());
    return this.members.find(({ nodeId }) => nodeId === controllerId);
  }

  /** Whether the broker's readiness probe succeeds. The probe runs on the broker's own machine. */
  async isReady({ machine, host, port }: Member): Promise<boolean> {
    if (!host.isServing) {
      return false;
    }
    const request = machine.request(`http://${machine.name}:${port}/caughtupz`);
    const response = await Promise.race([request.catch(() => {}), this.simulation.sleep(1_000)]);
    return response?.status === 200;
  }

  /** Waits until every broker serves, and `cluster health` says "healthy" at each. */
  async untilHealthy(): Promise<void> {
    let last: ClusterProblem | undefined;
    const isHealthy = async (): Promise<boolean> => {
      if (!this.members.every(({ host }) => host.isServing)) {
        return false;
      }
      const problems = await Promise.all(this.members.map((member) => this.problemsAt(member)));
      last = problems.flat().find(({ severity }) => severity !== "notice");
      return last === undefined;
    };
    await this.until("health", isHealthy).catch((cause: unknown) => {
      throw new Error(`the cluster does not heal: ${last?.message ?? String(cause)}`);
    });
  }

  /** Gives these brokers other ports from their next start on, and names them in each `--join`. */
  changePorts(moving: readonly Member[]): void {
    for (const member of moving) {
      member.port++;
    }
    for (const { host, port } of this.members) {
      host.changes = { ...host.changes, port, join: this.urls };
    }
  }
}
