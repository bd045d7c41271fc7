// An idle reader's request waits for ten seconds. Each event must reach the reader long before that.

import { Simulation } from "@millrace/simulation";
import { defineQueue, json, Millrace } from "millrace";
import { describe, expect, it } from "vitest";
import { Site } from "../../harnesses/sim/site.js";

const topic = "news";

/** Each reader calls `onRecord` for every record of the topic. */
const readers = {
  worker: (client, onRecord) =>
    client.consumer({ mode: "queue", group: "workers", topics: topic }).run(onRecord),
  group: (client, onRecord) =>
    client.consumer({ group: "group", topics: topic, from: "earliest" }).run(onRecord),
  consumer: (client, onRecord) =>
    client.consumer({ topics: topic, from: "earliest" }).run(onRecord),
};

/** Runs a test with a topic of which each broker leads one partition, and a client that counts its requests. */
function withCluster(options, test) {
  const simulation = new Simulation({ seed: 1, maxVirtualMs: 600_000 });
  return simulation.run(async () => {
    const site = await Site.start(simulation, "eu", options);
    await site.admin.createTopic(topic, {
      partitions: options.nodes,
      config: { "retention.ms": "7d" },
    });
    const machine = simulation.node("application");
    const runtime = machine.runtime();
    let messages = 0;
    const dial = (url, settings, accept) =>
      runtime.network.dial(url, settings, (connection) => {
        const events = accept(connection);
        const onMessage = (...parts) => {
          messages += 1;
          events.onMessage(...parts);
        };
        return { ...events, onMessage };
      });
    const bootstrap = site.host.urls;
    const client = new Millrace({ runtime: { ...runtime, network: { dial } }, bootstrap });
    const requestsPerMinute = async () => {
      await simulation.sleep(15_000);
      const before = messages;
      await simulation.sleep(60_000);
      return messages - before;
    };
    const msUntil = async (condition) => {
      const startMs = simulation.nowMs;
      await site.until(condition);
      return simulation.nowMs - startMs;
    };
    await test({ simulation, site, machine, client, requestsPerMinute, msUntil });
  });
}

/** Runs a test with a reader whose long polls have just begun. */
const withIdleReader = (kind, test) =>
  withCluster({ nodes: 3 }, async (world) => {
    const { client, msUntil, simulation, site } = world;
    const values = [];
    const reader = { error: undefined };
    readers[kind](client, (record) => void values.push(record.text())).catch((error) => {
      reader.error = error;
    });
    const msUntilRead = async (value, partition = 0) => {
      const [ms] = await Promise.all([
        msUntil(() => values.includes(value)),
        site.write(topic, [value], partition),
      ]);
      return ms;
    };
    await Promise.all([0, 1, 2].map((partition) => msUntilRead(`first ${partition}`, partition)));
    await simulation.sleep(1_000);
    const [{ leaderId }] = (await site.admin.describeTopic(topic)).partitions;
    const leader = site.host.hosts.findIndex(({ node }) => node.nodeId === leaderId);
    const forgetConnections = () => {
      simulation.network.blackHole(world.machine, site.machines[leader]);
      simulation.network.blackHole(site.machines[leader], world.machine);
    };
    await test({ ...world, reader, leader, msUntilRead, forgetConnections });
  });

