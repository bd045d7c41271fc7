// Nodes with nothing but their metadata, on simulated machines. They reach each other over a model
// of a network that can be cut, and that knows when a process ends. For tests.

import { MillraceError, type NodeId } from "@millrace/protocol";
import type { AbortSignalLike } from "@millrace/runtime";
import { type StallMonitor, withStallMonitor } from "@millrace/runtime";
import { Simulation } from "@millrace/simulation";
import { LogManager } from "@millrace/storage";
import type { ControllerLink, OtherNodes } from "../cluster-metadata.js";
import { Controller } from "../controller.js";

const LATENCY_MS = 2;

const policy = {
  defaultPartitions: 1,
  defaultReplicationFactor: 1,
  clampReplication: false,
  maxPartitionsPerTopic: 10_000,
  maxPartitions: 100_000,
  topicDefaults: {},
  // No broker gives heartbeats here.
  brokerSessionTimeoutMs: 1_000_000_000,
};

export const newTopic = (name: string) => ({
  topics: [{ name, partitions: 1, replicationFactor: 1, config: {} }],
  validateOnly: false,
});

export interface QuorumNode {
  readonly controller: Controller;
  readonly logs: LogManager;
  readonly stalls: StallMonitor;
}

export interface StartOptions {
  readonly maxRecordBytesBetweenSnapshots?: number;
  readonly signal?: AbortSignalLike;
}

export class QuorumWorld {
  readonly simulation: Simulation;
  readonly nodes = new Map<NodeId, QuorumNode>();
  /** Both ways, as `1-2`; or all of one node, as `1`. */
  readonly cuts = new Set<string>();
  /** By receiver: how much later than usual the messages of Raft arrive. */
  readonly delaysMs = new Map<NodeId, number>();
  /** Offsets that were asked for, by observers. */
  readonly fetched: number[] = [];
  /** How much later than usual fetched records arrive. */
  fetchDelayMs = 0;
  readonly #lostListeners = new Map<NodeId, (nodeId: NodeId) => void>();
  /** What waits for a response of a node. */
  readonly #waiting = new Map<NodeId, Set<(error: MillraceError) => void>>();

  constructor(seed = 1) {
    this.simulation = new Simulation({ seed });
  }

  static run(body: (world: QuorumWorld) => Promise<void>, seed = 1): Promise<void> {
    const world = new QuorumWorld(seed);
    return world.simulation.run(async () => {
      await body(world);
      for (const { controller, logs } of world.nodes.values()) {
        await controller.close();
        await logs.close();
      }
    });
  }

  /** Nodes 0, 1, ..., registered. */
  async found(count: number): Promise<void> {
    for (let nodeId = 0; nodeId < count; nodeId++) {
      await this.start(nodeId);
      await this.register(nodeId);
    }
  }

  controller(nodeId: NodeId): Controller {
    const node = this.nodes.get(nodeId);
    if (node === undefined) {
      throw new Error(`node ${nodeId} does not run`);
    }
    return node.controller;
  }

  /** Only node 0 founds a cluster. */
  async start(nodeId: NodeId, options: StartOptions = {}): Promise<Controller> {
    const runtime = withStallMonitor(this.simulation.node(`node-${nodeId}`).runtime());
    const isController = nodeId === 0;
    const logs = await LogManager.open({
      runtime,
      path: "/data",
      nodeId,
      clusterId: "cluster",
      identify: () => Promise.resolve({ nodeId, isController }),
    });
    const nodes = this.#othersOf(nodeId);
    const controller = await Controller.open({ runtime, logs, nodeId, policy, nodes, ...options });
    this.nodes.set(nodeId, { controller, logs, stalls: runtime.stalls });
    return controller;
  }

  async register(nodeId: NodeId): Promise<void> {
    const { controller, logs } = this.nodes.get(nodeId) as QuorumNode;
    const { brokerEpoch } = await controller.submit("registerBroker", {
      nodeId,
      incarnationId: "00000000-0000-4000-8000-000000000001",
      directoryId: logs.directoryId,
      url: null,
      rack: null,
      softwareVersion: "1.0.0",
      nodeUrl: `ws://node-${nodeId}:9092`,
    });
    const metadataOffset = controller.storedOffset;
    await controller.submit("brokerHeartbeat", { nodeId, brokerEpoch, metadataOffset });
  }

  /** Asks a node to make these nodes the voters. All of them must be registered. */
  alterVoters(askedId: NodeId, nodeIds: readonly NodeId[]): Promise<unknown> {
    const controller = this.controller(askedId);
    const voters = nodeIds.map((nodeId) => {
      const directoryId = controller.image.brokers.get(nodeId)?.directoryId ?? "";
      return { nodeId, directoryId };
    });
    return controller.submit("alterVoters", { voters });
  }

  async stop(nodeId: NodeId): Promise<void> {
    const { controller, logs } = this.nodes.get(nodeId) as QuorumNode;
    this.#end(nodeId);
    await controller.close();
    await logs.close();
  }

