// Each replica of the schedule keeps an index, and saves it. No state of those files changes an outcome.

import { RecordWalker, SCHEDULED_TOPIC } from "@millrace/protocol";
import { withBudgets } from "@millrace/runtime";
import { defineQueue } from "millrace";
import { afterEach, expect, it, vi } from "vitest";
import { simulated } from "../sdk/sdk-world.js";

const reminders = defineQueue("reminders", { partitions: 1 });
const budgets = { "delay.save.records": 10, "delay.block.records": 16 };
const COUNT = 200;
const ids = Array.from({ length: COUNT }, (_, index) => `id-${index}`);

afterEach(() => vi.restoreAllMocks());

const withSmallIndex = (body, options) =>
  withBudgets(
    ({ defaultLimit, name }) => budgets[name] ?? defaultLimit,
    () => simulated(body, options),
  );

const filesOn = (disk) => disk.paths().filter((path) => path.endsWith(".schedule-index"));
const blocksOn = (disk) => filesOn(disk).filter((path) => !path.includes("manifest"));
const manifestsOn = (disk) => filesOn(disk).filter((path) => path.includes("manifest"));
const contentsOf = (disk, paths) => paths.map((path) => [path, disk.peek(path)]);
const addAll = (queue, some) => Promise.all(some.map((id) => queue.add(id, { id, delayMs: "5m" })));

async function restart({ sleep, world }, whileDown) {
  await sleep(1_000);
  world.prod.host.hosts[0].crash({ powerLoss: true }, 500, whileDown);
  await sleep(3_000);
}

async function deliveredIds({ sleep, world }) {
  await sleep(301_000);
  const records = await world.prod.records("reminders");
  return records.map(({ value }) => JSON.parse(value)).sort();
}

function plantAll(disk, files) {
  for (const [path, bytes] of files) {
    disk.plant(path, bytes);
  }
}

const cutShort = (disk, paths) =>
  plantAll(
    disk,
    contentsOf(disk, paths).map(([path, bytes]) => [path, bytes.subarray(0, 9)]),
  );

const faults = {
  whole: () => {},
  "a flipped bit in each block": (disk) => blocksOn(disk).map((path) => disk.flipBit(path, 70)),
  "a flipped bit in each manifest": (disk) =>
    manifestsOn(disk).map((path) => disk.flipBit(path, 999)),
  "short blocks": (disk) => cutShort(disk, blocksOn(disk)),
  "short manifests": (disk) => cutShort(disk, manifestsOn(disk)),
  "a missing block": (disk) => disk.volume.removeFile(blocksOn(disk)[0]),
  "no files": (disk) => filesOn(disk).map((path) => disk.volume.removeFile(path)),
  "old files, as an earlier release leaves them": plantAll,
  "the files of another partition": (disk) =>
    plantAll(
      disk,
      contentsOf(disk, filesOn(disk))
        .filter(([path]) => path.includes(`${SCHEDULED_TOPIC}-0`))
        .map(([path, bytes]) => [
          path.replace(`${SCHEDULED_TOPIC}-0`, `${SCHEDULED_TOPIC}-1`),
          bytes,
        ]),
    ),
};

it.each(Object.keys(faults))(
  "delivers each job that still waits once, after a start with %s",
  (name) =>
    withSmallIndex(async (scene) => {
      const queue = scene.client.queue(reminders);
      const { disk } = scene.world.prod.machines[0];
      await addAll(queue, ids.slice(0, 150));
      await queue.schedule("yearly", { cron: "0 8 1 6 *" }, "run");
      await scene.sleep(1_000);
      const old = contentsOf(disk, filesOn(disk));
      expect(manifestsOn(disk)).toHaveLength(4);
      await Promise.all(ids.slice(0, 50).map((id) => queue.cancel(id)));
      await addAll(queue, ids.slice(150));

      await restart(scene, () => faults[name](disk, old));
      expect(await queue.counts()).toMatchObject({ delayed: 150 });
      expect((await queue.schedules()).schedules).toMatchObject([{ id: "yearly" }]);
      expect(await queue.cancel(ids[0])).toBe(false);
      expect(await queue.cancel(ids[50])).toBe(true);
      await addAll(queue, ids.slice(51, 60));
      expect(manifestsOn(disk)).toHaveLength(4);
      expect(await deliveredIds(scene)).toEqual(ids.slice(51).sort());
    }),
);

it("does not trust an index of records that the log has lost", () =>
  withSmallIndex(async (scene) => {
    const queue = scene.client.queue(reminders);
    const { disk } = scene.world.prod.machines[0];
    await addAll(queue, ids.slice(0, 100));
    let copy = [];
    await restart(scene, () => {
      copy = contentsOf(disk, disk.paths());
    });
    await Promise.all(ids.slice(0, 20).map((id) => queue.cancel(id)));
    await addAll(queue, ids.slice(100));
    let later = [];
    await restart(scene, () => {
      later = contentsOf(disk, filesOn(disk));
      for (const path of disk.paths()) {
        disk.volume.removeFile(path);
      }
      plantAll(disk, copy);
    });
    // The log grows past the end of the later index again, with other records.
    const others = ids.map((id) => `other-${id}`);
    const again = scene.connect().queue(reminders);
    await addAll(again, others);
    await restart(scene, () => plantAll(disk, later));
    expect(await deliveredIds(scene)).toEqual([...ids.slice(0, 100), ...others].sort());
  }));

it.each([1, 3])("reads few of the waiting records after a crash among %i brokers", (nodes) =>
  withSmallIndex(
    async (scene) => {
      const { client, sleep, world } = scene;
      const queue = client.queue(reminders);
      await addAll(queue, [...ids, ...ids.map((id) => `other-${id}`)]);
      await sleep(1_000);
      const walk = vi.spyOn(RecordWalker.prototype, "next");
      world.prod.host.hosts[0].crash({ powerLoss: true }, nodes === 1 ? 500 : 60_000);
      await sleep(10_000);
      expect(await queue.counts()).toMatchObject({ delayed: 2 * COUNT });
      const inSchedule = walk.mock.contexts.filter(({ keyLength }) => keyLength === 16);
      expect(inSchedule.length).toBeLessThan(COUNT / 4);
    },
    { nodes },
  ),
);

it("removes the files of an index that has become small", () =>
  withSmallIndex(async ({ client, sleep, world }) => {
    const queue = client.queue(reminders);
    const { disk } = world.prod.machines[0];
    await Promise.all(ids.map((id) => queue.add(id, { delayMs: "1m" })));
    await sleep(1_000);
    expect(blocksOn(disk).length).toBeGreaterThan(1);
    await sleep(61_000);
    expect(filesOn(disk)).toEqual([]);
  }));
