// The cases in which no broker may hand its work over, and what the probes say in them.

import { silentLogger } from "@millrace/runtime";
import { Simulation } from "@millrace/simulation";
import { Millrace } from "millrace";
import { describe, expect, it } from "vitest";
import { Cluster } from "./cluster.js";

async function withCluster({ brokers = 3, planted = {} }, play) {
  const simulation = new Simulation({ seed: 1 });
  const cluster = new Cluster({ simulation, brokers, planted, log: undefined });
  await simulation.run(async () => {
    await cluster.start();
    const runtime = simulation.node("shop").runtime();
    const client = new Millrace({ runtime, logger: silentLogger, bootstrap: cluster.urls });
    const options = { partitions: brokers, replicationFactor: brokers };
    await client.admin().createTopic("orders", options);
    await cluster.untilHealthy();
    const producer = client.producer();
    /** Sends to every partition twice a second, without waiting for the responses. */
    const load = async (durationMs) => {
      for (let leftMs = durationMs; leftMs > 0; leftMs -= 500) {
        for (let partition = 0; partition < brokers; partition++) {
          producer.send({ topic: "orders", partition, value: "order" }).catch(() => {});
        }
        await simulation.sleep(500);
      }
    };
    const probe = async ({ machine }, path) =>
      (await machine.request(`http://${machine.name}:9092${path}`)).status;
    const leaders = async () => {
      const { body } = await cluster.command((_, raw) =>
        raw.request("any", "metadata", { topics: ["orders"], topicIds: [] }),
      );
      return body.topics[0].partitions.map(({ leaderEpoch, leaderId }) => [leaderId, leaderEpoch]);
    };
    await play({ client, cluster, leaders, load, probe, simulation });
  });
}

const codesAt = async (cluster, member) =>
  (await cluster.problemsAt(member)).map(({ code }) => code);

describe("disks", () => {
  it("that are all slow are named, and move nothing", () =>
    withCluster({}, async ({ cluster, leaders, load, probe }) => {
      const before = await leaders();
      for (const { machine } of cluster.members) {
        machine.disk.delaySyncs(800);
      }
      await load(20_000);
      expect(await leaders()).toEqual(before);
      const [first] = cluster.members;
      expect(await codesAt(cluster, first)).toEqual(["slow-disk", "slow-disk", "slow-disk"]);
      expect(await probe(first, "/readyz")).toBe(200);
    }));

  it("of a single broker are reported, and fail its liveness probe after a minute", () =>
    withCluster({ brokers: 1 }, async ({ cluster, load, probe, simulation }) => {
      const [only] = cluster.members;
      only.machine.disk.hang();
      await load(50_000);
      expect(await codesAt(cluster, only)).toEqual(["stalled-disk"]);
      expect(await only.host.node.metrics(false)).toMatch(
        /^millrace_disk_oldest_operation_seconds (49|50)/m,
      );
      expect(await probe(only, "/livez")).toBe(200);
      await load(11_000);
      expect(await probe(only, "/livez")).toBe(503);
      only.machine.disk.resume();
      await simulation.sleep(1_000);
      expect(await probe(only, "/livez")).toBe(200);
    }));

  it("that hang are the first line of health at their own broker, too", () =>
    withCluster({}, async ({ cluster, load, probe }) => {
      const victim = cluster.members[2];
      victim.machine.disk.hang();
      await load(6_000);
      expect((await cluster.problemsAt(victim))[0]).toMatchObject({
        code: "stalled-disk",
        message: expect.stringContaining("broker 3"),
      });
      const probes = ["/livez", "/readyz", "/health"].map((path) => probe(victim, path));
      expect(await Promise.all(probes)).toEqual([200, 503, 200]);
    }));
});

it("a replaced leader with a hanging disk names no stale end", () =>
  withCluster({}, async ({ cluster, load, simulation }) => {
    const { machine } = await cluster.controller();
    await load(1_000);
    machine.disk.hang();
    await load(8_000);
    await simulation.sleep(2_000);
    const address = `${machine.name}:9092`;
    const exporter = simulation.node("exporter");
    const client = new Millrace({ runtime: exporter.runtime(), bootstrap: `ws://${address}` });
    const consumer = client.consumer({ topics: "orders", from: "earliest" });
    let count = 0;
    for await (const _ of consumer.records({ until: "end" })) {
      count += 1;
    }
    expect(count).toBe(54);
  }));

