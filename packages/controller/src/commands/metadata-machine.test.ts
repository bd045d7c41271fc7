import { Shard } from "@millrace/coordinator";
import { createModelRuntime, ModelLog } from "@millrace/coordinator/testing";
import { expect, it } from "vitest";
import { emptyImage } from "../image/metadata-image.js";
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
      controllerDirectoryId: "",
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
