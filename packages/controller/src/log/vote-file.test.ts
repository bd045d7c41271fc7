import { createSimRuntime } from "@millrace/simulation";
import { VOTE_FILE } from "@millrace/storage";
import { describe, expect, it } from "vitest";
import { VoteFile } from "./vote-file.js";

const voter = { nodeId: 2, directoryId: "0194f3a2-5c1e-7b3a-9d42-0123456789ab" };
const PATH = `/data/${VOTE_FILE}`;

function simulated(body: (world: ReturnType<typeof createSimRuntime>) => Promise<void>) {
  const world = createSimRuntime();
  return world.simulation.run(async () => {
    await world.runtime.fileSystem.createDirectory("/data");
    await world.runtime.fileSystem.syncDirectory("/");
    await body(world);
  });
}

const reopen = async ({ node }: ReturnType<typeof createSimRuntime>): Promise<VoteFile> =>
  await VoteFile.open(node.runtime().fileSystem, "/data");

describe("the file of terms and votes", () => {
  it("knows after a power cut what was stored last, and nothing before the first time (nats-server#7567)", () =>
    simulated(async (world) => {
      const votes = await reopen(world);
      expect(votes.state).toBeUndefined();
      await Promise.all([
        votes.store({ term: 4, votedFor: null }),
        votes.store({ term: 4, votedFor: voter }),
        votes.store({ term: 7, votedFor: voter }),
      ]);
      world.node.crash({ powerLoss: true });
      expect((await reopen(world)).state).toEqual({ term: 7, votedFor: voter });
    }));

  it("knows that the log was lost until it is told otherwise", () =>
    simulated(async (world) => {
      const votes = await reopen(world);
      const state = { term: 5, votedFor: voter, hasLostLog: true };
      await votes.store(state);
      expect((await reopen(world)).state).toEqual(state);
      await votes.store({ term: 5, votedFor: voter });
      expect((await reopen(world)).state).toEqual({ term: 5, votedFor: voter });
    }));

  it("has the state before or the one after, wherever the power goes", () =>
    simulated(async (world) => {
      let term = 0;
      for (let operation = 0; operation < 12; operation++) {
        const votes = await reopen(world);
        expect(votes.state?.term ?? 0).toBeGreaterThanOrEqual(term - 1);
        term = votes.state?.term ?? 0;
        world.node.crashAtOperation(operation % 4, { powerLoss: true });
        const stored = votes.store({ term: term + 1, votedFor: null }).then(
          () => true,
          () => false,
        );
        if (await Promise.race([stored, world.simulation.sleep(1_000).then(() => false)])) {
          term += 1;
        }
        world.node.crash({ powerLoss: true });
      }
      expect(term).toBeGreaterThan(1);
    }));

  it("takes no new space, so that a node with a full disk can vote", () =>
    simulated(async (world) => {
      const votes = await reopen(world);
      await votes.store({ term: 1, votedFor: null });
      await votes.store({ term: 2, votedFor: null });
      const { disk } = world.node;
      disk.setCapacity(disk.usedBytes);
      await votes.store({ term: 3, votedFor: voter });
      await votes.store({ term: 4, votedFor: voter });
      expect((await reopen(world)).state?.term).toBe(4);
    }));

  it("goes on with the older state when the newer one is torn, and refuses to guess when both are", () =>
    simulated(async (world) => {
      const votes = await reopen(world);
      await votes.store({ term: 1, votedFor: null });
      await votes.store({ term: 2, votedFor: null });
      await votes.close();
      const { disk } = world.node;
      disk.flipBit(PATH, 4096 * 8 + 100);
      expect((await reopen(world)).state?.term).toBe(1);
      disk.flipBit(PATH, 100);
      await expect(reopen(world)).rejects.toMatchObject({ code: "KAFKA_STORAGE_ERROR" });
    }));
});
