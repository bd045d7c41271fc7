import { createAbortController } from "@millrace/runtime";
import { describe, expect, it } from "vitest";
import { applyRecord } from "../image/apply.js";
import { freezeImage, imageRecords } from "../image/image-records.js";
import { emptyImage } from "../image/metadata-image.js";
import { recoverQuorum } from "../recover.js";
import { newTopic, QuorumWorld } from "../test-support/quorum-world.js";

const voterIds = (world: QuorumWorld, nodeId: number): number[] =>
  world
    .controller(nodeId)
    .quorum.voters.map((voter) => voter.nodeId)
    .sort();

/** Three voters that know each other. */
async function three(world: QuorumWorld): Promise<void> {
  await world.found(3);
  await world.until(() => [0, 1, 2].every((nodeId) => voterIds(world, nodeId).length === 3));
}

const topicsOn = (world: QuorumWorld, nodeId: number): string[] =>
  [...world.controller(nodeId).image.topicsByName.keys()].sort();

describe("the voters", () => {
  it("are one until three brokers are there, and then three at once", () =>
    QuorumWorld.run(async (world) => {
      const seen = new Set<string>();
      await world.found(2);
      world.controller(0).subscribe(() => seen.add(voterIds(world, 0).join()));
      await world.simulation.sleep(5_000);
      expect(voterIds(world, 0)).toEqual([0]);
      await world.start(2);
      await world.register(2);
      await world.until(() => voterIds(world, 2).length === 3);
      expect([...seen].sort()).toEqual(["0", "0,1,2"]);
    }));

  it("let any of them die, the first included", () =>
    QuorumWorld.run(async (world) => {
      await three(world);
      await world.controller(1).submit("createTopics", newTopic("a"));
      for (const nodeId of [0, 1, 2]) {
        world.kill(nodeId, { powerLoss: true });
        const [one = 0, other = 0] = [0, 1, 2].filter((each) => each !== nodeId);
        await world.controller(one).submit("createTopics", newTopic(`without-${nodeId}`));
        await world.controller(other).submit("createTopics", newTopic(`and-${nodeId}`));
        await world.start(nodeId);
        await world.register(nodeId);
        expect(topicsOn(world, nodeId)).toContain(`and-${nodeId}`);
      }
      await world.until(() => topicsOn(world, 0).length === 7 && topicsOn(world, 1).length === 7);
    }));

  it("give a command to the leader from wherever it comes, and wait for one", () =>
    QuorumWorld.run(async (world) => {
      await three(world);
      world.kill(world.controller(0).controllerId);
      const nodes = [...world.nodes.keys()];
      // No other has been elected yet.
      await Promise.all(
        nodes.map((nodeId) =>
          world.controller(nodeId).submit("createTopics", newTopic(`from-${nodeId}`)),
        ),
      );
      for (const nodeId of nodes) {
        await world.until(() => topicsOn(world, nodeId).length === 2);
      }
    }));

  it("hand over in one election, whatever is asked of them meanwhile", () =>
    QuorumWorld.run(async (world) => {
      await three(world);
      const { controllerId, quorum } = world.controller(0);
      const other = (controllerId + 1) % 3;
      const commands = Array.from({ length: 100 }, async (_, index) => {
        await world.simulation.sleep(index);
        await world.controller(other).submit("createTopics", newTopic(`t-${index}`));
      });
      await world.controller(controllerId).resign();
      await Promise.all(commands);
      expect(world.controller(other).quorum.term).toBe(quorum.term + 1);
      expect(topicsOn(world, other)).toHaveLength(100);
    }));

  it("refuse what a minority asks for, and take it when the others are back", () =>
    QuorumWorld.run(async (world) => {
      await three(world);
      world.kill(1);
      world.kill(2);
      const before = topicsOn(world, 0);
      await expect(
        world.controller(0).submit("createTopics", newTopic("lonely")),
      ).rejects.toMatchObject({ retriable: true });
      expect(topicsOn(world, 0)).toEqual(before);
      await world.start(1);
      await world.controller(0).submit("createTopics", newTopic("together"));
      expect(topicsOn(world, 0)).toContain("together");
    }));

  it("become five and three again when an operator wants it, and decide all the while", () =>
    QuorumWorld.run(async (world) => {
      await world.found(5);
      await world.until(() => voterIds(world, 0).length === 3);
      const change = async (nodeIds: readonly number[]): Promise<void> => {
        await world.alterVoters(4, nodeIds);
        await world.until(() =>
          nodeIds.every((nodeId) => voterIds(world, nodeId).join() === nodeIds.join()),
        );
      };
      await change([0, 1, 2, 3, 4]);
      world.kill(0);
      world.kill(1);
      await world.controller(2).submit("createTopics", newTopic("without-two"));
      for (const nodeId of [0, 1]) {
        await world.start(nodeId);
        await world.register(nodeId);
      }
      await change([2, 3, 4]);
      world.kill(0);
      world.kill(1);
      world.kill(2);
      await world.controller(3).submit("createTopics", newTopic("two-of-three"));
      expect(topicsOn(world, 3)).toEqual(["two-of-three", "without-two"]);
    }));

  it("are replaced when their disk is new, and when they are removed", () =>
    QuorumWorld.run(async (world) => {
      await three(world);
      await world.start(3);
      await world.register(3);
      const before = world.controller(3).quorum.voters;
      expect(before).toHaveLength(3);
      world.kill(0);
      world.simulation.node("node-0").disk.wipe();
      // Its successor would join as a new member.
      const nodeId = 1;
      await world.controller(nodeId).submit("drainBroker", { nodeId: 0, isDraining: true });
      await world.until(() => voterIds(world, 3).join() === "1,2,3");
      await world.controller(2).submit("createTopics", newTopic("t"));
    }));

  it("stay three during a drain while the successor restarts, so that a disk may still be lost", () =>
    QuorumWorld.run(async (world) => {
      await three(world);
      await world.start(3);
      await world.register(3);
      await world.fence(3);
      await world.controller(0).submit("drainBroker", { nodeId: 1, isDraining: true });
      await world.simulation.sleep(60_000);
      expect(voterIds(world, 0)).toEqual([0, 1, 2]);
      world.kill(0);
      world.simulation.node("node-0").disk.wipe();
      await world.controller(2).submit("createTopics", newTopic("t"));
      expect(topicsOn(world, 2)).toEqual(["t"]);
    }));

  it("become fewer during a drain once the only successor counts as dead", () =>
    QuorumWorld.run(async (world) => {
      await three(world);
      await world.start(3);
      await world.register(3);
      await world.fence(3);
      await world.simulation.sleep(890_000);
      await world.controller(0).submit("drainBroker", { nodeId: 1, isDraining: true });
      await world.simulation.sleep(5_000);
      expect(voterIds(world, 0)).toEqual([0, 1, 2]);
      await world.simulation.sleep(10_000);
      expect(voterIds(world, 0)).toEqual([0]);
    }));

  it("stay five when the disk of one is replaced", () =>
    QuorumWorld.run(async (world) => {
      await world.found(5);
      await world.until(() => voterIds(world, 0).length === 3);
      await world.alterVoters(0, [0, 1, 2, 3, 4]);
      await world.fence(4);
      world.simulation.node("node-4").disk.wipe();
      await world.start(4);
      await world.register(4);
      await world.simulation.sleep(5_000);
      const { directoryId } = world.nodes.get(4)?.logs ?? {};
      expect(world.controller(0).quorum.voters).toHaveLength(5);
      expect(world.controller(0).quorum.voters).toContainEqual(
        expect.objectContaining({ nodeId: 4, directoryId }),
      );
    }));

  it("are told to a node whose disk was set back to the time when it decided alone", () =>
    QuorumWorld.run(async (world) => {
      await world.found(2);
      const { disk } = world.simulation.node("node-0");
      const image = disk.snapshot();
      await world.start(2);
      await world.register(2);
      await world.until(() => [0, 1, 2].every((nodeId) => voterIds(world, nodeId).length === 3));
      world.kill(0);
      disk.restore(image);
      await world.controller(1).submit("createTopics", newTopic("t"));
      const again = await world.start(0);
      await again.whenReady();
      expect(topicsOn(world, 0)).toEqual(["t"]);
      expect(voterIds(world, 0)).toEqual([0, 1, 2]);
    }));

  it("do not take for committed what they have from a leader that is gone, though no election has been", () =>
    QuorumWorld.run(async (world) => {
      await three(world);
      const endOffset = (): number =>
        world.nodes.get(1)?.logs.getLog("__cluster_metadata", 0)?.writtenOffset ?? 0;
      const before = endOffset();
      world.kill(2);
      world
        .controller(0)
        .submit("createTopics", newTopic("t"))
        .catch(() => undefined);
      while (endOffset() === before) {
        await world.simulation.sleep(0.1);
      }
      world.kill(0);
      world.kill(1);
      await world.start(1);
      expect(endOffset()).toBeGreaterThan(before);
      expect(topicsOn(world, 1)).toEqual([]);
    }));
});

