import { describe, expect, it } from "vitest";
import {
  batchOf,
  createTopic,
  fetchRequest,
  offsetsOf,
  produce,
  World,
  wanted,
} from "./testing/simulated-broker.js";

const PARTITION_QUARANTINED = 1002;
const COUNT = 10;

/** What a broker answers to a reader at `offset`, after a clean stop and the loss of files. */
async function fetchAfterLoss(lose: (world: World) => Promise<void>, offset: number) {
  const world = new World();
  return await world.simulation.run(async () => {
    const first = await world.start();
    const client = await world.client();
    const topicId = await createTopic(client, "t", { config: { "segment.bytes": "1024" } });
    for (let index = 0; index < COUNT; index++) {
      await produce(client, topicId, batchOf(world.clientRuntime, ["x".repeat(300)]));
    }
    await first.stop();
    await lose(world);
    const second = await world.start();
    const startedMs = world.simulation.nowMs;
    const reader = await world.client();
    const request = fetchRequest([wanted(topicId, offset)], { maxWaitMs: 60_000 });
    const { body, records } = await reader.request("fetch", request);
    const waitedMs = world.simulation.nowMs - startedMs;
    await world.simulation.sleep(60_000);
    const { problems, stalls } = second.broker.health();
    await second.stop();
    return { answer: body.partitions[0], offsets: offsetsOf(records), problems, stalls, waitedMs };
  });
}

const segments = ({ simulation }: World): string[] =>
  simulation
    .node("broker")
    .disk.paths()
    .filter((path) => /\/t-0\/\d+\.log$/.test(path));

describe("a reader at records that the disk lost", () => {
  it("is told so at once when the newest segment is gone", async () => {
    const loseNewest = async (world: World): Promise<void> => {
      world.simulation.node("broker").disk.loseFile(segments(world).at(-1) ?? "");
    };
    const { answer, waitedMs } = await fetchAfterLoss(loseNewest, COUNT - 1);
    expect(answer?.errorCode).toBe(PARTITION_QUARANTINED);
    expect(answer?.errorMessage).toContain("missing");
    expect(waitedMs).toBeLessThan(5_000);
    expect((await fetchAfterLoss(loseNewest, 0)).offsets[0]).toEqual([0, 0]);
  });

  it("is told so when the whole partition is gone", async () => {
    const loseAll = ({ simulation }: World): Promise<void> =>
      simulation.node("broker").runtime().fileSystem.removeDirectory("/data/t-0");
    for (const offset of [0, COUNT - 1]) {
      const { answer } = await fetchAfterLoss(loseAll, offset);
      expect(answer?.errorCode).toBe(PARTITION_QUARANTINED);
    }
  });
});

it("a quarantined log is a stall in the broker's health", async () => {
  const loseNewest = async (world: World): Promise<void> => {
    world.simulation.node("broker").disk.loseFile(segments(world).at(-1) ?? "");
  };
  const { problems, stalls } = await fetchAfterLoss(loseNewest, 0);
  expect(stalls).toEqual([expect.stringMatching(/t-0.*quarantined/)]);
  expect(problems).toEqual([
    { code: "stalled", severity: "warning", message: expect.stringContaining(stalls[0]) },
  ]);
});
