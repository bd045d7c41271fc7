// Each kind of hold on a tight disk: those that give way, and the remedies that health prints.

import { defineQueue } from "millrace";
import { describe, expect, it } from "vitest";
import { fillDisks } from "../../harnesses/sim/holds/calendar.js";
import { type Scene, scenario } from "./scenario.js";

const many = Array.from({ length: 30 }, (_, at) => `${at}`.padEnd(100_000, "x"));
const mails = defineQueue("mails", { retry: { attempts: 1 } });
const agents = defineQueue("agents", { steps: true, retry: { attempts: 1 } });
const fail = (): Promise<never> => Promise.reject(new Error("down"));

async function readOnce({ client }: Scene, group: string, topics = "orders"): Promise<void> {
  await using consumer = client.consumer({ group, topics });
  await consumer.runBatches(() => {}, { until: "end" });
}

async function withIdleGroups(scene: Scene, groups = ["one", "two", "three"]): Promise<string> {
  await scene.admin.createTopic("orders", { partitions: 1 });
  for (const group of groups) {
    await readOnce(scene, group);
  }
  await scene.prod.write("orders", many);
  await scene.days(8);
  return "orders";
}

async function withTombstones(scene: Scene, isTable = false): Promise<string> {
  const config = { "cleanup.policy": "compact", "segment.ms": "1h" };
  await scene.admin.createTopic("orders", { partitions: 1, config });
  await readOnce(scene, "one");
  const producer = scene.client.producer();
  for (const key of many) {
    await producer.send({ topic: "orders", key, value: isTable ? "live" : null });
  }
  await producer.send({ topic: "orders", key: "gone", value: null });
  await scene.days(1);
  await producer.send({ topic: "orders", key: "live", value: "live" });
  await scene.sleep(5_000);
  await scene.days(2);
  return "orders";
}

/** The first job waits behind a paused key, and the others are done. */
async function withPausedJob(scene: Scene, ttlMs?: string, options = {}): Promise<string> {
  const queue = scene.client.queue(mails);
  await queue.ready();
  await queue.pause({ key: "former" });
  await queue.add("", { id: "first", key: "former", ttlMs });
  await Promise.all(many.map((data) => queue.add(data, { key: "acme" })));
  const worker = queue.worker();
  void worker.run(() => {}, options);
  await scene.sleep(30_000);
  await worker.close();
  await scene.days(8);
  return "mails";
}

async function withLetters(scene: Scene): Promise<string> {
  const worker = scene.client.queue(mails).worker();
  void worker.run(fail);
  await Promise.all(many.map((data) => scene.client.queue(mails).add(data)));
  await scene.sleep(20_000);
  await worker.close();
  await scene.days(8);
  return "mails-dead";
}

/** The first job fails or sleeps, and the others are done. */
async function withSteps(scene: Scene, fate: "fails" | "sleeps"): Promise<string> {
  const queue = scene.client.queue(agents);
  const worker = queue.worker();
  void worker.run(async (job) => {
    await job.step("render", () => many[0]);
    await (job.id !== "first" ? undefined : fate === "fails" ? fail() : job.sleep("rest", "1000d"));
  });
  await queue.add({}, { id: "first" });
  await scene.sleep(5_000);
  await Promise.all(many.map(() => queue.add({})));
  await scene.sleep(20_000);
  await worker.close();
  await scene.days(2);
  return "agents-steps";
}

const bytesOf = async ({ admin }: Scene, topic: string): Promise<number> =>
  (await admin.describeTopic(topic)).partitions[0]?.sizeBytes ?? 0;

async function tighten(scene: Scene, percent: number): Promise<void> {
  // The files of deleted records leave the disks.
  await scene.sleep(70_000);
  await fillDisks(scene.prod, percent);
  await scene.sleep(70_000);
}

