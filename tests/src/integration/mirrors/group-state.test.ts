import { QueueConsumer } from "@millrace/client-consumer";
import { Producer } from "@millrace/client-producer";
import { Transactions } from "@millrace/client-producer/transactions";
import { encodeOffsetProgress } from "@millrace/protocol";
import { expect, it } from "vitest";
import { cutLink, type Site } from "../../harnesses/sim/site.js";
import { numbered, withSites } from "./sites.js";

const packers = ({ client }: Site) =>
  new QueueConsumer({ client, group: "packers", topics: "orders", mode: "queue" });

it("keeps a queue's finished and postponed jobs when its state is ahead of the copy", () =>
  withSites(async ({ eu, us, simulation }) => {
    const work = async (site: Site) => {
      const seen: string[] = [];
      const worker = packers(site);
      const running = worker.run(async (record) => {
        seen.push(record.text());
        await (record.offset === 0 ? record.release({ delayMs: 3_600_000 }) : undefined);
      });
      await simulation.sleep(8_000);
      await worker.close();
      await running;
      return seen;
    };
    await eu.write("orders", numbered(10));
    await us.admin.mirrors.create("orders", { from: eu.address });
    await us.caughtUp();
    await us.admin.mirrors.alter("orders", { bytesPerSecond: 1 });
    await eu.write("orders", numbered(10, 10));
    expect(await work(eu)).toHaveLength(20);
    await simulation.sleep(6_000);
    await us.admin.mirrors.promote("orders", { now: true });
    expect((await us.read("orders")).length).toBeLessThan(20);
    await us.write("orders", ["new"]);
    expect(await work(us)).toEqual(["new"]);

    await eu.admin.mirrors.reverse("orders", { from: us.address });
    await eu.admin.mirrors.alter("orders", { groups: false });
    await us.write("orders", ["newer"]);
    await eu.admin.mirrors.promote("orders");
    expect((await work(eu)).filter((job) => job !== "new")).toEqual(["newer"]);
  }));

it.each([false, true])("copies the start and the isolation of a queue (once: %s)", (once) =>
  withSites(async ({ eu, us, simulation }) => {
    await eu.write("orders", ["old"]);
    const options = { group: "packers", topics: "orders", mode: "queue" } as const;
    const first = { ...options, from: "latest", isolation: "uncommitted" } as const;
    const worker = new QueueConsumer({ ...first, client: eu.client });
    const running = worker.run(() => {});
    await simulation.sleep(3_000);
    await worker.close();
    await running;
    await us.admin.mirrors.create("orders", { from: eu.address, once });
    await (once || us.admin.mirrors.promote("orders"));
    const { topicId } = await us.admin.describeTopic("orders");
    const request = { groupId: "packers", partitions: [], withProgress: true };
    const { body } = await us.client.request("any", "offsetFetch", request);
    expect(body.queueDefaults).toEqual({
      startTimestamp: -1,
      isolationLevel: 0,
      startOnlyFor: [{ topicId, partitions: 1 }],
    });
  }),
);

it("copies a group's marks and attempts", () =>
  withSites(async ({ eu, us }) => {
    await eu.write("orders", numbered(10));
    const { topicId } = await eu.admin.describeTopic("orders");
    const progress = encodeOffsetProgress({
      done: [{ open: 1, done: 9 }],
      attempts: [{ distance: 0, attempts: 3 }],
      isRunning: false,
    });
    await eu.admin.alterGroupOffsets("billing", [{ topic: "orders", partition: 0, offset: 0 }]);
    const place = { topicId, partition: 0, epoch: -1, leaderEpoch: -1, metadata: null, offset: 0 };
    const commit = { groupId: "billing", memberId: null, partitions: [{ ...place, progress }] };
    await eu.client.request("any", "offsetCommit", commit);
    await us.admin.mirrors.create("orders", { from: eu.address });
    await us.admin.mirrors.promote("orders");
    const request = { groupId: "billing", partitions: null, withProgress: true };
    const { body } = await us.client.request("any", "offsetFetch", request);
    expect([...body.partitions[0].progress]).toEqual([...progress]);
  }));