describe("a voter that is removed", () => {
  /** Node 0 leads, nodes 1 and 2 vote too, and node 3 can replace one. */
  async function four(world: QuorumWorld): Promise<void> {
    await three(world);
    await world.start(3);
    await world.register(3);
  }

  /**
   * Returns how long two commands through the node take, or 30 seconds if they hang. An earlier fetch
   * that is still open would bring the first one's records.
   */
  async function commandsMs(world: QuorumWorld, nodeId: number): Promise<number> {
    const { simulation } = world;
    const startMs = simulation.nowMs;
    const commands = async (): Promise<void> => {
      for (const name of ["a", "b"]) {
        await world.controller(nodeId).submit("createTopics", newTopic(`${name}-${startMs}`));
      }
    };
    await Promise.race([commands(), simulation.sleep(30_000)]);
    return simulation.nowMs - startMs;
  }

  it("follows the metadata without a pause that would end its broker's session", () =>
    QuorumWorld.run(async (world) => {
      await four(world);
      await world.alterVoters(0, [0, 1, 3]);
      const endMs = world.simulation.nowMs + 6_000;
      while (world.simulation.nowMs < endMs) {
        expect(await commandsMs(world, 2)).toBeLessThan(700);
        await world.simulation.sleep(100);
      }
      expect(voterIds(world, 2)).toEqual([0, 1, 3]);
    }));

  it("keeps its controller while no metadata are written", () =>
    QuorumWorld.run(async (world) => {
      await four(world);
      await world.alterVoters(0, [0, 1, 3]);
      await world.simulation.sleep(3_000);
      expect(await commandsMs(world, 2)).toBeLessThan(100);
    }));

  it("does not wait for more when its leader's last messages arrive late", () =>
    QuorumWorld.run(async (world) => {
      await four(world);
      world.delaysMs.set(2, 8_000);
      await world.simulation.sleep(500);
      await world.alterVoters(0, [0, 1, 3]);
      await world.simulation.sleep(12_000);
      expect(voterIds(world, 2)).toEqual([0, 1, 3]);
      expect(await commandsMs(world, 2)).toBeLessThan(100);
    }));
});