/** A holder that gives way is tried just below its bound. */
const cases: [string, (scene: Scene) => Promise<string>, number, RegExp][] = [
  ["idle groups", withIdleGroups, 65, /millrace (groups delete( \w+){3} --topic orders)/],
  ["unread tombstones", withTombstones, 65, /millrace (groups delete one --topic orders)/],
  ["an unfinished job", withPausedJob, 90, /millrace (topics trim .*? --before \d+)/],
  ["an expired job", (it) => withPausedJob(it, "1h"), 65, /millrace (queues remove mails first)/],
  ["open letters", withLetters, 90, /millrace (dead drop mails-dead)/],
  ["a sleeping job", (it) => withSteps(it, "sleeps"), 90, /millrace (queues remove agents first)/],
  ["a failed job", (it) => withSteps(it, "fails"), 75, /millrace (dead drop \S+ --id first)/],
];

it.each(cases)("the remedy for %s frees the space", (_, prepare, percent, remedy) =>
  scenario(async (scene) => {
    const topic = await prepare(scene);
    await tighten(scene, percent);
    const { text } = await scene.cli("cluster health");
    expect([await bytesOf(scene, topic), text]).toEqual([
      expect.toSatisfy((bytes: number) => bytes > 2_000_000),
      expect.stringMatching(remedy),
    ]);
    const command = remedy.exec(text)?.[1] ?? "";
    const done = await scene.cli(command.startsWith("queues") ? command : `${command} --yes`);
    expect(done).toMatchObject({ isSuccess: true });
    // Replicas agree on the removal of a tombstone one delete.retention.ms ahead.
    await scene.sleep(30_000);
    await (prepare === withTombstones ? scene.days(1) : undefined);
    expect(await bytesOf(scene, topic)).toBeLessThan(200_000);
  }),
);

describe("on a disk that is 72 % full", () => {
  it("unread tombstones give way, and their group learns of it", () =>
    scenario(async (scene) => {
      await withTombstones(scene);
      await tighten(scene, 72);
      await scene.days(1);
      expect(await bytesOf(scene, "orders")).toBeLessThan(200_000);
      await expect(readOnce(scene, "one")).rejects.toThrow("deleted tombstones");
    }));

  it("a few tombstones in a large table stay", () =>
    scenario(async (scene) => {
      await withTombstones(scene, true);
      await tighten(scene, 72);
      await scene.days(1);
      await expect(readOnce(scene, "one")).resolves.toBeUndefined();
    }));

  it.each([
    [{}, 31],
    [{ deadLetterExpired: true }, 0],
  ])("an expired job gives way, unless it is to become a letter (%j)", (options, start) =>
    scenario(async (scene) => {
      await withPausedJob(scene, "1h", options);
      expect(await scene.startOf("mails")).toBe(0);
      await tighten(scene, 72);
      expect(await scene.startOf("mails")).toBe(start);
      expect((await scene.cli("cluster health")).text).not.toContain("reset-offsets");
    }),
  );
});

it("an expired job without a worker holds for 45 days, and a job behind it stays", () =>
  scenario(async (scene) => {
    const queue = scene.client.queue(mails);
    await queue.add("expires", { ttlMs: "1h" });
    await scene.days(9);
    await queue.add("waits");
    await scene.days(35);
    expect(await scene.startOf("mails")).toBe(0);
    await scene.days(100);
    expect(await scene.startOf("mails")).toBe(1);
  }));

it("health has one line for many groups whose hold has ended", () =>
  scenario(async (scene) => {
    await withIdleGroups(scene, ["a", "b", "c", "d", "e"]);
    await scene.days(40);
    const { text } = await scene.cli("cluster health");
    expect(text.match(/Retention (has )?deleted/g)).toHaveLength(2);
    const [, command] = /millrace (groups delete( \w){4})/.exec(text) ?? [];
    expect(await scene.cli(`${command} --yes`)).toMatchObject({ isSuccess: true });
    expect(await scene.admin.listGroups()).toHaveLength(1);
  }));
