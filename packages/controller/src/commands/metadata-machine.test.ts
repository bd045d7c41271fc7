import { Shard } from "@millrace/coordinator";
import { createModelRuntime, ModelLog } from "@millrace/models/coordinator";
import { describe, expect, it } from "vitest";
import { emptyImage } from "../image/metadata-image.js";
import { namedLosses } from "../partitions/losses.js";
import type { MetadataCommand } from "./command.js";
import { metadataMachine } from "./metadata-machine.js";

const policy = {
  defaultPartitions: 10,
  defaultReplicationFactor: 1,
  clampReplication: false,
  maxPartitionsPerTopic: 10,
  maxPartitions: 100,
  topicDefaults: {},
};

const registration = {
  nodeId: 0,
  incarnationId: "00000000-0000-4000-8000-000000000001",
  directoryId: "00000000-0000-4000-8000-000000000002",
  url: null,
  rack: null,
  softwareVersion: "1.0.0",
};

async function lead(log: ModelLog) {
  const runtime = createModelRuntime();
  const shard = new Shard({ runtime, log, maxBatchBytes: 2_000 });
  const metadata = shard.host(
    metadataMachine({
      committed: emptyImage(),
      policy,
      controllerId: 0,
      controllerDirectoryId: "00000000-0000-4000-8000-000000000000",
    }),
  );
  await shard.load();
  const run = async (name: MetadataCommand["name"], request: unknown): Promise<unknown> => {
    const answer = metadata.submit({ name, request });
    runtime.clock.settle();
    log.commit();
    return await answer;
  };
  return { image: metadata.state.image, run };
}

it("registers a broker that leads more partitions than one batch can name", async () => {
  const log = new ModelLog();
  const { image, run } = await lead(log);
  await run("registerBroker", registration);
  for (const name of ["a", "b", "c", "d"]) {
    const topic = { name, partitions: -1, replicationFactor: -1, config: {} };
    await run("createTopics", { topics: [topic], validateOnly: false });
  }
  await run("registerBroker", registration);
  const epochs = [...image.topicsById.values()].flatMap(({ partitions }) =>
    partitions.map(({ leaderEpoch }) => leaderEpoch),
  );
  expect(epochs).toEqual(Array.from({ length: 40 }, () => 1));
  log.changeLeader();
  expect((await lead(log)).image).toEqual(image);
});

describe("a broker with a single replica that has started on an empty directory", () => {
  const [OWN, EMPTY] = [3, 4].map((last) => `00000000-0000-4000-8000-00000000000${last}`);

  async function stranded({ isHeard = true } = {}) {
    const log = new ModelLog();
    const { image, run } = await lead(log);
    const brokerEpoch = () => image.brokers.get(1).brokerEpoch;
    const start = (directoryId, disk = {}) =>
      run("registerBroker", { ...registration, nodeId: 1, directoryId, ...disk });
    async function runUntil(metadataOffset) {
      await run("brokerHeartbeat", { nodeId: 1, brokerEpoch: brokerEpoch(), metadataOffset });
      await run("fenceBroker", { nodeId: 1, brokerEpoch: brokerEpoch() });
    }
    await run("registerBroker", registration);
    await start(OWN);
    const topic = { name: "t", partitions: 2, replicationFactor: 1, config: {} };
    await run("createTopics", { topics: [topic], validateOnly: false });
    const { partitions, topicId } = image.topicsByName.get("t");
    const partition = partitions.findIndex(({ leader }) => leader === 1);
    const logEnds = [{ topicId, partitions: [{ partition, lastEpoch: 0, endOffset: 7 }] }];
    const own = { previousBrokerEpoch: brokerEpoch(), metadataOffset: 100, logEnds };
    const kill = () => run("fenceBroker", { nodeId: 1, brokerEpoch: brokerEpoch() });
    await (isHeard ? runUntil(100) : kill());
    await start(EMPTY);
    return {
      leader: () => image.topicsByName.get("t").partitions[partition].leader,
      reports: () => namedLosses(image).map(({ kind }) => kind),
      run,
      /** The broker ends before its first heartbeat. */
      async killAndStart(directoryId, disk = {}) {
        await kill();
        await start(directoryId, directoryId === OWN ? { ...own, ...disk } : {});
      },
      async startOnOwn(disk = {}) {
        await runUntil(200);
        await start(OWN, { ...own, ...disk });
      },
    };
  }

  it("has lost nothing when it starts on its own one again", async () => {
    const { leader, reports, startOnOwn } = await stranded();
    await startOnOwn();
    expect([leader(), reports()]).toEqual([1, []]);
  });

  it("reports a loss when it starts on an old copy of its own one", async () => {
    const { leader, reports, startOnOwn } = await stranded();
    await startOnOwn({ metadataOffset: 99 });
    expect([leader(), reports()]).toEqual([1, ["damaged"]]);
  });

  it("reports an old copy that does not say where its log ends", async () => {
    const { leader, reports, startOnOwn } = await stranded();
    await startOnOwn({ metadataOffset: 99, logEnds: [] });
    expect([leader(), reports()]).toEqual([1, ["damaged"]]);
  });

  it("reports a possible loss if no heartbeat of its own directory is known", async () => {
    const { killAndStart, leader, reports } = await stranded({ isHeard: false });
    await killAndStart(OWN);
    expect([leader(), reports()]).toEqual([1, ["unclean"]]);
  });

  it("reports an old copy after a return without a heartbeat", async () => {
    const { killAndStart, leader, reports, startOnOwn } = await stranded();
    await startOnOwn();
    await killAndStart(OWN, { metadataOffset: 5 });
    expect([leader(), reports()]).toEqual([1, ["damaged"]]);
  });

  it("has lost nothing when it makes the mistake twice", async () => {
    const { killAndStart, leader, reports, startOnOwn } = await stranded();
    await startOnOwn();
    await killAndStart(EMPTY);
    await startOnOwn();
    expect([leader(), reports()]).toEqual([1, []]);
  });

  it("reports an unclean election of the empty replica", async () => {
    const { leader, reports, run } = await stranded();
    await run("electLeaders", { electionType: "unclean", topics: null });
    expect([leader(), reports()]).toEqual([1, ["unclean"]]);
  });
});
