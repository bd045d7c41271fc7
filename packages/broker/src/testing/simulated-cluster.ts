// Several brokers on simulated machines that share one controller's metadata without a delay: for
// tests of what happens between them. How nodes find and join each other is tested elsewhere. Only
// tests import it.

import { type ClusterMetadata, Controller } from "@millrace/controller";
import { MillraceError, type NodeId } from "@millrace/protocol";
import type { Clock, Network } from "@millrace/runtime";
import { Simulation } from "@millrace/simulation";
import { LogManager } from "@millrace/storage";
import { Broker } from "../broker.js";
import { parseBrokerConfig } from "../config/broker-config.js";
import { BrokerMetrics } from "../monitoring/broker-metrics.js";
import { BrokerListener } from "../network/listener.js";
import type { NodeLinks, NodeRequests } from "../nodes/node-requests.js";
import { ClusterSecret } from "../security/cluster-secret.js";
import { WireClient } from "./wire-client.js";

const SECRET = "the-secret-of-a-simulated-cluster";
const urlOf = (nodeId: NodeId): string => `ws://node-${nodeId}:9092`;

export interface ClusterNode {
  readonly nodeId: NodeId;
  readonly broker: Broker;
  readonly logs: LogManager;
  stop(): Promise<void>;
}

export class SimulatedCluster {
  readonly simulation: Simulation;
  readonly nodes = new Map<NodeId, ClusterNode>();
  readonly #config: Record<string, string>;
  /** Changes a broker's view of the controller from its next start on, to let it fall behind. */
  readonly views = new Map<NodeId, (usual: ClusterMetadata) => ClusterMetadata>();
  #controller: Controller | undefined;

  private constructor(config: Record<string, string>, seed: number) {
    this.simulation = new Simulation({ seed });
    this.#config = config;
  }

  /** Runs a test's body with brokers 0, 1 and 2, in virtual time. The controller is broker 0's. */
  static run(
    body: (cluster: SimulatedCluster) => Promise<void>,
    config: Record<string, string> = {},
    seed = 1,
  ): Promise<void> {
    const cluster = new SimulatedCluster(config, seed);
    return cluster.simulation.run(async () => {
      for (const nodeId of [0, 1, 2]) {
        await cluster.start(nodeId);
      }
      await body(cluster);
      for (const nodeId of [2, 1, 0]) {
        await cluster.nodes.get(nodeId)?.stop();
      }
    });
  }

  get controller(): Controller {
    return this.#controller as Controller;
  }

  client(nodeId: NodeId): Promise<WireClient> {
    return WireClient.open(this.simulation.node("client").runtime().network, urlOf(nodeId));
  }

  /** The machine loses power, and the controller fences the broker immediately. */
  async kill(nodeId: NodeId): Promise<void> {
    this.simulation.node(`node-${nodeId}`).crash();
    this.nodes.delete(nodeId);
    const brokerEpoch = this.controller.image.brokers.get(nodeId)?.brokerEpoch ?? -1;
    await this.controller.submit("fenceBroker", { nodeId, brokerEpoch });
  }

  async start(nodeId: NodeId): Promise<ClusterNode> {
    const runtime = this.simulation.node(`node-${nodeId}`).runtime();
    const config = parseBrokerConfig(this.#config);
    const figures = new BrokerMetrics();
    const clusterSecret = new ClusterSecret(SECRET, runtime);
    const listener = await BrokerListener.open({
      runtime,
      config,
      host: `node-${nodeId}`,
      port: 9092,
      advertisedUrl: urlOf(nodeId),
      allowedOrigins: [],
      figures,
      hasNodes: true,
      healthWhileStarting: () => {
        throw new Error("nobody asks while a test starts");
      },
    });
    const logs = await LogManager.open({
      runtime,
      path: "/data",
      nodeId,
      clusterId: "cluster",
      // Every read comes from the disk.
      config: { tailCacheBytes: 0 },
    });
    if (nodeId === 0) {
      this.#controller = await Controller.open({
        runtime,
        logs,
        nodeId,
        policy: {
          defaultPartitions: 1,
          defaultReplicationFactor: 3,
          clampReplication: false,
          maxPartitionsPerTopic: 100,
          maxPartitions: 1000,
          topicDefaults: config.topicDefaults,
          brokerSessionTimeoutMs: 1_000_000,
        },
      });
    }
    const usual = this.#metadataOn(nodeId);
    const broker = await Broker.start({
      runtime,
      logs,
      controller: this.views.get(nodeId)?.(usual) ?? usual,
      config,
      listener,
      figures,
      softwareVersion: "1.2.3",
      advertisedUrl: urlOf(nodeId),
      clusterSecret,
      nodes: new WireNodes(runtime, clusterSecret),
    });
    const node: ClusterNode = {
      nodeId,
      broker,
      logs,
      stop: async () => {
        await broker.stop();
        if (nodeId === 0) {
          await this.controller.close();
        }
        await logs.close();
      },
    };
    this.nodes.set(nodeId, node);
    return node;
  }

  #metadataOn(nodeId: NodeId): ClusterMetadata {
    const { controller } = this;
    return {
      nodeId,
      controllerId: 0,
      image: controller.image,
      replayedRemovals: new Set(),
      changes: controller.changes,
      storedOffset: controller.storedOffset,
      subscribe: (listener) => controller.subscribe(listener),
      quorum: controller.quorum,
      onController: () => () => undefined,
      doubtController: () => undefined,
      submit: (name, request) => controller.submit(name, request),
      resign: () => Promise.resolve(),
      close: () => Promise.resolve(),
    };
  }
}

/** One connection for each node and channel, reopened when it breaks. */
class WireNodes implements NodeRequests {
  readonly #runtime: { readonly clock: Clock; readonly network: Network };
  readonly #secret: ClusterSecret;
  readonly #connections = new Map<string, Promise<WireClient>>();
  readonly #lastMessagesAtMs = new Map<NodeId, number>();

  readonly links: NodeLinks = {
    lastMessageAtMs: (nodeId) => this.#lastMessagesAtMs.get(nodeId) ?? 0,
    cut: (nodeId) => {
      for (const [key, connecting] of this.#connections) {
        if (key.startsWith(`${nodeId} `)) {
          this.#connections.delete(key);
          connecting.then(({ connection }) => connection.terminate()).catch(() => undefined);
        }
      }
    },
  };

  constructor(
    runtime: { readonly clock: Clock; readonly network: Network },
    secret: ClusterSecret,
  ) {
    this.#runtime = runtime;
    this.#secret = secret;
  }

  request: NodeRequests["request"] = async (nodeId, api, body, { channel, records }) => {
    const key = `${nodeId} ${channel}`;
    const connecting = this.#connections.getOrInsertComputed(key, () => this.#connect(nodeId));
    try {
      const connection = await connecting;
      const answer = await connection.request(api, body, records);
      this.#lastMessagesAtMs.set(nodeId, this.#runtime.clock.monotonicMs());
      if (answer.error !== "NONE") {
        throw new MillraceError(answer.error as "UNKNOWN_SERVER_ERROR", answer.message ?? "");
      }
      return { body: answer.body, records: answer.records };
    } catch (error) {
      if (!(error instanceof MillraceError) && this.#connections.get(key) === connecting) {
        this.#connections.delete(key);
      }
      throw error;
    }
  };

  onLost(): () => void {
    return () => undefined;
  }

  async #connect(nodeId: NodeId): Promise<WireClient> {
    const connection = await WireClient.open(this.#runtime.network, urlOf(nodeId));
    await connection.proveNode(this.#secret);
    return connection;
  }
}