describe("a node that decides alone by its own disk", () => {
  /** Disks of the time when node 0 alone decided; now there are three voters, and a topic. */
  async function setBack(world: QuorumWorld, whenThereWere: number): Promise<void> {
    await world.found(whenThereWere);
    const { disk } = world.simulation.node("node-0");
    const image = disk.snapshot();
    for (let nodeId = whenThereWere; nodeId < 3; nodeId++) {
      await world.start(nodeId);
      await world.register(nodeId);
    }
    await world.until(() => [0, 1, 2].every((nodeId) => voterIds(world, nodeId).length === 3));
    await world.controller(1).submit("createTopics", newTopic("t"));
    for (const nodeId of [0, 1, 2]) {
      world.kill(nodeId);
    }
    disk.restore(image);
  }

  it("begins at once when it never had company", () =>
    QuorumWorld.run(async (world) => {
      await world.found(1);
      world.kill(0);
      const { clock } = world.simulation.node("node-0").runtime();
      const startMs = clock.monotonicMs();
      await world.start(0);
      expect(clock.monotonicMs() - startMs).toBeLessThan(100);
    }));

  it("waits for the others, however long they are away", () =>
    QuorumWorld.run(async (world) => {
      await setBack(world, 2);
      const starting = world.start(0);
      await world.simulation.sleep(60_000);
      expect(world.nodes.has(0)).toBe(false);
      await Promise.all([world.start(1), world.start(2)]);
      const controller = await starting;
      await controller.whenReady();
      expect(topicsOn(world, 0)).toEqual(["t"]);
      expect(voterIds(world, 0)).toEqual([0, 1, 2]);
    }));

  it("does not take the word of others who elect no leader for their consent", () =>
    QuorumWorld.run(async (world) => {
      await setBack(world, 2);
      await world.start(1);
      const starting = world.start(0);
      await world.simulation.sleep(60_000);
      expect(world.nodes.has(0)).toBe(false);
      await world.start(2);
      await (await starting).whenReady();
      expect(topicsOn(world, 0)).toEqual(["t"]);
    }));

  it("learns from others of which its disk knows nothing", () =>
    QuorumWorld.run(async (world) => {
      await setBack(world, 1);
      await Promise.all([world.start(1), world.start(2)]);
      await (await world.start(0)).whenReady();
      expect(topicsOn(world, 0)).toEqual(["t"]);
    }));

  it("gets back from the second of two brokers what its disk lost", () =>
    QuorumWorld.run(async (world) => {
      await world.found(2);
      const { disk } = world.simulation.node("node-0");
      const image = disk.snapshot();
      await world.stop(0);
      await world.start(0);
      await world.controller(1).submit("createTopics", newTopic("t"));
      world.kill(0);
      disk.restore(image);
      await world.start(0);
      await world.controller(1).submit("createTopics", newTopic("u"));
      expect(topicsOn(world, 0)).toEqual(["t", "u"]);
      expect(topicsOn(world, 1)).toEqual(["t", "u"]);
    }));

  it("begins without the others when an operator has given them up", () =>
    QuorumWorld.run(async (world) => {
      await world.found(2);
      world.kill(0);
      world.kill(1);
      const runtime = world.simulation.node("node-0").runtime();
      await recoverQuorum({ runtime, path: "/data", apply: true });
      for (const name of ["t", "u"]) {
        await world.start(0);
        await world.register(0);
        await world.controller(0).submit("createTopics", newTopic(name));
        world.kill(0);
      }
    }));

  it("ends its wait when the start is called off", () =>
    QuorumWorld.run(async (world) => {
      await world.found(2);
      world.kill(0);
      world.kill(1);
      const calledOff = createAbortController();
      const starting = world.start(0, { signal: calledOff.signal });
      await world.simulation.sleep(1_000);
      calledOff.abort(new Error("called off"));
      await expect(starting).rejects.toThrow("called off");
    }));

  it("does not decide when its log was cut to before it had company", () =>
    QuorumWorld.run(async (world) => {
      const file = "/data/__cluster_metadata-0/00000000000000000000.log";
      const { disk } = world.simulation.node("node-0");
      await world.found(1);
      const { length } = disk.peek(file);
      await world.start(1);
      await world.register(1);
      await world.start(2);
      await world.register(2);
      await world.until(() => [0, 1, 2].every((nodeId) => voterIds(world, nodeId).length === 3));
      for (const nodeId of [0, 1, 2]) {
        world.kill(nodeId);
      }
      disk.plant(file, disk.peek(file).slice(0, length));
      disk.loseFile("/data/recovery-point-offset-checkpoint");
      const waited = world.simulation.sleep(180_000).then(() => "waits");
      expect(await Promise.race([world.start(0), waited])).toBe("waits");
      world.kill(0);
      await Promise.all([world.start(1), world.start(2)]);
      await world.start(0);
      await world.controller(1).submit("createTopics", newTopic("t"));
      await world.until(() => topicsOn(world, 0).length === 1);
    }));
});

