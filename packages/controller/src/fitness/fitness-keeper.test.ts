import { silentLogger } from "@millrace/runtime";
import { describe, expect, it } from "vitest";
import { TestCluster } from "../test-support/cluster.js";
import { FitnessKeeper } from "./fitness-keeper.js";

const BEAT_MS = 500;
const quick = { pendingMs: 0, longestMs: 8, syncMs: 2, slowForMs: 0 };
const stalled = { ...quick, pendingMs: 4_000, longestMs: 4_000 };

/** Three voters of this release, of which node 0 is the controller. */
class Scene {
  cluster = TestCluster.of(3);
  handOvers = 0;
  keeper = new FitnessKeeper({
    runtime: { clock: { monotonicMs: () => this.cluster.nowMs }, logger: silentLogger },
    nodeId: 0,
    faultTimeoutMs: 3_000,
    image: () => this.cluster.image,
    setFault: async (request) => {
      this.cluster.run("setFault", request);
      this.keeper.observe();
    },
    handOver: () => this.handOvers++,
  });

  constructor() {
    const { image } = this.cluster;
    image.voters = [...image.brokers.values()];
    this.keeper.begin();
  }

  faultOf(nodeId) {
    return this.cluster.image.brokers.get(nodeId)?.fault?.kind;
  }

  /** Lets time pass in which the `reporting` brokers send heartbeats. */
  async pass(durationMs, disks = {}, reporting = [2, 1, 0]) {
    for (let leftMs = durationMs; leftMs > 0; leftMs -= BEAT_MS) {
      this.cluster.nowMs += BEAT_MS;
      for (const nodeId of reporting) {
        const condition = { disk: disks[nodeId] ?? quick, links: [] };
        this.keeper.heard({ ...this.cluster.incarnation(nodeId), condition });
        await new Promise((resolve) => setImmediate(resolve));
      }
    }
  }

  /** Returns the quiet period after a fault of broker 2, in seconds. */
  async relapse() {
    await this.pass(1_000, { 2: stalled });
    await this.pass(BEAT_MS);
    const sinceMs = this.cluster.nowMs;
    while (this.faultOf(2) === "recovering") {
      await this.pass(BEAT_MS);
    }
    return (this.cluster.nowMs - sinceMs) / 1_000;
  }
}

describe("the fitness keeper", () => {
  it("doubles the quiet period with each relapse, and forgets them after a calm time", async () => {
    const scene = new Scene();
    const periods = [];
    for (let count = 0; count < 7; count++) {
      periods.push(await scene.relapse());
    }
    expect(periods).toEqual([10, 20, 40, 80, 160, 300, 300]);
    await scene.pass(900_000);
    expect(await scene.relapse()).toBe(10);
  });

  it("hands the controller's office over when its own disk hangs, but not at once after an election", async () => {
    const scene = new Scene();
    await scene.pass(2_500, { 0: stalled });
    expect(scene.handOvers).toBe(0);
    await scene.pass(1_000, { 0: stalled });
    expect(scene.handOvers).toBe(1);
  });

  it("keeps a fault after an election, until every running broker has reported", async () => {
    const scene = new Scene();
    await scene.pass(1_000, { 2: stalled });
    scene.keeper.begin();
    await scene.pass(1_000, {}, [1, 0]);
    expect(scene.faultOf(2)).toBe("stalled-disk");
    expect(scene.keeper.isLinkInDoubt(2, 1)).toBe(true);
    await scene.pass(BEAT_MS);
    expect(scene.faultOf(2)).toBe("recovering");
    expect(scene.keeper.isLinkInDoubt(2, 1)).toBe(false);
  });
});
