import { parseBrokerConfig } from "@millrace/broker";
import { ClusterClient } from "@millrace/client-core";
import { RecordBatchBuilder } from "@millrace/protocol";
import type { Logger } from "@millrace/runtime";
import { Simulation } from "@millrace/simulation";
import { describe, expect, it } from "vitest";
import { type Node, startNode } from "./node.js";
import type { NodeConfig } from "./node-config.js";

const SECRET = "a-secret-of-many-characters";
const join = ["ws://a:9092", "ws://b:9092", "ws://c:9092"];

/** What all nodes are started with. */
const config: NodeConfig = {
  host: "0.0.0.0",
  port: 9092,
  dataDirectory: "/data",
  clusterSecret: SECRET,
  join,
  broker: parseBrokerConfig({}),
  softwareVersion: "1.2.3",
};

class World {
  readonly simulation = new Simulation({ seed: 1 });
  /** What the nodes logged. */
  readonly lines: string[] = [];
  readonly #running = new Map<string, Node>();

  async start(machine: string, rest: Partial<NodeConfig> = {}): Promise<Node> {
    const runtime = this.simulation.node(machine).runtime({ logger: this.#logger(machine) });
    const node = await startNode({ runtime, config: { ...config, ...rest } });
    this.#running.set(machine, node);
    return node;
  }

  startAll(rest: Partial<NodeConfig> = {}): Promise<Node[]> {
    return Promise.all(["a", "b", "c"].map((machine) => this.start(machine, rest)));
  }

  async stop(machine: string): Promise<void> {
    await this.#running.get(machine)?.stop();
    this.#running.delete(machine);
  }

  kill(machine: string, options: { isSilent?: boolean } = {}): void {
    this.simulation.node(machine).crash({ powerLoss: options.isSilent === true, ...options });
    this.#running.delete(machine);
  }

  wipe(machine: string): void {
    this.simulation.node(machine).disk.wipe();
  }

  sleep(ms: number): Promise<void> {
    return this.client.clock.sleep(ms);
  }

  readonly client = this.simulation.node("client").runtime();

  /** What the cluster says of itself when asked at this machine. */
  async describe(machine: string) {
    const client = new ClusterClient({ runtime: this.client, bootstrap: `ws://${machine}:9092` });
    const { body } = await client.request("any", "describeCluster", {});
    const metadata = await client.request("any", "metadata", { topics: [], topicIds: [] });
    await client.close();
    return { ...body, metadata: metadata.body };
  }

  static run(body: (world: World) => Promise<void>): Promise<void> {
    const world = new World();
    return world.simulation.run(async () => {
      // Machines have names only once they exist.
      for (const name of ["a", "b", "c", "d"]) {
        world.simulation.node(name);
      }
      await body(world);
      for (const machine of [...world.#running.keys()].reverse()) {
        await world.stop(machine);
      }
    });
  }

  #logger(machine: string): Logger {
    const write = (fields: object, message: string): void => {
      this.lines.push(`${machine}: ${message} ${JSON.stringify(fields)}`);
    };
    const logger: Logger = {
      trace: write,
      debug: write,
      info: write,
      warn: write,
      error: write,
      fatal: write,
      child: () => logger,
    };
    return logger;
  }
}

describe("a node without a cluster", () => {
  it("can be reached by others though many connect and say nothing", () =>
    World.run(async (world) => {
      const a = world.start("a", { join: join.slice(0, 2) });
      const options = { maxFrameBytes: 1000, connectTimeoutMs: 1000 };
      const silent = { onMessage: () => undefined, onClose: () => undefined };
      for (let count = 0; count < 150; count++) {
        await world.client.network.dial("ws://a:9092/?node", options, () => silent);
      }
      const b = await world.start("b", { join: join.slice(0, 2) });
      expect(b.clusterId).toBe((await a).clusterId);
    }));
});

describe("nodes that are started by the same command", () => {
  it("make one cluster, whoever is first", () =>
    World.run(async (world) => {
      const starts = ["c", "a", "b"].map((name) => world.start(name));
      const [c, a, b] = await Promise.all(starts);
      expect(a?.nodeId).toBe(0);
      expect([b?.nodeId, c?.nodeId].sort()).toEqual([1, 2]);
      expect(new Set([a, b, c].map((node) => node?.clusterId)).size).toBe(1);
      // Each knows all, and where they are.
      for (const machine of ["a", "b", "c"]) {
        const { controllerId, metadata } = await world.describe(machine);
        expect(controllerId).toBe(0);
        expect(metadata.controllerId).toBe(0);
        expect(metadata.brokers.map(({ url }) => url).sort()).toEqual(join);
      }
    }));

  it("cost next to nothing while nothing happens", () =>
    World.run(async (world) => {
      await world.startAll({
        topics: [{ name: "t", partitions: 6, replicationFactor: 3, config: {} }],
      });
      // The balancer evens the leaders out after a minute. Each broker then fetches from both others.
      await world.sleep(90_000);
      const before = world.simulation.eventCount;
      await world.sleep(60_000);
      expect(world.simulation.eventCount - before).toBeLessThan(13_300);
    }));

  it("let in the page that each of them serves", () =>
    World.run(async (world) => {
      await world.startAll();
      const pageOf = (origin: string) =>
        new ClusterClient({
          runtime: world.simulation.node("browser").runtime({ origin }),
          bootstrap: "ws://b:9092",
        });
      const client = pageOf("http://a:9092");
      await client.request({ nodeId: 2 }, "describeCluster", {});
      await client.close();
      const foreign = pageOf("http://d:9092");
      await expect(foreign.request("any", "describeCluster", {})).rejects.toThrow("HTTP 403");
      await foreign.close();
    }));

  it("found nothing while one of them has not been heard, and say for which they wait", () =>
    World.run(async (world) => {
      const started = [world.start("a"), world.start("b")];
      await world.sleep(60_000);
      expect(world.lines.join("\n")).toMatch(/a: this node has no cluster yet .*ws:\/\/c:9092/);
      expect(world.lines.join("\n")).toMatch(/b: this node has no cluster yet .*ws:\/\/a:9092/);
      expect(world.lines.join("\n")).not.toContain("founds a cluster");
      const c = await world.start("c");
      const [a] = await Promise.all(started);
      expect(c.clusterId).toBe(a?.clusterId);
    }));

  it("have three replicas of a topic that is created before the last of them has joined", () =>
    World.run(async (world) => {
      const others = [world.start("b"), world.start("c")];
      await world.start("a");
      const client = new ClusterClient({ runtime: world.client, bootstrap: "ws://a:9092" });
      const topics = [{ name: "t", partitions: 1, replicationFactor: -1, config: {} }];
      const create = { topics, validateOnly: false, timeoutMs: 10_000 };
      const { body } = await client.request("any", "createTopics", create);
      expect(body.topics).toMatchObject([{ errorCode: 0, replicationFactor: 3 }]);
      await client.close();
      await Promise.all(others);
    }));

  it("go on with what they have after a restart, as soon as two of three are there", () =>
    World.run(async (world) => {
      const before = await world.startAll();
      await world.sleep(1_000);
      expect((await world.describe("a")).voters).toHaveLength(3);
      for (const machine of ["c", "b", "a"]) {
        await world.stop(machine);
      }
      const a = world.start("a");
      await world.sleep(20_000);
      expect(world.lines.join("\n")).toMatch(/a: this node waits for a controller .*majority/);
      const after = [await world.start("b", { join: undefined }), await a, await world.start("c")];
      const idsOf = (nodes: Node[]) =>
        nodes.map(({ clusterId, nodeId }) => `${clusterId} ${nodeId}`).sort();
      expect(idsOf(after)).toEqual(idsOf(before));
      expect((await world.describe("b")).metadata.brokers).toHaveLength(3);
    }));

  it("give a node its former id when it comes back without its data", () =>
    World.run(async (world) => {
      const [, b] = await world.startAll();
      world.kill("b");
      world.wipe("b");
      expect(await world.start("b")).toMatchObject({ nodeId: b?.nodeId, clusterId: b?.clusterId });
      expect((await world.describe("a")).brokers).toHaveLength(3);
    }));

  it("give a new node its preferred id, unless another node has it", () =>
    World.run(async (world) => {
      const first = { join: join.slice(0, 1) };
      const start = (name: string, preferredNodeId: number) =>
        world.start(name, { ...first, nodeUrl: `ws://${name}:9092`, preferredNodeId });
      expect((await start("a", 4)).nodeId).toBe(4);
      expect((await start("b", 2)).nodeId).toBe(2);
      expect((await start("c", 2)).nodeId).toBe(5);
      expect(world.lines.filter((line) => line.includes("preferredNodeId"))).toEqual([
        expect.stringMatching(/^c: /),
      ]);
    }));

  it.each(["kept", "lost"])(
    "leave a node its id against a preferred one, with its data %s",
    (data) =>
      World.run(async (world) => {
        const [, b, c] = await world.startAll();
        world.kill("b");
        if (data === "lost") {
          world.wipe("b");
        }
        expect((await world.start("b", { preferredNodeId: c.nodeId })).nodeId).toBe(b.nodeId);
        expect(world.lines).toContainEqual(expect.stringMatching(/^b: .*preferredNodeId/));
      }),
  );

  it("never found a second cluster when the first of them has lost its data", () =>
    World.run(async (world) => {
      await world.startAll();
      world.kill("a");
      world.wipe("a");
      await expect(world.start("a")).rejects.toThrow("put the directory back");
      expect(world.lines.filter((line) => line.includes("founds a cluster"))).toHaveLength(1);
    }));

  it("take another one that is not in the list, if it says where it is", () =>
    World.run(async (world) => {
      await world.startAll();
      const d = await world.start("d", { nodeUrl: "ws://d:9092" });
      expect(d.nodeId).toBe(3);
      expect((await world.describe("c")).metadata.brokers).toHaveLength(4);
    }));
});

describe("the first of two brokers", () => {
  const two = { join: join.slice(0, 2) };

  it("gets back from the other what a copy of its disk lacks", () =>
    World.run(async (world) => {
      await Promise.all([world.start("a", two), world.start("b", two)]);
      const { disk } = world.simulation.node("a");
      const client = new ClusterClient({ runtime: world.client, bootstrap: two.join.join() });
      const topics = [{ name: "t", partitions: 1, replicationFactor: 2, config: {} }];
      const create = { topics, validateOnly: false, timeoutMs: 10_000 };
      const { body } = await client.request("any", "createTopics", create);
      const topicId = body.topics[0]?.topicId ?? "";
      const produce = () =>
        client.retry(async () => {
          const [partition] = (await client.metadata.topic("t")).partitions;
          const builder = new RecordBatchBuilder();
          builder.append({ key: null, value: "x", timestamp: world.client.clock.nowMs() });
          const batch = builder.build(world.client);
          const entry = { topicId, partition: 0, recordsLength: batch.length };
          const request = { acks: -1, timeoutMs: 10_000, partitions: [entry] };
          const target = { nodeId: partition?.leaderId ?? -1 };
          const answer = await client.request(target, "produce", request, { records: [batch] });
          return answer.body.partitions[0];
        });
      expect(await produce()).toMatchObject({ errorCode: 0, baseOffset: 0 });
      await world.sleep(1_000);
      const copy = disk.snapshot();
      expect(await produce()).toMatchObject({ errorCode: 0, baseOffset: 1 });
      await client.request("any", "createTopics", {
        ...create,
        topics: [{ ...topics[0], name: "u" } as (typeof topics)[number]],
      });
      world.kill("a");
      disk.restore(copy);
      await world.start("a", two);
      // The other one leads now, as soon as it has heard of that.
      await world.sleep(1_000);
      await client.metadata.refresh(["t", "u"]);
      expect(await produce()).toMatchObject({ errorCode: 0, baseOffset: 2 });
      expect((await client.metadata.topic("u")).partitions).toHaveLength(1);
      await client.close();
    }));

  it("says for whom it waits, and does not go on without the secret", () =>
    World.run(async (world) => {
      await Promise.all([world.start("a", two), world.start("b", two)]);
      await world.stop("b");
      await world.stop("a");
      const alone = { clusterSecret: undefined, join: undefined };
      await expect(world.start("a", alone)).rejects.toThrow("secret");
      const a = world.start("a", two);
      await world.sleep(20_000);
      expect(world.lines.join("\n")).toMatch(
        /a: .* it waits until one of them responds.*ws:\/\/b:9092/,
      );
      await world.start("b", two);
      expect((await a).nodeId).toBe(0);
    }));
});

describe("a node that cannot join says what to do", () => {
  const rejects = async (start: Promise<unknown>, message: string | RegExp): Promise<void> => {
    await expect(start).rejects.toThrow(message);
  };

  it.each<[string, Partial<NodeConfig>, string]>([
    ["without a secret", { clusterSecret: undefined }, "add --cluster-secret-file"],
    ["with another secret", { clusterSecret: `${SECRET}!` }, ":9092: the other side has"],
    ["without an address of its own", {}, "add --node-url ws://HOST:PORT"],
    [
      "that shall belong to another cluster",
      { clusterId: "x", nodeUrl: "ws://d:9092" },
      "--cluster-id is x",
    ],
    ["with the address of another", { nodeUrl: "ws://b:9092" }, "leads to another node"],
    ["where others cannot reach it", { host: "127.0.0.1" }, "--host 0.0.0.0"],
  ])("%s", (_what, rest, message) =>
    World.run(async (world) => {
      await world.startAll();
      await rejects(world.start("d", rest), message);
    }),
  );

  it("with another secret than before", () =>
    World.run(async (world) => {
      await world.startAll();
      await world.stop("b");
      const other = { clusterSecret: `${SECRET}!` };
      await rejects(world.start("b", other), ":9092: the other side has another secret");
      // It knows the others without being told of them.
      const start = world.start("b", { ...other, join: undefined, nodeUrl: "ws://b:9092" });
      await rejects(start, ":9092: the other side has another secret");
    }));

  it("when the others have no secret", () =>
    World.run(async (world) => {
      await world.start("a", { clusterSecret: undefined, join: undefined });
      const start = world.start("b", { join: ["ws://a:9092"], nodeUrl: "ws://b:9092" });
      await rejects(start, "node 0 has no cluster secret: start it again with");
    }));

  it("when the lists differ in who is first", () =>
    World.run(async (world) => {
      const [a, b] = ["ws://a:9092", "ws://b:9092"];
      const outcomes = await Promise.allSettled([
        world.start("a", { join: [a, b] }),
        world.start("b", { join: [b, a] }),
      ]);
      const reasons = outcomes.map((outcome) => "reason" in outcome && String(outcome.reason));
      expect(reasons.join()).toContain("give all nodes the same --join");
      const founded = world.lines.filter((line) => line.includes("founds a cluster"));
      expect(founded.length).toBeLessThan(2);
    }));

  it("when the list names nodes of two clusters", () =>
    World.run(async (world) => {
      await world.start("a", { join: ["ws://a:9092"] });
      await world.start("b", { join: ["ws://b:9092"] });
      await rejects(world.start("c"), "name nodes of one cluster in --join");
    }));

  it("when its data are those of a cluster of its own", () =>
    World.run(async (world) => {
      await world.start("a", { join: ["ws://a:9092"] });
      await world.start("b", { join: undefined, nodeUrl: "ws://b:9092" });
      await world.stop("b");
      await rejects(world.start("b"), /data directory \/data belongs to cluster .* and ws:\/\/a/);
    }));

  it("when it was a node of a cluster, and is started like one that is alone", () =>
    World.run(async (world) => {
      await world.startAll();
      await world.stop("b");
      const alone = { clusterSecret: undefined, join: undefined };
      await rejects(world.start("b", alone), "which needs the cluster's secret");
    }));
});

describe("brokers that are not let in", () => {
  const problems = async (world: World): Promise<string> =>
    (await world.describe("a")).problems.map(({ message }) => message).join("\n");

  it("are named by the others, with the reason and what to do, until they are in", () =>
    World.run(async (world) => {
      await world.startAll();
      const other = { clusterSecret: `${SECRET}!` };
      await expect(world.start("d", { ...other, nodeUrl: "ws://d:9092" })).rejects.toMatchObject({
        code: "SASL_AUTHENTICATION_FAILED",
      });
      expect(await problems(world)).toMatch(
        /The node at .* was refused: it has another secret. .*--cluster-secret-file/,
      );
      await world.start("d", { nodeUrl: "ws://d:9092" });
      expect(await problems(world)).not.toContain("was refused");
    }));

  it("are those that have the data directory of another one", () =>
    World.run(async (world) => {
      await world.startAll();
      const { disk } = world.simulation.node("b");
      world.simulation.node("d").disk.restore(disk.snapshot());
      // It tries again and again.
      void world.start("d", { nodeUrl: "ws://d:9092" });
      await world.sleep(2_000);
      expect(await problems(world)).toMatch(
        /Broker \d at ws:\/\/d:9092 was refused: .* with a copy of this data directory: stop one/,
      );
      world.kill("d");
    }));
});

describe("the controller", () => {
  const isListed = async (world: World, nodeId: number): Promise<boolean> =>
    (await world.describe("a")).metadata.brokers.some((broker) => broker.nodeId === nodeId);

  it("notices at once that a broker's process has ended", () =>
    World.run(async (world) => {
      const [, b] = await world.startAll();
      // By then it has given a sign of life, over a connection that breaks.
      await world.sleep(1_000);
      world.kill("b");
      await world.sleep(50);
      expect(await isListed(world, b?.nodeId ?? -1)).toBe(false);
    }));

  it("says so when others cannot reach a broker where it should be", () =>
    World.run(async (world) => {
      await world.startAll();
      expect(world.lines.join("\n")).not.toContain("cannot reach this broker");
      await world.start("d", { nodeUrl: "ws://d:9093" });
      await world.sleep(1_000);
      expect(world.lines.join("\n")).toMatch(/a: other nodes cannot reach this broker .*d:9093/);
    }));

  it("lets others lead before a broker stops", () =>
    World.run(async (world) => {
      const [, b] = await world.startAll();
      const client = new ClusterClient({ runtime: world.client, bootstrap: "ws://a:9092" });
      const topics = [{ name: "t", partitions: 6, replicationFactor: 3, config: {} }];
      const create = { topics, validateOnly: false, timeoutMs: 10_000 };
      await client.retry(() => client.request("any", "createTopics", create));
      const leaders = async (): Promise<number[]> => {
        await client.metadata.refresh(["t"]);
        const { partitions } = await client.metadata.topic("t");
        return partitions.map(({ leaderId }) => leaderId);
      };
      const nodeId = b?.nodeId ?? -1;
      expect(await leaders()).toContain(nodeId);
      await world.stop("b");
      const after = await leaders();
      expect(after).not.toContain(nodeId);
      expect(after).not.toContain(-1);
      const told = world.lines.filter((line) => line.startsWith("a: ")).join("\n");
      expect(told).toContain("a broker has stopped");
      expect(told).not.toContain("process has ended");
      await client.close();
    }));

  it("does not miss the answer to a broker's last sign of life", () =>
    World.run(async (world) => {
      await world.startAll();
      world.simulation.setFaults({ network: { spikeRate: 1, maxSpikeMs: 500 } });
      await world.sleep(5_000);
      await world.stop("c");
      expect(world.lines.join("\n")).toContain("the broker has stopped");
      expect(world.lines.join("\n")).not.toContain("this node is stopping");
    }));

  it("gives up a broker that is silent when its session ends, and takes it back", () =>
    World.run(async (world) => {
      const [, b] = await world.startAll();
      const { network } = world.simulation;
      network.partition("a", "b");
      await world.sleep(1_000);
      expect(await isListed(world, b?.nodeId ?? -1)).toBe(true);
      await world.sleep(2_000);
      expect(await isListed(world, b?.nodeId ?? -1)).toBe(false);
      expect(world.lines.join("\n")).toContain("a: a broker sent no heartbeat within");
      network.heal();
      await world.sleep(5_000);
      expect(await isListed(world, b?.nodeId ?? -1)).toBe(true);
    }));
});

describe("a broker of a release before the previous one", () => {
  const outdated = { softwareVersion: "0.10.0" };
  const refusal = { code: "UNSUPPORTED_VERSION", message: expect.stringContaining("0.10.0") };

  it("gets no client and no new node", () =>
    World.run(async (world) => {
      await world.start("a", { ...outdated, join: [], nodeUrl: join[0] });
      await expect(world.describe("a")).rejects.toMatchObject(refusal);
      await expect(world.start("b")).rejects.toMatchObject(refusal);
    }));

  it("stops a starting broker that finds no other", () =>
    World.run(async (world) => {
      await world.startAll();
      await world.sleep(10_000);
      await world.stop("c");
      await world.start("c", outdated);
      world.kill("a");
      world.kill("b");
      await expect(world.start("b")).rejects.toMatchObject(refusal);
    }));

  it("stops no broker that finds the others", () =>
    World.run(async (world) => {
      await world.startAll();
      await world.sleep(10_000);
      await world.stop("c");
      await world.start("c", outdated);
      await world.stop("b");
      await world.start("b");
      expect((await world.describe("b")).brokers).toHaveLength(3);
    }));
});