it("voters on old copies of their disks repeat no term of an absent voter", () =>
  QuorumWorld.run(async (world) => {
    const diskOf = (nodeId: number) => world.simulation.node(`node-${nodeId}`).disk;
    const runWith = async (nodeIds: number[], topic: string) => {
      await Promise.all(nodeIds.map((nodeId) => world.start(nodeId)));
      await world.simulation.sleep(5_000);
      await world.controller(1).submit("createTopics", newTopic(topic));
      await world.simulation.sleep(1_000);
    };
    await three(world);
    for (const nodeId of [0, 1, 2]) {
      world.kill(nodeId);
    }
    const old = diskOf(1).snapshot();
    await runWith([0, 1], "lost");
    world.kill(0);
    world.kill(1);
    diskOf(1).restore(old);
    await runWith([1, 2], "kept");
    await world.start(0);
    await world.simulation.sleep(10_000);
    // A voter that must give up committed entries stops, and does that at its next start.
    for (const nodeId of [0, 1, 2]) {
      world.kill(nodeId);
    }
    await runWith([0, 1, 2], "later");
    expect(topicsOn(world, 1)).toContain("later");
    expect([topicsOn(world, 0), topicsOn(world, 2)]).toEqual(
      [1, 1].map((id) => topicsOn(world, id)),
    );
  }));