  kill(nodeId: NodeId, options: { readonly powerLoss?: boolean } = {}): void {
    this.#end(nodeId);
    this.simulation.node(`node-${nodeId}`).crash(options);
    for (const [other, listener] of this.#lostListeners) {
      if (this.nodes.has(other)) {
        listener(nodeId);
      }
    }
  }

  /** Kills a node, and lets node 0 find that its session has ended. */
  async fence(nodeId: NodeId): Promise<void> {
    const controller = this.controller(0);
    const { brokerEpoch = -1 } = controller.image.brokers.get(nodeId) ?? {};
    this.kill(nodeId);
    await controller.submit("fenceBroker", { nodeId, brokerEpoch });
  }

  async until(isSo: () => boolean): Promise<void> {
    for (let count = 0; !isSo(); count++) {
      if (count > 3_000) {
        throw new Error(`it did not happen: ${JSON.stringify(this.describe())}`);
      }
      if (count % 10 === 0) {
        this.#giveSignsOfLife();
      }
      await this.simulation.sleep(20);
    }
  }

  #giveSignsOfLife(): void {
    for (const [nodeId, { controller }] of this.nodes) {
      const { brokerEpoch = -1 } = controller.image.brokers.get(nodeId) ?? {};
      const metadataOffset = controller.storedOffset;
      controller
        .submit("brokerHeartbeat", { nodeId, brokerEpoch, metadataOffset })
        .catch(() => undefined);
    }
  }

  describe(): unknown {
    return [...this.nodes].map(([nodeId, { controller, logs }]) => ({
      nodeId,
      quorum: controller.quorum,
      viewOffset: controller.storedOffset,
      logEndOffset: logs.getLog("__cluster_metadata", 0)?.logEndOffset,
    }));
  }

  #end(nodeId: NodeId): void {
    this.nodes.delete(nodeId);
    this.#lostListeners.delete(nodeId);
    for (const fail of this.#waiting.get(nodeId) ?? []) {
      fail(new MillraceError("NETWORK_EXCEPTION"));
    }
  }

  #isCut(from: NodeId, to: NodeId): boolean {
    const [low, high] = from < to ? [from, to] : [to, from];
    return [`${from}`, `${to}`, `${low}-${high}`].some((cut) => this.cuts.has(cut));
  }

  #othersOf(from: NodeId): OtherNodes {
    const ask = async <T>(to: NodeId, call: (link: ControllerLink) => Promise<T>): Promise<T> => {
      await this.simulation.sleep(LATENCY_MS);
      const link = this.nodes.get(to)?.controller.link;
      if (link === undefined || this.#isCut(from, to)) {
        throw new MillraceError("NOT_CONTROLLER", `node ${to} cannot be reached`);
      }
      const answer = await new Promise<T>((resolve, reject) => {
        const waiting = this.#waiting.get(to) ?? new Set();
        this.#waiting.set(to, waiting.add(reject));
        call(link)
          .then(resolve, reject)
          .finally(() => waiting.delete(reject));
      });
      await this.simulation.sleep(LATENCY_MS);
      if (this.#isCut(from, to)) {
        throw new MillraceError("NETWORK_EXCEPTION");
      }
      return answer;
    };
    return {
      at: (to) => ({
        fetchMetadata: async (fromOffset, signal) => {
          this.fetched.push(fromOffset);
          const answer = await ask(to, (link) => link.fetchMetadata(fromOffset, signal));
          await this.simulation.sleep(this.fetchDelayMs);
          return answer;
        },
        fetchSnapshot: (id, position, signal) =>
          ask(to, (link) => link.fetchSnapshot(id, position, signal)),
        submit: (name, request) => ask(to, (link) => link.submit(name, request)),
      }),
      findController: async () => {
        await this.simulation.sleep(LATENCY_MS);
        for (const [nodeId, { controller }] of this.nodes) {
          if (!this.#isCut(from, nodeId) && controller.quorum.endOffset >= 0) {
            return nodeId;
          }
        }
        throw new MillraceError("NOT_CONTROLLER", "no node knows the controller");
      },
      findNewestLog: async () => {
        await this.simulation.sleep(LATENCY_MS);
        const [newest] = [...this.nodes]
          .filter(([nodeId]) => !this.#isCut(from, nodeId))
          .map(([nodeId, { controller }]) => ({ nodeId, ...controller.quorum.ownLogEnd }))
          .sort((one, other) => other.epoch - one.epoch || other.endOffset - one.endOffset);
        if (newest === undefined) {
          throw new MillraceError("NOT_CONTROLLER", "no node answers");
        }
        return newest;
      },
      send: (message) => {
        const { nodeId } = message.to;
        void this.simulation.sleep(LATENCY_MS + (this.delaysMs.get(nodeId) ?? 0)).then(() => {
          if (!this.#isCut(from, nodeId)) {
            // Its log keeps the bytes.
            const batches = message.batches.slice();
            this.nodes.get(nodeId)?.controller.link.receive({ ...message, batches });
          }
        });
      },
      onLost: (listener) => {
        this.#lostListeners.set(from, listener);
        return () => this.#lostListeners.delete(from);
      },
    };
  }
}
