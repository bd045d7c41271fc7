// Nodes die, lose power and connections, and the voters change, while commands come in everywhere. Whatever was answered must be
// there in the end, and all nodes must have the same.

import { isMillraceError } from "@millrace/protocol";
import { expect, it } from "vitest";
import { newTopic, QuorumWorld } from "../test-support/quorum-world.js";

const SEEDS = Number(process.env["MILLRACE_QUORUM_SEEDS"] ?? 3);
const FIRST_SEED = Number(process.env["MILLRACE_QUORUM_SEED"] ?? 1);
const STORM_MS = 8_000;

function ignoreRefusal(error: unknown): void {
  if (!isMillraceError(error)) {
    throw error;
  }
}

async function storm(world: QuorumWorld, count: number): Promise<readonly string[]> {
  const { simulation } = world;
  const { random } = simulation;
  const snapshots = { maxRecordBytesBetweenSnapshots: 500 + random.below(5_000) };
  const acknowledged: string[] = [];
  const endMs = simulation.nowMs + STORM_MS;
  const isOver = (): boolean => simulation.nowMs >= endMs;
  const client = async (name: string): Promise<void> => {
    for (let number = 0; !isOver(); number++) {
      const controller = world.nodes.get(random.below(count))?.controller;
      const topic = `${name}-${number}`;
      // A process that dies never answers.
      const answer = controller?.submit("createTopics", newTopic(topic)).then(([created]) => {
        if (created?.error === "NONE") {
          acknowledged.push(topic);
        }
      }, ignoreRefusal);
      await Promise.race([answer, simulation.sleep(300)]);
      await simulation.sleep(random.below(50));
    }
  };
  const faults = async (): Promise<void> => {
    const starting = new Set<number>();
    while (!isOver()) {
      await simulation.sleep(random.below(1_500));
      const nodeId = random.below(count);
      const kind = random.below(6);
      if (kind === 0) {
        const [one, other] = [nodeId, (nodeId + 1) % count].sort();
        world.cuts.add(random.below(2) === 0 ? `${nodeId}` : `${one}-${other}`);
      } else if (kind === 1) {
        world.cuts.clear();
        world.delaysMs.clear();
      } else if (kind === 2) {
        world.delaysMs.set(nodeId, random.below(5_000));
      } else if (kind === 3 && world.nodes.has(nodeId)) {
        const first = random.below(count);
        const voterIds = [0, 1, 2].map((index) => (first + index) % count);
        world.alterVoters(nodeId, voterIds).catch(ignoreRefusal);
      } else if (world.nodes.has(nodeId)) {
        world.kill(nodeId, { powerLoss: random.below(2) === 0 });
        starting.add(nodeId);
        void simulation.sleep(random.below(3_000)).then(async () => {
          await world.start(nodeId, snapshots);
          starting.delete(nodeId);
        });
      }
    }
    world.cuts.clear();
    world.delaysMs.clear();
    await world.until(() => starting.size === 0);
  };
  await Promise.all([client("a"), client("b"), faults()]);
  return acknowledged;
}

it.each(Array.from({ length: SEEDS }, (_, index) => FIRST_SEED + index))(
  "what was answered is there after a storm (seed %i)",
  (seed) =>
    QuorumWorld.run(async (world) => {
      const count = 3 + (seed % 3);
      await world.found(count);
      await world.until(() => world.controller(2).quorum.voters.length === 3);
      const acknowledged = await storm(world, count);
      expect(acknowledged.length).toBeGreaterThan(10);
      const controllers = [...world.nodes.values()].map(({ controller }) => controller);
      expect(controllers).toHaveLength(count);
      // Delayed messages are still on their way.
      await world.simulation.sleep(8_000);
      await controllers[0]?.submit("createTopics", newTopic("last"));
      await world.until(() => controllers.every(({ image }) => image.topicsByName.has("last")));
      await Promise.all(controllers.map((controller) => controller.whenReady()));
      await world.simulation.sleep(3_000);
      const [first] = controllers;
      for (const controller of controllers) {
        const { image } = controller;
        const missing = acknowledged.filter((topic) => !image.topicsByName.has(topic));
        expect(missing).toEqual([]);
        expect(image).toEqual(first?.image);
      }
    }, seed),
);