describe("a voter whose metadata are damaged", () => {
  const metadata = "/data/__cluster_metadata-0";

  function damage(world: QuorumWorld, nodeId: number): void {
    const { disk } = world.simulation.node(`node-${nodeId}`);
    // In the first records: neither the end of the log nor its name says anything.
    disk.flipBit(`${metadata}/00000000000000000000.log`, 8 * 100);
  }

  it.each([0, 1, 2])("gets them from the others, and then counts again: node %d", (nodeId) =>
    QuorumWorld.run(async (world) => {
      await three(world);
      await world.controller(1).submit("createTopics", newTopic("a"));
      await world.stop(nodeId);
      damage(world, nodeId);
      await world.start(nodeId);
      // It comes with a new term, so the others elect their leader again.
      await world.simulation.sleep(5_000);
      await world.register(nodeId);
      expect(world.controller(nodeId).quorum.voters).toHaveLength(3);
      await world.controller(nodeId).submit("createTopics", newTopic("b"));
      // Now its vote is needed.
      world.kill((nodeId + 1) % 3, { powerLoss: true });
      await world.controller(nodeId).submit("createTopics", newTopic("c"));
      expect(topicsOn(world, nodeId)).toEqual(["a", "b", "c"]);
    }),
  );

  it("gets them also when all that is left can be read, because nothing says how long the log was", () =>
    QuorumWorld.run(async (world) => {
      await three(world);
      await world.controller(1).submit("createTopics", newTopic("a"));
      world.kill(0);
      const { disk } = world.simulation.node("node-0");
      const file = `${metadata}/00000000000000000000.log`;
      disk.plant(file, disk.peek(file).slice(0, -10));
      disk.plant(`${metadata}/quarantined`, new TextEncoder().encode("damage was found\n"));
      disk.loseFile("/data/recovery-point-offset-checkpoint");
      await world.start(0);
      await world.until(() => topicsOn(world, 0).length === 1);
    }));

  it("goes on with that after a power cut", () =>
    QuorumWorld.run(async (world) => {
      await three(world);
      await world.controller(1).submit("createTopics", newTopic("a"));
      await world.stop(0);
      damage(world, 0);
      await world.start(0);
      world.kill(0, { powerLoss: true });
      // It may not take itself for the founder of a new cluster.
      await world.start(0);
      await world.controller(0).whenReady();
      expect(topicsOn(world, 0)).toEqual(["a"]);
      expect(voterIds(world, 0)).toEqual([0, 1, 2]);
    }));

  it("changes nothing while no others decide, and waits for them", () =>
    QuorumWorld.run(async (world) => {
      await three(world);
      await world.controller(1).submit("createTopics", newTopic("a"));
      for (const nodeId of [0, 1, 2]) {
        await world.stop(nodeId);
      }
      damage(world, 0);
      const read = (): Promise<Uint8Array> =>
        world.simulation
          .node("node-0")
          .runtime()
          .fileSystem.readFile(`${metadata}/00000000000000000000.log`);
      const before = await read();
      await world.start(1);
      const started = world.start(0);
      await world.simulation.sleep(180_000);
      expect([world.nodes.get(0)?.controller.image.topicsById.size, await read()]).toEqual([
        undefined,
        before,
      ]);
      await world.start(2);
      await started;
      await world.until(() => topicsOn(world, 0).length === 1);
    }));

  it("has the only copy when it is alone", () =>
    QuorumWorld.run(async (world) => {
      await world.found(1);
      await world.stop(0);
      damage(world, 0);
      await expect(world.start(0)).rejects.toMatchObject({ code: "CORRUPT_MESSAGE" });
    }));
});

