// What operators do with a cluster, on real nodes in simulated time: a single broker grows with its topics, a broker is taken
// out, a disk is replaced.

import { parseBrokerConfig } from "@millrace/broker";
import { Admin } from "@millrace/client-admin";
import { Consumer } from "@millrace/client-consumer";
import { ClusterClient } from "@millrace/client-core";
import { Producer } from "@millrace/client-producer";
import { type Node, type NodeConfig, startNode } from "@millrace/server";
import { Simulation } from "@millrace/simulation";
import { describe, expect, it } from "vitest";

const base: NodeConfig = {
  host: "0.0.0.0",
  port: 9092,
  dataDirectory: "/data",
  broker: parseBrokerConfig({}),
  softwareVersion: "1.2.3",
};
const clusterSecret = "a-secret-of-many-characters";
const machines = ["a", "b", "c", "d"] as const;
type Machine = (typeof machines)[number];

const urlOf = (machine: Machine): string => `ws://${machine}:9092`;

class World {
  readonly simulation = new Simulation({ seed: 1 });
  readonly nodes = new Map<Machine, Node>();
  readonly #client: ClusterClient;
  readonly admin: Admin;
  readonly producer: Producer;
  #sent = 0;

  constructor() {
    for (const machine of machines) {
      this.simulation.node(machine);
    }
    const runtime = this.simulation.node("client").runtime();
    const bootstrap = machines.map(urlOf);
    this.#client = new ClusterClient({ runtime, bootstrap });
    this.admin = new Admin({ client: this.#client });
    this.producer = new Producer({ client: this.#client });
  }

  async start(machine: Machine, rest: Partial<NodeConfig> = {}): Promise<Node> {
    const runtime = this.simulation.node(machine).runtime();
    const node = await startNode({ runtime, config: { ...base, host: machine, ...rest } });
    this.nodes.set(machine, node);
    return node;
  }

  /** A node of a cluster that `a` has founded. */
  async join(machine: Machine): Promise<Node> {
    return await this.start(machine, { clusterSecret, join: [urlOf("a")] });
  }

  async found(first: Machine, ...others: readonly Machine[]): Promise<void> {
    await this.start(first, { clusterSecret, nodeUrl: urlOf(first) });
    for (const machine of others) {
      await this.join(machine);
    }
  }

  async stop(machine: Machine): Promise<void> {
    await this.nodes.get(machine)?.stop();
    this.nodes.delete(machine);
  }

  kill(machine: Machine): void {
    this.simulation.node(machine).crash();
    this.nodes.delete(machine);
  }

  async produce(topic: string, count: number): Promise<void> {
    await Promise.all(
      Array.from({ length: count }, () =>
        this.producer.send({ topic, key: `${this.#sent}`, value: `record ${this.#sent++}` }),
      ),
    );
  }

  /** The longest time without an acknowledgement of one partition, in virtual milliseconds. Records are sent all the time. */
  async longestWait(
    place: { readonly topic: string; readonly partition: number },
    meanwhile: () => Promise<void>,
  ): Promise<number> {
    const { clock } = this.simulation.node("client").runtime();
    let longestMs = 0;
    let lastMs = clock.monotonicMs();
    let isOver = false;
    const happening = meanwhile().finally(() => {
      isOver = true;
    });
    const sends: Promise<void>[] = [];
    while (!isOver) {
      const sending = this.producer.send({ ...place, value: "record" }).then(() => {
        longestMs = Math.max(longestMs, clock.monotonicMs() - lastMs);
        lastMs = clock.monotonicMs();
      });
      sends.push(sending);
      await clock.sleep(5);
    }
    await Promise.all([happening, ...sends]);
    return longestMs;
  }

  /** Everything in the topic, however it is partitioned. */
  async read(topic: string): Promise<string[]> {
    const consumer = new Consumer({ client: this.#client, topics: topic, from: "earliest" });
    const values: string[] = [];
    for await (const record of consumer) {
      values.push(record.text() ?? "");
      if (values.length === this.#sent) {
        break;
      }
    }
    await consumer.close();
    return values.sort();
  }

  get all(): string[] {
    return Array.from({ length: this.#sent }, (_, index) => `record ${index}`).sort();
  }

  async until(isSo: () => Promise<boolean>): Promise<void> {
    for (let attempt = 0; !(await isSo()); attempt++) {
      if (attempt > 300) {
        throw new Error(`it did not happen in time: ${JSON.stringify(await this.problems())}`);
      }
      await this.simulation.sleep(200);
    }
  }

  async problems(): Promise<readonly string[]> {
    return (await this.admin.describeCluster()).problems.map(({ message }) => message);
  }

  async metrics(machine: Machine): Promise<string> {
    const url = `http://${machine}:9092/metrics`;
    const { body } = await this.simulation.node("client").request(url, { method: "GET" });
    return String(body);
  }

  voters(count: number): Promise<void> {
    return this.until(async () => (await this.admin.describeCluster()).voters.length === count);
  }

  healthy(): Promise<void> {
    return this.until(async () => (await this.problems()).length === 0);
  }

  static run(body: (world: World) => Promise<void>): Promise<void> {
    const world = new World();
    return world.simulation.run(async () => {
      await body(world);
      await world.producer.close();
      await world.admin.close();
      for (const machine of [...world.nodes.keys()].reverse()) {
        await world.stop(machine);
      }
    });
  }
}

describe("a cluster and its operator", () => {
  it("grows from a single broker, with its topics, while records come in", () =>
    World.run(async (world) => {
      await world.start("a");
      await world.admin.createTopic("orders", { partitions: 2 });
      await world.produce("orders", 50);
      await world.stop("a");
      await world.start("a", { clusterSecret, nodeUrl: urlOf("a") });
      await world.join("b");
      await world.join("c");
      await world.produce("orders", 50);
      await world.admin.alterReplicationFactor("orders", 3);
      await world.produce("orders", 50);
      await world.healthy();
      const { partitions, config } = await world.admin.describeTopic("orders");
      expect(partitions.map(({ isr }) => [...isr].sort())).toEqual([
        [0, 1, 2],
        [0, 1, 2],
      ]);
      expect(config).toContainEqual({ key: "min.insync.replicas", value: "2", source: "topic" });
      world.kill("b");
      await world.produce("orders", 50);
      expect(await world.read("orders")).toEqual(world.all);
    }));

  it("has a new topic everywhere when its creation is answered", () =>
    World.run(async (world) => {
      await world.found("a", "b", "c");
      const runtime = world.simulation.node("client").runtime();
      const clients = (["a", "b", "c"] as const).map(
        (machine) => new ClusterClient({ runtime, bootstrap: urlOf(machine) }),
      );
      const producers = clients.map((client) => new Producer({ client }));
      // Some nodes hear of news late.
      world.simulation.setFaults({ network: { spikeRate: 0.1, maxSpikeMs: 100 } });
      for (let number = 0; number < 20; number++) {
        const topic = `topic-${number}`;
        await world.admin.createTopic(topic);
        const sent = producers.map((producer) => producer.send({ topic, value: "record" }));
        expect((await Promise.all(sent)).map(({ offset }) => offset).sort()).toEqual([0, 1, 2]);
      }
      expect(producers.map((producer) => producer.metrics().retries)).toEqual([0, 0, 0]);
      await Promise.all(producers.map((producer) => producer.close()));
      await Promise.all(clients.map((client) => client.close()));
    }));

  it("takes a broker out, and forgets it", () =>
    World.run(async (world) => {
      await world.found("a", "b", "c", "d");
      await world.admin.createTopic("orders", { partitions: 8 });
      await world.produce("orders", 100);
      const { nodeId = -1 } = world.nodes.get("d") ?? {};
      const replicas = async () =>
        (await world.admin.describeCluster()).brokers.find((broker) => broker.nodeId === nodeId)
          ?.replicaCount;
      expect(await replicas()).toBe(6);
      expect(await world.admin.drainBroker(nodeId)).toBe(6);
      await world.produce("orders", 100);
      await world.until(async () => (await replicas()) === 0);
      await expect(world.admin.unregisterBroker(nodeId)).rejects.toThrow(/stop it first/);
      await world.stop("d");
      await world.until(async () => (await world.problems()).length === 1);
      expect(await world.problems()).toEqual([expect.stringMatching(/brokers remove 3/)]);
      await world.admin.unregisterBroker(nodeId);
      expect(await world.problems()).toEqual([]);
      expect(await world.read("orders")).toEqual(world.all);
    }));

  it("fills a new disk from the others, under the broker's old number (Jepsen: TigerBeetle 0.16.11)", () =>
    World.run(async (world) => {
      await world.found("a", "b", "c");
      await world.admin.createTopic("orders", { partitions: 4 });
      await world.produce("orders", 100);
      const before = world.nodes.get("b")?.nodeId;
      world.kill("b");
      world.simulation.node("b").disk.wipe();
      await world.produce("orders", 50);
      expect((await world.join("b")).nodeId).toBe(before);
      await world.healthy();
      // The others alone could not acknowledge if the new disk had nothing.
      world.kill("c");
      await world.produce("orders", 50);
      expect(await world.read("orders")).toEqual(world.all);
    }));

  it.each(["a", "b", "c"] as const)("goes on without broker %s, and takes it back", (victim) =>
    World.run(async (world) => {
      await world.found("a", "b", "c");
      await world.admin.createTopic("orders", { partitions: 6 });
      await world.voters(3);
      await world.produce("orders", 20);
      world.kill(victim);
      await world.produce("orders", 20);
      await world.admin.createTopic("payments", { replicationFactor: 2 });
      const { partitions } = await world.admin.describeTopic("orders");
      expect(partitions.map(({ isr }) => isr.length)).toEqual([2, 2, 2, 2, 2, 2]);
      expect(await world.read("orders")).toEqual(world.all);
      await (victim === "a"
        ? world.start("a", { clusterSecret, nodeUrl: urlOf("a") })
        : world.join(victim));
      await world.healthy();
      await world.produce("orders", 20);
      expect(await world.read("orders")).toEqual(world.all);
    }),
  );

  it("outlives one broker after the other, and says what a lost majority needs", () =>
    World.run(async (world) => {
      await world.found("a", "b", "c");
      await world.admin.createTopic("orders", { partitions: 4 });
      await world.voters(3);
      const figures = await Promise.all(
        (["a", "b", "c"] as const).map((all) => world.metrics(all)),
      );
      expect(figures.filter((text) => text.includes("\nmillrace_raft_voters 3\n"))).toHaveLength(3);
      const leaders = figures.filter((text) => text.includes("\nmillrace_raft_is_leader 1\n"));
      expect(leaders).toHaveLength(1);
      for (const machine of ["a", "b", "c"] as const) {
        world.kill(machine);
        await world.produce("orders", 10);
        await world.start(machine, { clusterSecret, nodeUrl: urlOf(machine) });
        await world.healthy();
      }
      world.kill("a");
      world.kill("b");
      await world.until(async () => /must run/.test((await world.problems()).join()));
      expect(await world.problems()).toContainEqual(
        expect.stringMatching(/2 of brokers 0, 1 and 2/),
      );
      expect(await world.metrics("c")).toContain("\nmillrace_controller_silent 1\n");
      await world.start("b", { clusterSecret, nodeUrl: urlOf("b") });
      await world.produce("orders", 10);
      expect(await world.read("orders")).toEqual(world.all);
      const both = `${await world.metrics("b")}${await world.metrics("c")}`;
      expect(both.match(/^millrace_raft_voter_lag_records [1-9]/gm)).toHaveLength(1);
    }));

  it("of two brokers says that the one with the metadata is missed, or was stopped", () =>
    World.run(async (world) => {
      await world.found("a", "b");
      await world.admin.createTopic("orders", { partitions: 4, replicationFactor: 2 });
      world.kill("a");
      await world.until(async () => (await world.problems()).length > 0);
      expect((await world.problems())[0]).toMatch(
        /^Broker 0 \(ws:\/\/a:9092\), which alone .* does not answer .*: start it again/,
      );
      const { brokers } = await world.admin.describeCluster();
      expect(brokers.map(({ state }) => state)).toEqual(["fenced", "running"]);
      await world.start("a", { clusterSecret, nodeUrl: urlOf("a") });
      await world.healthy();
      await world.stop("a");
      await world.until(async () => /was stopped/.test((await world.problems()).join()));
    }));

  it("goes on after a clean stop of the first broker, also when that comes with other news", () =>
    World.run(async (world) => {
      await world.found("a", "b", "c");
      await world.admin.createTopic("orders", { partitions: 4 });
      await world.produce("orders", 20);
      // The others are busy with this one when the first broker tells them that it leaves.
      await world.admin.createTopic("payments");
      const { clock } = world.simulation.node("client").runtime();
      const startMs = clock.monotonicMs();
      await world.stop("a");
      // In virtual time: it waits for no request that only time ends.
      expect(clock.monotonicMs() - startMs).toBeLessThan(5_000);
      await world.produce("orders", 20);
      expect(await world.read("orders")).toEqual(world.all);
    }));

  it.each(["a", "b"] as const)(
    "hands over before broker %s stops: producers hardly wait",
    (machine) =>
      World.run(async (world) => {
        await world.found("a", "b", "c");
        await world.admin.createTopic("orders", { partitions: 3 });
        const { partitions } = await world.admin.describeTopic("orders");
        const { nodeId } = world.nodes.get(machine) ?? {};
        const partition = partitions.findIndex(({ leaderId }) => leaderId === nodeId);
        const waitedMs = await world.longestWait({ topic: "orders", partition }, async () => {
          await world.simulation.sleep(100);
          await world.stop(machine);
          await world.simulation.sleep(500);
        });
        expect(waitedMs).toBeLessThan(100);
      }),
  );

  it("goes on without a broker whose disk is full, and has it lead again when there is room", () =>
    World.run(async (world) => {
      await world.found("a", "b", "c");
      await world.admin.createTopic("orders", { partitions: 6 });
      const leaders = async () => {
        const { brokers } = await world.admin.describeCluster();
        return brokers.map(({ leaderCount }) => leaderCount);
      };
      for (const machine of ["b", "a"] as const) {
        const { nodeId = -1 } = world.nodes.get(machine) ?? {};
        const { disk } = world.simulation.node(machine);
        await world.produce("orders", 100);
        disk.setCapacity(disk.usedBytes);
        await world.produce("orders", 100);
        await world.until(async () => (await leaders())[nodeId] === 0);
        expect(await world.problems()).toEqual([expect.stringMatching(/^The disk of broker/)]);
        await world.produce("orders", 100);
        disk.setCapacity(2 ** 40);
        // It counts as full for a minute.
        await world.simulation.sleep(60_000);
        await world.healthy();
        await world.until(async () => (await leaders()).every((count) => count === 2));
      }
      expect(await world.read("orders")).toEqual(world.all);
    }));

  it("moves leaders back to a broker that returns", () =>
    World.run(async (world) => {
      await world.found("a", "b", "c");
      await world.admin.createTopic("orders", { partitions: 6 });
      const leaders = async () => {
        const { brokers } = await world.admin.describeCluster();
        return brokers.map(({ leaderCount }) => leaderCount);
      };
      expect(await leaders()).toEqual([2, 2, 2]);
      await world.stop("b");
      await world.produce("orders", 50);
      expect((await leaders()).sort()).toEqual([0, 3, 3]);
      await world.join("b");
      await world.until(async () => (await leaders()).every((count) => count === 2));
    }));
});
