import { afterEach, expect, it, vi } from "vitest";
import { createTopic, World } from "../testing/simulated-broker.js";
import { SimulatedCluster } from "../testing/simulated-cluster.js";
import type { Partition } from "./partition.js";
import { PartitionSet } from "./partition-set.js";

afterEach(() => {
  vi.restoreAllMocks();
});

/** Returns a function that returns the partition sets of the brokers started since. */
function watchSets() {
  const spy = vi.spyOn(PartitionSet.prototype, "whileLeading");
  return () => [...new Set(spy.mock.contexts as PartitionSet[])];
}

function record(set: PartitionSet, filter: (partition: Partition) => boolean) {
  const events: string[] = [];
  const led = set.whileLeading(filter, ({ leaderEpoch, partition, topic }) => {
    const name = `${topic}-${partition}@${leaderEpoch}`;
    events.push(`start ${name}`);
    return { stop: () => events.push(`stop ${name}`) };
  });
  return { led, take: () => events.splice(0) };
}

it("follows a partition through its creation, a truncation, its filter and its deletion", () => {
  const sets = watchSets();
  return World.run(async ({ client, running }) => {
    const [set] = sets() as [PartitionSet];
    let wanted = "t";
    const { led, take } = record(set, ({ topic }) => topic === wanted);
    const topicId = await createTopic(client, "t");
    await createTopic(client, "other");
    expect(take()).toEqual(["start t-0@0"]);

    await set.hosted(topicId, 0)?.truncateCommitted(0);
    expect(take()).toEqual(["stop t-0@0", "start t-0@0"]);

    wanted = "none";
    led.refresh();
    wanted = "t";
    led.refresh();
    led.refresh();
    expect(take()).toEqual(["stop t-0@0", "start t-0@0"]);

    await client.request("deleteTopics", { topics: ["t"], topicIds: [], timeoutMs: 5_000 });
    expect(running.controller.image.topicsByName.has("t")).toBe(false);
    expect(take()).toEqual(["stop t-0@0"]);

    await createTopic(client, "t");
    led.close();
    led.refresh();
    expect(take()).toEqual(["start t-0@0", "stop t-0@0"]);
  });
});

it("moves the work with the leadership", () => {
  const sets = watchSets();
  return SimulatedCluster.run(async (cluster) => {
    const nodes = sets().map((set) => record(set, ({ topic }) => topic === "t"));
    await createTopic(await cluster.client(0), "t", { partitions: 3, replicationFactor: 3 });
    await cluster.simulation.sleep(500);
    const partitions = () => cluster.controller.image.topicsByName.get("t")?.partitions ?? [];
    const startsOf = (nodeId: number) =>
      partitions()
        .filter(({ leader }) => leader === nodeId)
        .map(({ leaderEpoch, partition }) => `start t-${partition}@${leaderEpoch}`);
    expect(nodes.map(({ take }) => take())).toEqual([0, 1, 2].map(startsOf));

    const moved = partitions().find(({ leader }) => leader === 2)?.partition ?? -1;
    const brokerEpoch = cluster.controller.image.brokers.get(2)?.brokerEpoch ?? -1;
    await cluster.controller.submit("fenceBroker", { nodeId: 2, brokerEpoch });
    await cluster.simulation.sleep(100);
    const successor = partitions()[moved]?.leader ?? -1;
    expect(nodes[2]?.take()).toEqual([`stop t-${moved}@0`]);
    expect(nodes[successor]?.take()).toEqual([`start t-${moved}@1`]);
  });
});
