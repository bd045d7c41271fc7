import type { Simulation } from "@millrace/simulation";
import { memoryStore, type StoreProvider, Streams } from "@millrace/streams";
import { resetApplication } from "@millrace/streams/internal";
import { Millrace } from "millrace";
import { describe, expect, it } from "vitest";
import { brokerLog } from "../../harnesses/sim/cluster/broker-log.js";
import type { Site } from "../../harnesses/sim/site.js";
import { valuesOf, World } from "../backups/world.js";
import { type Sites, withSites } from "../mirrors/sites.js";
import { loseInElection, restart, switchOver, UNCLEAN } from "./forks.js";

/** Counts the records of "orders" by key. Its store outlives each run, as files do. */
class Tally {
  readonly log: string[] = [];
  readonly store = memoryStore().open({ application: "tally", changelogId: "", partition: 0 });
  readonly #simulation: Simulation;
  readonly #hasKeyBy: boolean;

  constructor(simulation: Simulation, { hasKeyBy = false } = {}) {
    this.#simulation = simulation;
    this.#hasKeyBy = hasKeyBy;
    this.store.close = () => {};
  }

  get rebuilds(): number {
    return this.log.filter((line) => line.includes("rebuilding")).length;
  }

  /** Writes the keys, runs the application for a while, and returns its latest counts. */
  async run(site: Site, keys = ""): Promise<Record<string, number>> {
    await site.write(
      "orders",
      Array.from(keys, (key) => `${key}=1`),
    );
    const logger = brokerLog("tally", (line) => this.log.push(line));
    const runtime = { ...this.#simulation.node("app").runtime(), logger };
    await using client = new Millrace({ runtime, bootstrap: site.host.urls });
    const store: StoreProvider = { open: () => this.store };
    const app = new Streams({
      client,
      name: "tally",
      commitIntervalMs: 1_000,
      store,
      deadLetter: "dead",
    });
    const input = app.stream("orders");
    (this.#hasKeyBy ? input.keyBy("key", ({ key }) => key) : input)
      .count("n")
      .updates()
      .to("totals");
    const stop = new AbortController();
    const running = app.run({ signal: stop.signal });
    const ended = running.catch(() => undefined);
    await this.#simulation.sleep(20_000);
    stop.abort();
    await ended;
    await running;
    const pairs = (await site.read("totals")).map((line) => line.split(" ")[2].split("="));
    return Object.fromEntries(pairs.map(([key, count]) => [key, Number(count)]));
  }

  async reset(site: Site): Promise<void> {
    await resetApplication(site.client, "tally");
    this.store.clear();
  }
}

const torn = { code: "OFFSET_OUT_OF_RANGE", details: { application: "tally" } };

async function withTopics({ admin }: Site, orders = { partitions: 1 }) {
  await admin.createTopic("orders", orders);
  await admin.createTopic("totals", { partitions: 1 });
}

describe("a store that outlives its process", () => {
  it("is rebuilt after each restore that lost its changes", () =>
    World.run(async (world) => {
      const { prod, simulation } = world;
      const tally = new Tally(simulation);
      await withTopics(prod);
      await tally.run(prod, "aa");
      await prod.admin.backups.create();
      await tally.run(prod, "ax");
      const { site: first } = await world.restore();
      expect(await tally.run(first, "bbba")).toEqual({ a: 3, b: 3 });
      expect(await tally.run(first, "b")).toEqual({ a: 3, b: 4 });
      expect(tally.rebuilds).toBe(1);
      const { site: second } = await world.restore();
      await new Tally(simulation).run(second, "cdefghijkl");
      expect(await tally.run(second, "ab")).toMatchObject({ a: 3, b: 1, c: 1 });
      expect(tally.rebuilds).toBe(2);
    }));

  it("is rebuilt if an earlier release has written it", () =>
    World.run(async ({ prod, simulation }) => {
      const tally = new Tally(simulation);
      await withTopics(prod);
      await tally.run(prod, "aa");
      tally.store.write(new Map([["#task", new Map([["position", null]])]]), tally.store.position);
      expect(await tally.run(prod, "a")).toEqual({ a: 3 });
      expect(tally.rebuilds).toBe(1);
    }));

  it.each([false, true])("survives a switch-over and the return; new topic ids: %s", (hasNewIds) =>
    withSites(async ({ eu, simulation, us }) => {
      const tally = new Tally(simulation, { hasKeyBy: true });
      await eu.admin.createTopic("totals", { partitions: 1 });
      await tally.run(eu, "a");
      await restart(simulation, eu, 2);
      await tally.run(eu, "a");
      if (hasNewIds) {
        await us.admin.mirrors.create("*", { from: eu.address });
        await us.admin.mirrors.delete("*");
        for (const { name } of await us.admin.listTopics()) {
          await us.admin.deleteTopic(name);
        }
      }
      await us.admin.mirrors.create("*", { from: eu.address });
      await switchOver(eu, us, "*");
      expect(await tally.run(us, "ab")).toEqual({ a: 3, b: 1 });
      await switchOver(us, eu, "*");
      expect(await tally.run(eu, "ab")).toEqual({ a: 4, b: 2 });
      expect(tally.rebuilds).toBe(0);
    }),
  );
});

/** Appends the last checkpoint again, with only the fields that 675763c3 writes. */
async function downgradeCheckpoint(site: Site): Promise<void> {
  const text = valuesOf(await site.read("tally.changelog")).findLast((it) =>
    it.includes("sequence"),
  );
  const { inputs, sequence, times } = JSON.parse(text.slice(1));
  const older = inputs.map(([topic, { offset, time, watermarks }]) => [
    topic,
    { offset, time, watermarks },
  ]);
  const checkpoint = JSON.stringify({ sequence, inputs: older, times });
  await site.write("tally.changelog", [`#task/checkpoint=|${checkpoint}`]);
}

describe.each([false, true])(
  "after promote --now, an application (earlier release: %s)",
  (isOld) => {
    const mirrors = ["orders", "totals", "tally.topology", "tally.changelog", "tally.key"];

    /** Promotes copies of which the named ones lack the last run. */
    async function disaster({ eu, simulation, us }: Sites, behind: readonly string[]) {
      const tally = new Tally(simulation, { hasKeyBy: true });
      await eu.admin.createTopic("totals", { partitions: 1 });
      const runAtSource = async (keys: string) => {
        await tally.run(eu, keys);
        await (isOld ? downgradeCheckpoint(eu) : undefined);
      };
      await runAtSource("aa");
      for (const topic of mirrors) {
        await us.admin.mirrors.create(topic, { from: eu.address });
      }
      await simulation.sleep(10_000);
      for (const topic of behind) {
        await us.admin.mirrors.pause(topic);
      }
      await runAtSource("ab");
      await simulation.sleep(10_000);
      for (const topic of mirrors) {
        await us.admin.mirrors.promote(topic, { now: true });
      }
      return tally;
    }

    it.each(["orders", "tally.changelog", "tally.key"])(
      "refuses to run until a reset if %s is behind",
      (topic) =>
        withSites(async (sites) => {
          const { us } = sites;
          const tally = await disaster(sites, [topic]);
          const outputs = async () => new Set(valuesOf(await us.read("totals")));
          const before = await outputs();
          await expect(tally.run(us, "cccc")).rejects.toMatchObject(torn);
          await expect(tally.run(us)).rejects.toThrow("millrace streams reset tally");
          expect(await outputs()).toEqual(before);
          await tally.reset(us);
          expect(await tally.run(us)).toMatchObject({ a: topic === "orders" ? 2 : 3, c: 4 });
        }),
    );

    it("continues if all of its topics end at one moment, although its group is ahead", () =>
      withSites(async (sites) => {
        const tally = await disaster(sites, mirrors.slice(1));
        expect(await tally.run(sites.us, "c")).toEqual({ a: 3, b: 1, c: 1 });
      }));
  },
);

it("continues at the fork of an input that lost records in an unclean election", () =>
  World.run(
    async ({ prod: site, simulation }) => {
      const tally = new Tally(simulation);
      await withTopics(site, UNCLEAN);
      await tally.run(site, "a");
      await loseInElection(simulation, { site, topic: "orders" }, async () => {
        await tally.run(site, "x");
      });
      expect(await tally.run(site, "bbb")).toEqual({ a: 1, x: 1, b: 3 });
      expect(tally.log.join()).toContain("continues at the fork");
    },
    { nodes: 3, broker: { "default.replication.factor": "3" } },
  ));

describe.each([false, true])("an application with a restored topic; keyBy: %s", (hasKeyBy) => {
  /** Counts "aa" before the backup and `later` after it, then deletes and restores the topic. */
  async function restored({ prod, simulation }: World, topic: string, later: string) {
    const tally = new Tally(simulation, { hasKeyBy });
    await withTopics(prod);
    await tally.run(prod, "aa");
    await prod.admin.backups.create();
    await tally.run(prod, later);
    await prod.admin.deleteTopic(topic);
    await prod.admin.restoreTopic(topic);
    return tally;
  }

  it("continues if its input has all processed records", () =>
    World.run(async (world) => {
      const tally = await restored(world, "orders", "");
      expect(await tally.run(world.prod, "ab")).toEqual({ a: 3, b: 1 });
    }));

  it("stops if its input lost processed records, also after others took their offsets", () =>
    World.run(async (world) => {
      const tally = await restored(world, "orders", "a");
      await expect(tally.run(world.prod, "bb")).rejects.toMatchObject({
        ...torn,
        message: expect.stringContaining("millrace streams reset tally"),
      });
      await tally.reset(world.prod);
      expect(await tally.run(world.prod)).toEqual({ a: 2, b: 2 });
    }));

  it("counts no record twice with an older changelog", () =>
    World.run(async (world) => {
      const running = (await restored(world, "tally.changelog", "a")).run(world.prod, "a");
      await (hasKeyBy
        ? expect(running).rejects.toMatchObject(torn)
        : expect(running).resolves.toEqual({ a: 4 }));
    }));
});
