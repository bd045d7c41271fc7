// Three simulated brokers, of which one leads all that the waits ask for.

import type { ClientRuntime } from "@millrace/runtime";
import { type SimNode, Simulation } from "@millrace/simulation";
import { Millrace } from "millrace";
import { Client } from "millrace/internal";
import { Site } from "../../../harnesses/sim/site.js";
import { INDEXED } from "../../keys/keyed-topics.js";
import type { Sdk } from "../table.js";

export const TOPIC = "events";
export const QUEUE = "jobs";

export class World {
  readonly sdk: Sdk;
  readonly simulation: Simulation;
  readonly site: Site;
  /** The client that waits, and one that causes what it waits for. */
  readonly client: Millrace;
  readonly other: Millrace;
  /** The runtime of `client`. */
  readonly runtime: ClientRuntime;
  /** The number of connections that `client` has taken for dead. */
  cutCount = 0;
  #leaderAt = 0;

  private constructor(sdk: Sdk, simulation: Simulation, site: Site) {
    this.sdk = sdk;
    this.simulation = simulation;
    this.site = site;
    const options = this.#optionsOf("app");
    this.runtime = options.runtime;
    const { network } = options.runtime;
    const dial = network.dial.bind(network);
    network.dial = (url, settings, attach) =>
      dial(url, settings, (connection) => {
        const terminate = connection.terminate.bind(connection);
        connection.terminate = () => {
          this.cutCount += Number(connection.isOpen);
          terminate();
        };
        return attach(connection);
      });
    this.client = new sdk.Millrace(options);
    this.other = new sdk.Millrace(this.#optionsOf("other"));
  }

  static async run<Result>(sdk: Sdk, play: (world: World) => Promise<Result>): Promise<Result> {
    await loadLateCode(sdk);
    const simulation = new Simulation({ seed: 1, maxVirtualMs: 900_000 });
    // With few credits, a small crowd can use them up.
    const broker = { "connection.max.in.flight.requests": "16" };
    return await simulation.run(async () => {
      const world = new World(
        sdk,
        simulation,
        await Site.start(simulation, "eu", { nodes: 3, broker }),
      );
      await world.#createTopics();
      return await play(world);
    });
  }

  get leader(): SimNode {
    return this.site.machines[this.#leaderAt] as SimNode;
  }

  /** Sends to a broker that must forward the request, and repeats it as a page would. */
  async http(path: string, options = {}, minRecords = 0) {
    const origin = this.site.host.urls[(this.#leaderAt + 1) % 3]?.replace(/^ws/, "http");
    for (;;) {
      const { body, status } = await this.simulation
        .node("app")
        .request(`${origin}/v1/topics/${TOPIC}${path}`, options);
      const { records = [] } = status === 200 ? JSON.parse(Buffer.from(body ?? "").toString()) : {};
      if (status === 200 && records.length >= minRecords) {
        return;
      }
      await this.simulation.sleep(100);
    }
  }

  /** Leaves a transaction with these keys open, and resolves to the function that commits it. */
  async hold(keys: readonly string[]): Promise<() => Promise<unknown>> {
    const client = new Millrace(this.#optionsOf("holder"));
    const cluster = Client.clusterOf(client);
    const request = cluster.request.bind(cluster);
    let release: () => void;
    cluster.request = async (...parts) => {
      if (parts[1] === "endTxn") {
        cluster.request = request;
        await new Promise<void>((resolve) => {
          release = resolve;
        });
      }
      return await request(...parts);
    };
    const committed = client.transaction((tx) =>
      keys.map((key) => tx.send({ topic: TOPIC, key, value: "1" })),
    );
    await this.site.until(() => release);
    return () => {
      release();
      return committed;
    };
  }

  /** Resolves to whether the work ends within the time. */
  endsWithin(durationMs: number, work: Promise<unknown>): Promise<boolean> {
    return Promise.race([
      work.then(() => true),
      this.simulation.sleep(durationMs).then(() => false),
    ]);
  }

  #optionsOf(machine: string) {
    const runtime = this.simulation.node(machine).runtime();
    return { runtime, logger: runtime.logger, bootstrap: this.site.host.urls };
  }

  async #createTopics(): Promise<void> {
    const { admin } = this.site;
    const { brokers, controllerId } = await admin.describeCluster();
    const ids = this.site.host.urls.map(
      (url) => brokers.find((broker) => broker.url === url)?.nodeId as number,
    );
    this.#leaderAt = ids.findIndex((id) => id !== controllerId);
    const replicas = [...ids.slice(this.#leaderAt), ...ids.slice(0, this.#leaderAt)];
    const create = async (name: string): Promise<void> => {
      await admin.createTopic(name, { partitions: 1, config: name === TOPIC ? INDEXED : {} });
      await admin.alterPartitionReassignments(name, [{ partition: 0, replicas }]);
      await this.site.until(async () => {
        await admin.electLeaders("preferred");
        return (await admin.describeTopic(name)).partitions[0]?.leaderId === replicas[0];
      });
    };
    await Promise.all([TOPIC, QUEUE, `${QUEUE}-results`, "clicks"].map(create));
  }
}

/** Release 0.7.0 imports the code of keys at their first use, and virtual time does not wait for an import. */
async function loadLateCode(sdk: Sdk): Promise<void> {
  await import("@millrace/client-producer/transactions");
  const runtime = new Simulation({ seed: 1 }).node("unused").runtime();
  const client = new sdk.Millrace({ runtime, bootstrap: "ws://unused:9092" });
  await client
    .key(TOPIC, "key")
    .latest({ signal: AbortSignal.abort() })
    .catch(() => undefined);
}
