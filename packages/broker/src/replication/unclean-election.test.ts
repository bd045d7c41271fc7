import { errorCode } from "@millrace/protocol";
import { Log } from "@millrace/storage";
import { expect, it, onTestFinished, vi } from "vitest";
import { batchOf, produce } from "../testing/simulated-broker.js";
import { SimulatedCluster } from "../testing/simulated-cluster.js";
import { Replication } from "./replication.js";

const KEY = "unclean.leader.election.enable";

const partitionOf = (cluster: SimulatedCluster) =>
  cluster.controller.image.topicsByName.get("t")?.partitions[0];

/** Broker 1 leads and has two records; broker 2 has one, and is down. */
async function leaveFollowerBehind(cluster: SimulatedCluster, config: Record<string, string>) {
  const topic = { name: "t", partitions: 1, replicationFactor: 2, replicas: [[1, 2]], config };
  const [created] = await cluster.controller.submit("createTopics", {
    topics: [topic],
    validateOnly: false,
  });
  await cluster.simulation.sleep(500);
  const send = async (nodeId: number, value: string) => {
    const batch = batchOf(cluster.simulation.node("client").runtime(), [value]);
    return await produce(await cluster.client(nodeId), created?.topicId ?? "", batch);
  };
  await send(1, "both");
  await cluster.kill(2);
  await send(1, "leader only");
  return send;
}

it.each([
  ["true", 2],
  [" True ", 2],
  ["false", -1],
])(`with ${KEY}="%s" a returning out-of-sync replica makes the leader %i`, (value, leader) =>
  SimulatedCluster.run(async (cluster) => {
    await leaveFollowerBehind(cluster, { [KEY]: value });
    await cluster.kill(1);
    await cluster.start(2);
    expect(partitionOf(cluster)?.leader).toBe(leader);
  }),
);

it("setting the key elects a leader, and the former leader truncates its log to follow it", () =>
  SimulatedCluster.run(async (cluster) => {
    const send = await leaveFollowerBehind(cluster, {});
    await cluster.kill(1);
    await cluster.start(2);
    const operations = [{ operation: "set", key: KEY, value: "true" }] as const;
    await cluster.controller.submit("alterConfigs", {
      resources: [{ type: "topic", name: "t", operations }],
      validateOnly: false,
    });
    expect(partitionOf(cluster)).toMatchObject({ leader: 2, isr: [2] });
    expect(await send(2, "after")).toMatchObject({ errorCode: 0, baseOffset: 1 });

    const { logs } = await cluster.start(1);
    await cluster.simulation.sleep(2000);
    expect(partitionOf(cluster)?.isr.toSorted()).toEqual([1, 2]);
    expect(logs.getLog("t", 0)).toMatchObject({ logEndOffset: 2 });
  }));

it("a returning replica drops records that it cannot compare, because the leader has deleted its own", () =>
  SimulatedCluster.run(async (cluster) => {
    const send = await leaveFollowerBehind(cluster, { [KEY]: "true" });
    await cluster.kill(1);
    await cluster.start(2);
    const { topicId } = await send(2, "in the place of the former leader's");
    const partitions = [{ topicId, partition: 0, beforeOffset: 2 }];
    await (await cluster.client(2)).request("deleteRecords", { partitions, timeoutMs: 1000 });

    const { logs } = await cluster.start(1);
    await cluster.simulation.sleep(2000);
    expect(partitionOf(cluster)?.isr.toSorted()).toEqual([1, 2]);
    expect(logs.getLog("t", 0)).toMatchObject({
      logStartOffset: 2,
      logEndOffset: 2,
      latestEpoch: -1,
    });
  }));

/** Makes broker 2 the leader. Broker 1 then needs five seconds to truncate its second record. */
async function startSlowTruncation(cluster: SimulatedCluster) {
  const send = await leaveFollowerBehind(cluster, { [KEY]: "true" });
  await cluster.kill(1);
  await cluster.start(2);
  const { truncateTo } = Log.prototype;
  const truncations = vi.spyOn(Log.prototype, "truncateTo");
  onTestFinished(() => truncations.mockRestore());
  truncations.mockImplementation(async function (this: Log, offset) {
    await cluster.simulation.sleep(5_000);
    await truncateTo.call(this, offset);
  });
  await cluster.start(1);
  await cluster.simulation.sleep(1_000);
  expect(truncations.mock.calls).toEqual([[1]]);
  return { send, truncations };
}

it("a replica that is elected during its truncation acknowledges nothing until that has ended", () =>
  SimulatedCluster.run(async (cluster) => {
    const { send } = await startSlowTruncation(cluster);
    await cluster.kill(2);
    expect(partitionOf(cluster)?.leader).toBe(1);
    expect(await send(1, "early")).toMatchObject({ errorCode: errorCode("LEADER_NOT_AVAILABLE") });
    await cluster.simulation.sleep(5_000);
    expect(await send(1, "late")).toMatchObject({ errorCode: 0, baseOffset: 1 });
  }));

it("a broker that stops during a truncation does not begin to lead when that ends", () =>
  SimulatedCluster.run(async (cluster) => {
    await startSlowTruncation(cluster);
    await cluster.kill(2);
    const lead = vi.spyOn(Replication.prototype, "lead");
    onTestFinished(() => lead.mockRestore());
    await cluster.nodes.get(1)?.broker.stop();
    await cluster.simulation.sleep(6_000);
    expect(lead).not.toHaveBeenCalled();
  }));

it("a replica follows a new leader only after its truncation for the former one", () =>
  SimulatedCluster.run(async (cluster) => {
    const { truncations } = await startSlowTruncation(cluster);
    const operations = [{ operation: "set", key: KEY, value: "false" }] as const;
    await cluster.controller.submit("alterConfigs", {
      resources: [{ type: "topic", name: "t", operations }],
      validateOnly: false,
    });
    await cluster.kill(2);
    await cluster.start(2);
    await cluster.simulation.sleep(7_000);
    // A fetch with the old log end would have started a second truncation.
    expect(truncations).toHaveBeenCalledOnce();
    expect(partitionOf(cluster)?.isr.toSorted()).toEqual([1, 2]);
  }));