describe.each(Object.keys(readers))("an idle %s", (kind) => {
  it("sends a request to each broker about every two seconds, and gets a record at once", () =>
    withIdleReader(kind, async ({ msUntilRead, requestsPerMinute }) => {
      expect(await requestsPerMinute()).toBeLessThan(3 * 40);
      expect(await msUntilRead("next")).toBeLessThan(150);
    }));

  it("follows a partition to a broker at which it already waits", () =>
    withIdleReader(kind, async ({ leader, msUntilRead, simulation, site }) => {
      site.host.hosts[leader].stop(60_000);
      await simulation.sleep(1_000);
      expect(await msUntilRead("next")).toBeLessThan(1_000);
    }));

  it("leaves a frozen leader within five seconds", () =>
    withIdleReader(kind, async ({ leader, msUntilRead, site }) => {
      site.machines[leader].pause(60_000);
      expect(await msUntilRead("next")).toBeLessThan(5_000);
    }));

  it("leaves a deposed leader that still answers its pings", () =>
    withIdleReader(kind, async ({ leader, msUntilRead, simulation, site }) => {
      for (const other of [...site.machines.toSpliced(leader, 1), simulation.node("eu-client")]) {
        simulation.network.partition(site.machines[leader], other);
      }
      expect(await msUntilRead("next")).toBeLessThan(8_000);
    }));

  it("replaces a connection that a NAT has forgotten", () =>
    withIdleReader(kind, async ({ forgetConnections, msUntilRead }) => {
      forgetConnections();
      // The job was sent on the dead connection, and its worker gets some time to claim it.
      const graceMs = kind === "worker" ? 2_000 : 0;
      expect(await msUntilRead("next")).toBeLessThan(6_000 + graceMs);
    }));

  it("learns that it has lost its right", () =>
    withIdleReader(kind, async ({ msUntil, reader, site }) => {
      const all = {
        principal: "ANONYMOUS",
        effect: "allow",
        operation: "all",
        resourceType: "everything",
        patternType: "literal",
        name: "",
      };
      const visible = { ...all, operation: "describe", resourceType: "topic", name: topic };
      const groups = ["workers", "group"].map((name) => ({ ...all, resourceType: "group", name }));
      await site.admin.users.create("root", "a password for one test");
      await site.admin.acls.add([all, visible, ...groups, { ...all, principal: "root" }]);
      await site.admin.acls.enforce();
      await site.admin.acls.remove([all]);
      expect(await msUntil(() => reader.error)).toBeLessThan(1_500);
      expect(reader.error.code).toBe("TOPIC_AUTHORIZATION_FAILED");
    }));
});

it("gives an idle worker an added partition at once", () =>
  withIdleReader("worker", async ({ msUntilRead, site }) => {
    await site.admin.createPartitions(topic, 4);
    expect(await msUntilRead("next", 3)).toBeLessThan(1_000);
  }));

it("reports a frozen single broker in an idle consumer's health", () =>
  withCluster({ nodes: 1 }, async ({ client, msUntil, simulation, site }) => {
    const consumer = client.consumer({ topics: topic });
    void consumer.run(() => undefined);
    await simulation.sleep(1_000);
    site.machines[0].pause(4_000);
    expect(await msUntil(() => consumer.health().stalledMs > 0)).toBeLessThan(3_500);
    expect(await msUntil(() => consumer.health().stalledMs === 0)).toBeLessThan(2_000);
  }));

it("lets an idle worker's short request timeout notice a frozen single broker", () =>
  withCluster({ nodes: 1 }, async ({ client, msUntil, simulation, site }) => {
    const worker = client.consumer({
      mode: "queue",
      group: "workers",
      topics: topic,
      requestTimeoutMs: 1_000,
    });
    void worker.run(() => undefined);
    await simulation.sleep(1_500);
    site.machines[0].pause(20_000);
    expect(await msUntil(() => worker.health().stalledMs > 0)).toBeLessThan(2_200);
  }));

it.each([
  ["closed", (worker) => worker.close()],
  ["stopped", (_, stop) => stop.abort()],
])("ends the fetch of a worker that has %s while its quota held the fetch back", (_, end) =>
  withCluster({ nodes: 1 }, async ({ client, machine, msUntil, simulation, site }) => {
    await site.admin.quotas.alter({ user: "*" }, { consumer_byte_rate: 10_000 });
    const records = [];
    const onRecord = (record) => void records.push(record);
    const worker = client.consumer({ mode: "queue", group: "workers", topics: topic });
    const stop = new AbortController();
    void worker.run(onRecord, { signal: stop.signal });
    await site.write(topic, ["x".repeat(50_000)]);
    await site.until(() => records.length === 1);
    await simulation.sleep(200);
    await end(worker, stop);
    await simulation.sleep(6_000);
    machine.pause(60_000);
    await site.write(topic, ["next"]);
    const runtime = simulation.node("other").runtime();
    void readers.worker(new Millrace({ runtime, bootstrap: site.host.urls }), onRecord);
    expect(await msUntil(() => records.length === 2)).toBeLessThan(3_000);
  }),
);

