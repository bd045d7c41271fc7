// The machines of the operator's cluster. Each start has its own flags and its own data directory.

import type { ObjectStore } from "@millrace/runtime";
import type { NodeConfig } from "@millrace/server";
import type { SimNode, Simulation } from "@millrace/simulation";
import { BrokerHost, type BrokerHostOptions, brokerPort } from "../broker-host.js";

export type Flags = Readonly<Record<string, string>>;

export interface StartOptions extends Partial<NodeConfig>, Pick<BrokerHostOptions, "planted"> {}

const SECRET = "c2ltdWxhdGVkLWNsdXN0ZXI=";
const OWN_DIRECTORY = "/data";
const START_MS_MAX = 30_000;
const STOP_MS_MAX = 60_000;
const FOR_EVER_MS = Number.MAX_SAFE_INTEGER;

export class Machine {
  readonly url: string;
  /** The broker's id, as its start has printed it on its own directory. */
  nodeId: number | undefined;
  readonly #simulation: Simulation;
  readonly #node: SimNode;
  readonly #store: ObjectStore;
  #host: BrokerHost | undefined;

  constructor(simulation: Simulation, name: string, store: ObjectStore) {
    this.url = `ws://${name}:${brokerPort}`;
    this.#simulation = simulation;
    this.#node = simulation.node(name);
    this.#store = store;
  }

  get isServing(): boolean {
    return this.#host?.isServing === true;
  }

  /** Starts a broker, and waits a while for it to serve. One that cannot start goes on trying. */
  async start(flags: Flags, join: readonly string[], options: StartOptions = {}): Promise<void> {
    const { dataDirectory = OWN_DIRECTORY, planted, ...node } = options;
    const host = new BrokerHost({
      simulation: this.#simulation,
      machine: this.#node,
      broker: flags,
      node: { nodeId: undefined, clusterSecret: SECRET, join, dataDirectory, ...node },
      planted,
      decorate: (runtime) => ({ ...runtime, openObjectStore: () => Promise.resolve(this.#store) }),
    });
    this.#host = host;
    host.start();
    const endMs = this.#simulation.nowMs + START_MS_MAX;
    while (!host.isServing && this.#simulation.nowMs < endMs) {
      await this.#simulation.sleep(200);
    }
    if (dataDirectory === OWN_DIRECTORY) {
      this.nodeId = host.node?.nodeId ?? this.nodeId;
    }
  }

  /** Sends SIGTERM, and SIGKILL after a while. */
  async stop(): Promise<void> {
    const node = this.#host?.node;
    if (node !== undefined) {
      await Promise.race([node.stop(), this.#simulation.sleep(STOP_MS_MAX)]);
    }
    this.kill();
  }

  kill(): void {
    this.#host?.crash({}, FOR_EVER_MS);
    this.#host = undefined;
  }

  get disk(): SimNode["disk"] {
    return this.#node.disk;
  }
}
