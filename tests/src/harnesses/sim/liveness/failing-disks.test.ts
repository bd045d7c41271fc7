// Disks that fail at once, or only for one kind of operation, under every kind of user.

import { ClusterClient } from "@millrace/client-core";
import { errorCode, RecordBatchBuilder } from "@millrace/protocol";
import { Simulation } from "@millrace/simulation";
import { describe, expect, it } from "vitest";
import { loadModules } from "../everything/load-modules.js";
import { Cluster, urlOf } from "./cluster.js";
import { checkBlame, checkProgress, checkReadiness } from "./judge.js";
import { Progress } from "./progress.js";
import { Users } from "./users.js";

async function withUsers(play, planted = {}) {
  await loadModules();
  const simulation = new Simulation({ seed: 1, maxVirtualMs: 600_000 });
  const cluster = new Cluster({ simulation, brokers: 3, planted, log: undefined });
  const progress = new Progress(() => simulation.nowMs);
  const users = new Users(cluster, progress, undefined);
  await simulation.run(async () => {
    await cluster.start();
    await users.start();
    await cluster.untilHealthy();
    const sinceMs = simulation.nowMs;
    await cluster.until("all users progress", () => progress.hasAllSince(sinceMs));
    const controller = await cluster.controller();
    const [other, witness] = cluster.members.filter((member) => member !== controller);
    progress.begin();
    await play({ cluster, controller, other, progress, simulation, witness });
    users.stop();
    for (const { machine } of cluster.members) {
      machine.disk.impair(undefined);
      machine.disk.setCapacity(Number.POSITIVE_INFINITY);
    }
    await cluster.untilHealthy();
    await cluster.until("every acknowledged record is read", () =>
      [...users.acknowledged].every((value) => users.handled.has(value)),
    );
  });
}

/** Space that the broker frees is gone at once, as if another program took it. */
const fill = (disk) => disk.setCapacity(0);

describe.each(["controller", "other"])("the disk of the %s broker", (role) => {
  it.each([
    ["is full", /^disk-full$/, (disk, simulation) => fillSlowly(simulation, disk)],
    [
      "needs 12 s for a sync",
      /^(slow|stalled)-disk$/,
      (disk) => disk.impair({ kind: "sync", delayMs: 12_000 }),
    ],
  ])("stops no user if it %s, and stays named", (_, code, inflict) =>
    withUsers(async (scene) => {
      const { cluster, progress, simulation, witness } = scene;
      const victim = scene[role];
      await inflict(victim.machine.disk, simulation);
      await simulation.sleep(8_000);
      for (let look = 0; look < 5; look++) {
        await simulation.sleep(1_500);
        expect((await cluster.problemsAt(witness))[0].code).toMatch(code);
        await checkReadiness(cluster, [victim]);
      }
      await checkBlame(cluster, [victim]);
      checkProgress(progress);
    }),
  );
});

it("sends a producer away at once if it cannot store the news of its successor", () =>
  withUsers(async ({ cluster, other, simulation }) => {
    const { partitions, topicId } = await cluster.command((_, raw) => raw.metadata.topic("jobs"));
    const partition = partitions.findIndex(({ leaderId }) => leaderId === other.nodeId);
    const endFault = other.files.inflict({ operation: "sync", effect: "hang" });
    await simulation.sleep(8_000);

    const runtime = simulation.node("late").runtime();
    const client = new ClusterClient({ runtime, bootstrap: urlOf(other) });
    const builder = new RecordBatchBuilder();
    builder.append({ key: null, value: "1", timestamp: runtime.clock.nowMs() });
    const batch = builder.build({ compute: runtime.compute });
    const target = { topicId, partition, recordsLength: batch.length };
    const request = { acks: -1, timeoutMs: 200, partitions: [target] };
    const { body } = await client.request("any", "produce", request, { records: [batch] });
    expect(body.partitions[0].errorCode).toBe(errorCode("LEADER_NOT_AVAILABLE"));
    await client.close();
    endFault();
  }));

it("keeps the brokers ready when all disks are full, so that users can delete records", () =>
  withUsers(async ({ cluster, simulation }) => {
    await Promise.all(cluster.members.map(({ machine }) => fillSlowly(simulation, machine.disk)));
    await simulation.sleep(10_000);
    const areReady = await Promise.all(cluster.members.map((member) => cluster.isReady(member)));
    expect(areReady).toEqual([true, true, true]);
  }));

it("does not fetch in a busy loop what its disk keeps refusing", () =>
  withUsers(async ({ controller, simulation }) => {
    const { disk } = controller.machine;
    const operationsOfFiveSeconds = async () => {
      const before = disk.operationCount;
      await simulation.sleep(5_000);
      return disk.operationCount - before;
    };
    disk.impair({ kind: "create", code: "TOO_MANY_OPEN_FILES" });
    disk.stallNext(600);
    await simulation.sleep(8_000);
    // A replica tries again about once a second, with a few operations each time.
    expect(await operationsOfFiveSeconds()).toBeLessThan(3_000);
  }));

it("takes a broker back into the ISR within seconds after its space is freed", () =>
  withUsers(async ({ cluster, other, simulation }) => {
    await fillSlowly(simulation, other.machine.disk);
    await simulation.sleep(5_000);
    await checkReadiness(cluster, [other]);
    other.machine.disk.setCapacity(2 ** 40);
    await cluster.until("the broker is ready", () => cluster.isReady(other), 8_000);
  }));

/** The broker sees it coming, and so keeps running. */
async function fillSlowly(simulation, disk) {
  disk.setCapacity(disk.usedBytes + 2 ** 20);
  await simulation.sleep(2_000);
  fill(disk);
}