it("gives no job to the fetch on a connection that its worker has replaced", () =>
  withIdleReader("worker", async ({ forgetConnections, msUntilRead, simulation }) => {
    forgetConnections();
    await simulation.sleep(7_000);
    expect(await msUntilRead("next")).toBeLessThan(150);
  }));

it("costs each of 150 idle workers a fetch and a heartbeat in ten seconds", () =>
  withCluster({ nodes: 1 }, async ({ client, requestsPerMinute }) => {
    for (let count = 0; count < 150; count++) {
      void readers.worker(client, () => undefined);
    }
    expect(await requestsPerMinute()).toBeLessThanOrEqual(150 * 12 + 30);
  }));

it("serves 300 groups of one client at once, with more long polls than a connection has credits", () =>
  withCluster({ nodes: 1 }, async ({ client, msUntil, requestsPerMinute, site }) => {
    await site.write(topic, ["first"]);
    let arrived = 0;
    for (let index = 0; index < 300; index++) {
      const consumer = client.consumer({ group: `g${index}`, topics: topic, from: "earliest" });
      void consumer.run(() => void arrived++);
    }
    expect(await msUntil(() => arrived === 300)).toBeLessThan(3_000);
    expect(await requestsPerMinute()).toBeLessThanOrEqual(300 * 13);
  }));

it("lets tables and waits for results share the pings", () =>
  withCluster({ nodes: 1 }, async ({ client, requestsPerMinute }) => {
    for (let count = 0; count < 5; count++) {
      await client.table(topic).ready();
      const queue = client.queue(defineQueue(`queue-${count}`, { result: json() }));
      void queue.result((await queue.add(1)).jobId, { timeoutMs: "1h" });
    }
    expect(await requestsPerMinute()).toBeLessThan(120);
  }));

it("leaves credits to a new consumer beside many idle ones", () => {
  const broker = { "connection.max.in.flight.requests": "8" };
  return withCluster({ nodes: 1, broker }, async ({ client, msUntil, simulation, site }) => {
    await site.write(topic, ["first"]);
    for (let count = 0; count < 8; count++) {
      void readers.consumer(client, () => undefined);
    }
    await simulation.sleep(2_000);
    const records = [];
    void readers.consumer(client, (record) => void records.push(record));
    expect(await msUntil(() => records.length > 0)).toBeLessThan(1_000);
  });
});

describe("a job for idle workers", () => {
  /** Starts workers on machines of their own, whose fetches then grow old in this order. */
  async function startWorkers({ simulation, site }, count) {
    const starts = [];
    const machines = Array.from({ length: count }, (_, index) =>
      simulation.node(`worker-${index}`),
    );
    for (const [index, machine] of machines.entries()) {
      const client = new Millrace({ runtime: machine.runtime(), bootstrap: site.host.urls });
      const handler = () => {
        starts.push(index);
        return simulation.sleep(5_000);
      };
      void client.queue(defineQueue("renders")).work(handler, { concurrency: 2 });
      await simulation.sleep(300);
    }
    await simulation.sleep(1_000);
    return { machines, starts };
  }

  it("passes over those whose processes compute", () =>
    withCluster({ nodes: 1 }, async (world) => {
      const { machines, starts } = await startWorkers(world, 3);
      machines[0].pause(20_000);
      machines[1].pause(20_000);
      await world.client.queue(defineQueue("renders")).add("small");
      expect(await world.msUntil(() => starts.length > 0)).toBeLessThan(1_000);
      await world.simulation.sleep(60_000);
      expect(starts).toEqual([2]);
    }));

  it("goes to the one that has waited longest, and a burst to as many as it needs", () =>
    withCluster({ nodes: 1 }, async (world) => {
      const { starts } = await startWorkers(world, 5);
      const queue = world.client.queue(defineQueue("renders"));
      await queue.add("one");
      await world.simulation.sleep(1_000);
      expect(starts).toEqual([0]);
      await Promise.all([1, 2, 3, 4].map((data) => queue.add(data)));
      await world.simulation.sleep(100);
      expect(starts.sort()).toEqual([0, 1, 1, 2, 2]);
    }));
});