describe("the last broker of a cluster", () => {
  const readAll = async (client) => {
    const consumer = client.consumer({ topics: "local", from: "earliest" });
    const values = [];
    for await (const record of consumer.records({ until: "end" })) {
      values.push(record.text());
    }
    return values;
  };

  it.each([
    { peers: "refuse connections", crash: {}, ready: 200 },
    { peers: "are silent", crash: { powerLoss: true, isSilent: true }, ready: 503 },
  ])("goes on serving its own partitions when the others $peers", ({ crash, ready }) =>
    withCluster({}, async ({ client, cluster, probe, simulation }) => {
      await client.admin().createTopic("local", { partitions: 1, replicationFactor: 1 });
      const [{ leaderId }] = (await client.admin().describeTopic("local")).partitions;
      const producer = client.producer();
      await producer.send({ topic: "local", value: "0" });
      const last = cluster.members.find(({ nodeId }) => nodeId === leaderId);
      for (const { host } of cluster.members.filter((member) => member !== last)) {
        host.crash(crash, 1e9);
      }
      let longestMs = 0;
      for (let count = 1; count < 60; count++) {
        const startMs = simulation.nowMs;
        await producer.send({ topic: "local", value: String(count) });
        longestMs = Math.max(longestMs, simulation.nowMs - startMs);
        await simulation.sleep(500);
      }
      expect(longestMs).toBeLessThan(5_000);
      expect(await readAll(client)).toHaveLength(60);
      expect([await probe(last, "/readyz"), await probe(last, "/livez")]).toEqual([ready, 200]);
    }),
  );
});

describe("a broker that starts", () => {
  it("is not caught up until the others reach it, and no other broker may stop meanwhile", () =>
    withCluster({}, async ({ client, cluster, probe, simulation }) => {
      const { host, machine } = cluster.members[2];
      host.crash({}, 100);
      await simulation.sleep(50);
      simulation.network.changeAddress(machine, { cachedMs: 20_000 });
      await cluster.until("it serves", () => host.isServing);
      const answer = client.admin().safeToStop([2]);
      const statuses = new Set();
      while (simulation.network.topology.hasStaleAddress("broker-1", machine.name)) {
        statuses.add(await probe(cluster.members[2], "/caughtupz"));
        await simulation.sleep(200);
      }
      expect([...statuses]).toEqual([503]);
      expect((await answer).isSafe).toBe(false);
      await cluster.until("it is ready", () => cluster.isReady(cluster.members[2]), 5_000);
    }));

  it("is named in health before the controller has recorded that it cannot be reached", () =>
    withCluster({}, async ({ cluster, simulation }) => {
      const [witness, , { host, machine }] = cluster.members;
      host.crash({}, 100);
      await simulation.sleep(50);
      simulation.network.changeAddress(machine, { cachedMs: 20_000 });
      await cluster.until("it serves", () => host.isServing);
      await simulation.sleep(1_600);
      expect((await cluster.problemsAt(witness))[0]).toMatchObject({
        code: "unreachable",
        message: expect.stringContaining("Broker 3 has registered"),
      });
    }));
});

it("a former controller whose port is closed keeps its session, so that health names its fault throughout", () =>
  withCluster({}, async ({ cluster, load, simulation }) => {
    const victim = await cluster.controller();
    const witness = cluster.members.find((member) => member !== victim);
    simulation.network.closePort(victim.machine);
    await load(7_000);
    const seen = new Set();
    for (let step = 0; step < 20; step++) {
      await load(500);
      seen.add((await codesAt(cluster, witness))[0]);
    }
    expect([...seen]).toEqual(["unreachable"]);
  }));

describe("a broker that returns", () => {
  const followerOf = async (cluster, client) => {
    const { controllerId } = await client.admin().describeCluster();
    return cluster.members.filter(({ host }) => host.node.nodeId !== controllerId);
  };

  it("from a freeze is not blamed for its links", () =>
    withCluster({}, async ({ client, cluster, simulation }) => {
      const [frozen, other] = await followerOf(cluster, client);
      frozen.machine.pause(8_000);
      await simulation.sleep(7_900);
      const seen = new Set();
      for (let step = 0; step < 60; step++) {
        await simulation.sleep(50);
        for (const code of await codesAt(cluster, other)) {
          seen.add(code);
        }
      }
      const blames = ["unreachable", "broken-link"];
      expect(blames.filter((code) => seen.has(code))).toEqual([]);
    }));

  it("from its first fault has the shortest quiet period", () =>
    withCluster({}, async ({ client, cluster, load }) => {
      const [faulty, other] = await followerOf(cluster, client);
      faulty.machine.disk.hang();
      await load(6_000);
      faulty.machine.disk.resume();
      await load(8_000);
      expect(await codesAt(cluster, other)).toContain("recovering");
      await load(5_000);
      expect(await codesAt(cluster, other)).not.toContain("recovering");
    }));
});