it("follows a group's settings", () => {
  const controllers = {};
  const exposing = (name: string) => ({
    planted: {
      changeBroker(parts) {
        controllers[name] = parts.controller;
        return parts;
      },
    },
  });
  const key = "share.delivery.count.limit";
  const set = (value: string | null) =>
    controllers.eu.submit("alterGroupConfig", {
      groupId: "billing",
      changes: [{ key, value }],
      validateOnly: false,
    });
  const copied = () => controllers.us.image.configs.get("cluster:group:billing")?.get(key);
  return withSites(
    async ({ eu, us, simulation }) => {
      await eu.admin.alterGroupOffsets("billing", [{ topic: "orders", partition: 0, offset: 0 }]);
      await us.admin.mirrors.create("orders", { from: eu.address });
      for (const value of ["7", "9", null]) {
        await set(value);
        await simulation.sleep(6_000);
        expect(copied() ?? null).toBe(value);
      }
    },
    { eu: exposing("eu"), us: exposing("us") },
  );
});

it.each([true, false])(
  "leaves the settings of this cluster's own queue alone (workers: %s)",
  (works) =>
    withSites(async ({ eu, us, simulation }) => {
      await us.admin.createTopic("own", { partitions: 1 });
      const [there, here] = await Promise.all(
        (
          [
            [eu, "orders"],
            [us, "own"],
          ] as const
        ).map(async ([site, topics]) => {
          await site.write(topics, works && site === us ? [] : ["job"]);
          const worker = new QueueConsumer({
            client: site.client,
            group: "mailers",
            topics,
            mode: "queue",
          });
          void worker.run(() => {});
          return worker;
        }),
      );
      await simulation.sleep(6_000);
      await Promise.all([there.close(), works || here.close()]);
      await us.admin.mirrors.create("orders", { from: eu.address });
      const isPaused = async () => (await us.admin.queues.settings("mailers")).paused;
      await eu.admin.queues.pause("mailers");
      await us.mirror(({ notes }) => notes.some((note) => note.includes("own settings")));
      expect(await isPaused()).toBe(false);
      await us.admin.queues.pause("mailers");
      await eu.admin.queues.resume("mailers");
      await simulation.sleep(12_000);
      expect(await isPaused()).toBe(true);
    }),
);

it("carries a pause that precedes the first worker, and keeps one of this cluster", () =>
  withSites(async ({ eu, us }) => {
    await eu.admin.queues.pause("early");
    await eu.admin.queues.resume("namesake");
    await us.admin.queues.pause("namesake");
    await us.admin.mirrors.create("orders", { from: eu.address });
    await us.admin.mirrors.promote("orders");
    const isPaused = async (group: string) => (await us.admin.queues.settings(group)).paused;
    expect([await isPaused("early"), await isPaused("namesake")]).toEqual([true, true]);
  }));

it("passes the records that a stream application has purged", () =>
  withSites(async ({ eu, us, simulation }) => {
    const config = { "retention.ms": -1 };
    for (const topic of ["tally.by-shop", "tally.topology", "tally.changelog"]) {
      await eu.admin.createTopic(topic, { partitions: 1, config });
    }
    await eu.write("tally.by-shop", numbered(2));
    await us.admin.mirrors.create("tally.*", { from: eu.address });
    await us.caughtUp();
    const heal = cutLink(simulation, eu, us);
    await using producer = new Producer({ client: eu.client });
    await producer.send(numbered(5).map((value) => ({ topic: "tally.by-shop", value })));
    await eu.admin.deleteRecords("tally.by-shop", [{ partition: 0, beforeOffset: 5 }]);
    await simulation.sleep(40_000);
    heal();
    await us.admin.mirrors.promote("tally.*");
    expect((await us.read("tally.by-shop")).slice(-2)).toEqual(await eu.read("tally.by-shop"));
  }));

it("ends a transaction whose marker a stream application has purged", () =>
  withSites(async ({ eu, us, simulation }) => {
    const topics = ["tally.by-shop", "tally.topology", "tally.changelog"];
    for (const topic of topics) {
      await eu.admin.createTopic(topic, { partitions: 1, config: { "retention.ms": -1 } });
    }
    await new Transactions(eu.client).run((tx) => {
      tx.send({ topic: "tally.by-shop", value: "processed" });
      tx.send({ topic: "orders", value: "processed" });
    });
    // At this rate only the transaction's first batch arrives.
    await us.admin.mirrors.create("tally.*", { from: eu.address, bytesPerSecond: 1 });
    await simulation.sleep(3_000);
    expect(await us.endOffsets("tally.by-shop")).toEqual([1]);
    await eu.write("tally.by-shop", ["processed", "waiting"]);
    await eu.admin.deleteRecords("tally.by-shop", [{ partition: 0, beforeOffset: 3 }]);
    await us.admin.mirrors.alter("tally.*", { bytesPerSecond: 0 });
    await us.caughtUp();
    expect(await us.read("tally.by-shop")).toEqual(await eu.read("tally.by-shop"));
    expect(await us.read("tally.by-shop")).toHaveLength(1);
  }));