describe("a lost majority", () => {
  it("is given up by an operator, and the survivor goes on with what it has", () =>
    QuorumWorld.run(async (world) => {
      await three(world);
      await world.controller(1).submit("createTopics", newTopic("t"));
      await world.until(() => topicsOn(world, 2).length === 1);
      const survivor = world.simulation.node("node-2");
      for (const nodeId of [0, 1, 2]) {
        world.kill(nodeId);
      }
      const options = { runtime: survivor.runtime(), path: "/data" };
      const plan = await recoverQuorum({ ...options, apply: false });
      expect(plan).toMatchObject({ nodeId: 2, voters: [0, 1, 2], topicCount: 1, isApplied: false });
      const stuck = await world.start(2);
      await expect(stuck.submit("createTopics", newTopic("no"))).rejects.toThrow(/majority/);
      await world.stop(2);
      expect(await recoverQuorum({ ...options, apply: true })).toMatchObject({ isApplied: true });
      await world.start(2);
      await world.register(2);
      await world.controller(2).submit("createTopics", newTopic("u"));
      expect(topicsOn(world, 2)).toEqual(["t", "u"]);
      expect(voterIds(world, 2)).toEqual([2]);
    }));

  it("does not come back as voters that are not heard: the survivor still decides after a while", () =>
    QuorumWorld.run(async (world) => {
      await three(world);
      // All three are there, as far as the metadata say.
      for (const nodeId of [0, 1, 2]) {
        world.kill(nodeId);
      }
      const runtime = world.simulation.node("node-2").runtime();
      await recoverQuorum({ runtime, path: "/data", apply: true });
      await world.start(2);
      await world.register(2);
      await world.simulation.sleep(5_000);
      await world.controller(2).submit("createTopics", newTopic("t"));
      expect(voterIds(world, 2)).toEqual([2]);
    }));

  it("may be the first of two brokers", () =>
    QuorumWorld.run(async (world) => {
      await world.found(2);
      await world.controller(1).submit("createTopics", newTopic("t"));
      world.kill(0);
      await world.stop(1);
      const runtime = world.simulation.node("node-1").runtime();
      await recoverQuorum({ runtime, path: "/data", apply: true });
      await world.start(1);
      await world.register(1);
      await world.controller(1).submit("createTopics", newTopic("u"));
      expect(topicsOn(world, 1)).toEqual(["t", "u"]);
    }));
});

describe("a node that is no voter", () => {
  it("has what a command did when the command is answered, and goes on after a restart", () =>
    QuorumWorld.run(async (world) => {
      await world.found(2);
      const observer = world.controller(1);
      const [created] = await observer.submit("createTopics", newTopic("a"));
      expect(observer.image.topicsByName.get("a")?.topicId).toBe(created?.topicId);
      await expect(
        observer.submit("brokerHeartbeat", { nodeId: 7, brokerEpoch: 0 }),
      ).rejects.toMatchObject({ code: "STALE_BROKER_EPOCH" });
      const endOffset = world.nodes.get(1)?.logs.getLog("__cluster_metadata", 0)?.logEndOffset;
      await world.stop(1);
      await world.controller(0).submit("createTopics", newTopic("b"));
      await world.controller(0).submit("deleteTopics", { names: ["a"], topicIds: [] });
      world.fetched.length = 0;
      world.cuts.add("1");
      const again = await world.start(1);
      expect(topicsOn(world, 1)).toEqual(["a"]);
      await world.simulation.sleep(2_000);
      world.cuts.clear();
      await again.submit("createTopics", newTopic("c"));
      expect(again.image).toEqual(world.controller(0).image);
      expect(again.replayedRemovals.size).toBe(1);
      expect(world.fetched[0]).toBe(endOffset);
    }));

  it("reports a stall while a command waits for records that do not arrive", () =>
    QuorumWorld.run(async (world) => {
      await world.found(2);
      const stalled = () => world.nodes.get(1)?.stalls.list();
      world.fetchDelayMs = 20_000;
      const command = world.controller(1).submit("createTopics", newTopic("a"));
      await world.simulation.sleep(10_000);
      expect(stalled()).toMatchObject([
        { operation: "catching up with the controller's metadata" },
      ]);
      world.fetchDelayMs = 0;
      await command;
      expect(stalled()).toEqual([]);
    }));

  it("takes a snapshot where the log is gone, and tells the difference as records", () =>
    QuorumWorld.run(async (world) => {
      const controller = await world.start(0, { maxRecordBytesBetweenSnapshots: 2_000 });
      await world.register(0);
      const observer = await world.start(1);
      await world.register(1);
      for (const name of ["kept", "altered", "removed", "replaced"]) {
        await observer.submit("createTopics", newTopic(name));
      }
      world.cuts.add("1");
      const heard = emptyImage();
      for (const record of imageRecords(freezeImage(observer.image))) {
        applyRecord(heard, record);
      }
      observer.subscribe((records) => {
        for (const record of records) {
          applyRecord(heard, record);
        }
      });
      await controller.submit("deleteTopics", { names: ["removed", "replaced"], topicIds: [] });
      await controller.submit("createTopics", newTopic("replaced"));
      await controller.submit("createPartitions", {
        topics: [{ name: "altered", totalCount: 3 }],
        validateOnly: false,
      });
      for (let index = 0; index < 60; index++) {
        await controller.submit("createTopics", newTopic(`more-${index}`));
      }
      await world.register(0);
      await controller.submit("allocateProducerIds", { nodeId: 0 });
      world.cuts.clear();
      await observer.whenReady();
      expect(observer.image).toEqual(controller.image);
      expect(heard).toEqual(controller.image);
      expect(observer.replayedRemovals.size).toBe(2);
      const log = world.nodes.get(1)?.logs.getLog("__cluster_metadata", 0);
      expect(log?.logStartOffset).toBeGreaterThan(0);
      await world.stop(1);
      expect((await world.start(1)).image).toEqual(controller.image);
    }));

  it("takes snapshots of its own", () =>
    QuorumWorld.run(async (world) => {
      await world.found(1);
      const observer = await world.start(1, { maxRecordBytesBetweenSnapshots: 2_000 });
      for (let index = 0; index < 40; index++) {
        await observer.submit("createTopics", newTopic(`t-${index}`));
      }
      await world.stop(1);
      const paths = world.simulation.node("node-1").disk.paths();
      expect(paths.filter((path) => path.endsWith(".checkpoint"))).toHaveLength(2);
    }));

  it("fetches everything again when its own copy is damaged", () =>
    QuorumWorld.run(async (world) => {
      await world.found(2);
      await world.controller(1).submit("createTopics", newTopic("t"));
      const logs = world.nodes.get(1)?.logs;
      await world.controller(1).close();
      await logs?.getLog("__cluster_metadata", 0)?.truncateFullyAndStartAt(1);
      await world.stop(1);
      const again = await world.start(1);
      await again.whenReady();
      expect(again.image).toEqual(world.controller(0).image);
    }));

  it("tells the controller which epoch its disk knows, so that a disk that was set back is noticed", () =>
    QuorumWorld.run(async (world) => {
      await world.found(2);
      const { brokerEpoch } = world.controller(1).image.brokers.get(1) ?? {};
      await world.stop(1);
      await world.start(1);
      let sent: unknown;
      const { link } = world.controller(0);
      const submit = link.submit.bind(link);
      link.submit = (name, request) => {
        sent ??= request;
        return submit(name, request);
      };
      await world.register(1);
      expect(sent).toMatchObject({ previousBrokerEpoch: brokerEpoch });
    }));
});

it("drops the entries that a deposed leader's disk had not written yet", () =>
  QuorumWorld.run(async (world) => {
    await three(world);
    const { disk } = world.simulation.node("node-0");
    await world.simulation.sleep(1_000);
    disk.delaySyncs(2_000);
    const submit = (name) =>
      world
        .controller(0)
        .submit("createTopics", newTopic(name))
        .catch(() => undefined);
    // The next write waits behind this one's sync.
    void submit("first");
    await world.simulation.sleep(100);
    disk.delaySyncs(0);
    void submit("lost");
    await world.simulation.sleep(100);
    void world.controller(0).resign();
    await world.until(() => world.controller(1).controllerId > 0);
    for (const name of ["kept", "kept-too"]) {
      await world.controller(1).submit("createTopics", newTopic(name));
    }
    await world.simulation.sleep(5_000);
    expect(topicsOn(world, 0)).toEqual(topicsOn(world, 1));
  }));

it("confirms no entry after a truncation has failed", () =>
  QuorumWorld.run(async (world) => {
    await three(world);
    const [log] = world.nodes.get(0).logs.logs();
    await world.simulation.sleep(1_000);
    const commonEnd = log.logEndOffset;
    log.truncateTo = () => Promise.reject(new Error("the log is damaged"));
    world.cuts.add("0");
    void world
      .controller(0)
      .submit("createTopics", newTopic("lost"))
      .catch(() => undefined);
    await world.until(() => world.controller(1).controllerId > 0);
    await world.controller(1).submit("createTopics", newTopic("kept"));
    world.cuts.clear();
    await world.simulation.sleep(5_000);
    const { progress } = world.controller(world.controller(1).controllerId).quorum;
    expect(progress.find(({ nodeId }) => nodeId === 0).matchedOffset).toBeLessThanOrEqual(
      commonEnd,
    );
  }));
